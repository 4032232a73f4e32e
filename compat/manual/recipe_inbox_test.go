//go:build release

package manual

import (
	"encoding/json"
	"fmt"
	"net/http"
	"testing"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/internal/harness"
)

// inboxMessage is a popped message.
type inboxMessage struct {
	ID, TransactionID, PartitionID, LeaseID, ConsumerGroup, CreatedAt, Data string
	Offset                                                                  int64
}

// inboxKeys are the keys that the page offers.
var inboxKeys = map[string]func(inboxMessage) string{
	"id":       func(m inboxMessage) string { return m.ID },
	"position": func(m inboxMessage) string { return fmt.Sprint(m.PartitionID, "/", m.Offset, "/", m.CreatedAt) },
}

// httpWorker pops one message at a time, and acknowledges it with a status after its commit.
func (a *application) httpWorker(key func(inboxMessage) string, leaseSeconds int, status string) *consumer {
	c := a.newConsumer()
	post := func(path string, body, response any) error {
		code, text, err := harness.Try(a.ctx, a.broker, http.MethodPost, "/api/v1/"+path, body)
		if err != nil || code == http.StatusNoContent {
			return err
		}
		if code != http.StatusOK {
			return fmt.Errorf("%s: status %d: %s", path, code, text)
		}
		return json.Unmarshal(text, response)
	}
	c.step = func() ([]string, error) {
		var popped struct{ Messages []inboxMessage }
		for len(popped.Messages) == 0 {
			if err := post(fmt.Sprintf("pop/queue/%s?consumerGroup=%[1]s&batch=1&wait=true&leaseSeconds=%d", a.name, leaseSeconds), nil, &popped); err != nil {
				return nil, err
			}
		}
		m := popped.Messages[0]
		if err := c.transact(func(tx pgx.Tx) ([]string, error) {
			tag, err := tx.Exec(a.ctx, a.sql("inbox_insert"), m.ConsumerGroup, key(m))
			return []string{m.Data}[:tag.RowsAffected()], err
		}); err != nil {
			return nil, err
		}
		ack := fields{"transactionId": m.TransactionID, "partitionId": m.PartitionID, "leaseId": m.LeaseID, "consumerGroup": m.ConsumerGroup, "status": status}
		return []string{m.Data}, post("ack", ack, new(any)) // it is refused after the lease has expired
	}
	return c
}

// pushWithOneID stores messages that all have the same transactionId.
func (a *application) pushWithOneID(order string, values ...string) {
	a.Helper()
	a.call("configure", fields{"queue": a.name, "options": fields{"dedupWindowSeconds": 0, "order": order}}, nil)
	for _, v := range values {
		harness.Push(a.ctx, a.T, a.broker, harness.Item{Queue: a.name, TransactionID: "repeated", Payload: v})
	}
}

func TestManualInboxAppliesEachMessageOnce(t *testing.T) {
	t.Parallel()
	site := newRecipeSite(t)
	for name, key := range inboxKeys {
		site.inEachMishap(t, name, func(a *application, m mishap) {
			a.pushWithOneID("partition", "a", "b", "c")
			a.httpWorker(key, 1, "completed").interrupt(m, func() *consumer { return a.httpWorker(key, 600, "completed") }, "c")
			a.wantEffects("a", "b", "c")
		})
		t.Run(name+" in replays", func(t *testing.T) {
			t.Parallel()
			a := site.newApplication(t, pgx.ReadCommitted)
			deliver := func(status string, want ...string) {
				t.Helper()
				a.must(a.httpWorker(key, 600, status).consumeThrough("a"))
				a.wantEffects(want...)
			}
			seek := func() { a.call("consumer-groups/"+a.name+"/queues/"+a.name+"/seek", fields{"toStart": true}, nil) }
			purgeAfter := func(days int) {
				a.exec("UPDATE inbox SET created_at = now() - make_interval(days => $1)", days)
				a.exec(a.sql("inbox_purge"))
			}
			a.pushWithOneID("none", "a")
			deliver("dlq", "a")
			a.call("dlq/replay", fields{"queue": a.name}, nil)
			deliver("completed", "a")
			purgeAfter(29)
			seek()
			deliver("completed", "a")

			// The page warns of this repeat.
			purgeAfter(31)
			seek()
			deliver("completed", "a", "a")
		})
	}
}
