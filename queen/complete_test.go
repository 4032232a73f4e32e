//go:build long

package queen_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// counter is a queue whose jobs each add a row to a table, in the transaction that completes them.
type counter struct {
	*enginetest.Broker
	t      *testing.T
	schema string
}

func newCounter(t *testing.T, s *storetest.Server, cfg store.Config) counter {
	t.Helper()
	enginetest.Psql(t, s, `CREATE TABLE public.effects (id text)`)
	return counter{enginetest.Open(t, storetest.OpenConfig(t, cfg)).StartTasks("receipts", "lock_expiry"), t, cfg.Schema}
}

// pop waits for a job, also through an outage.
func (c counter) pop(want string) (p queentype.Popped) {
	c.t.Helper()
	poll.Until(c.t, "a job", func() bool {
		got, _ := c.Pop(c.t.Context(), queentype.PopRequest{Queue: "q", Batch: 1, Ordered: new(false), Lease: time.Hour})
		p = append(got, p)[0]
		return len(got) > 0
	})
	if got := string(p.Messages[0].TransactionID); got != want {
		c.t.Fatalf("popped %s, want %s", got, want)
	}
	return p
}

// attempt runs a job's transaction on a connection of its own, up to the statement end. It checks for an error with a text, if that is not empty.
func (c counter) attempt(url string, p queentype.Popped, end, failure string) {
	c.t.Helper()
	conn, err := pgx.Connect(c.t.Context(), url+" default_query_exec_mode=simple_protocol")
	if err == nil {
		defer conn.Close(c.t.Context())
		_, err = conn.Exec(c.t.Context(), fmt.Sprintf(`BEGIN; INSERT INTO public.effects VALUES ('%s'); SELECT %s.complete('%s', %d, %d); %s`,
			p.Messages[0].TransactionID, c.schema, p.LeaseID, p.PartitionID, p.Messages[0].Offset, end))
	}
	if (err == nil) != (failure == "") || !strings.Contains(fmt.Sprint(err), failure) {
		c.t.Fatalf("error %v, want %q", err, failure)
	}
}

// wantFinished waits until the brokers have finished all jobs, and compares the effects.
func (c counter) wantFinished(s *storetest.Server, want string) {
	c.t.Helper()
	poll.Until(c.t, "no job is left", func() bool {
		return enginetest.Psql(c.t, s, "SELECT sum(lag) FROM "+c.schema+".consumer_lag") == "0"
	})
	if got := enginetest.Psql(c.t, s, `SELECT string_agg(id, ' ' ORDER BY id) FROM public.effects`); got != want {
		c.t.Errorf("the effects are %q, want %q", got, want)
	}
}

// The lease survives the crash, so the worker's ack would finish a job whose commit was lost.
func TestCompleteMakesItsCommitDurable(t *testing.T) {
	t.Parallel()
	s := storetest.NewServer(t)
	cfg := s.Config(t, nil)
	c := newCounter(t, s, cfg)
	enginetest.PushOne(t, c.Broker, "q", "a")
	p := c.pop("a")
	if err := c.Close(t.Context()); err != nil { // a broker's commits would flush the application's
		t.Fatal(err)
	}
	enginetest.CrashAfter(t, s, func() {
		c.attempt(s.URL+" synchronous_commit=off", p, "COMMIT; SELECT 1 / (current_setting('synchronous_commit') = 'off')::integer", "")
	})
	c.Broker = enginetest.Open(t, storetest.OpenConfig(t, cfg)).StartTasks("receipts", "lock_expiry")
	c.wantFinished(s, "a")
}
