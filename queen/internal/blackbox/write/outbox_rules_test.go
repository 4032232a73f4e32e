//go:build long

package write_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// sqlMessage is a message that SQL can push.
type sqlMessage struct {
	partition, id, key string
	payload            int // bytes; -1 for a tombstone
	headers            map[string]*string
}

// verdicts returns the errors of a push, SQL's push, a timer and SQL's schedule.
func (a app) verdicts(queue string, m sqlMessage) (errs [4]error) {
	ctx := a.T.Context()
	bytes := func(s string) []byte {
		if s == "" {
			return nil
		}
		return []byte(s)
	}
	msg := queentype.Message{Queue: queue, Partition: m.partition, ID: bytes(m.id), Key: bytes(m.key)}
	if m.payload >= 0 {
		msg.Value = make([]byte, m.payload)
	}
	for _, name := range slices.Sorted(maps.Keys(m.headers)) {
		h := queentype.Header{Key: name}
		if value := m.headers[name]; value != nil {
			h.Value = []byte(*value)
		}
		msg.Headers = append(msg.Headers, h)
	}
	headers, err := json.Marshal(m.headers)
	a.Must(err)
	inSQL := func(call string) error {
		tx, err := a.Pool.Begin(ctx)
		a.Must(err)
		defer func() { a.Must(tx.Rollback(ctx)) }()
		return enginetest.ErrorOf(tx.Exec(ctx, "SELECT "+call+", NULLIF($3, ''), NULLIF($4, ''), $5::bytea, NULLIF($6::text, 'null')::jsonb)",
			queue, msg.Value, m.id, m.partition, msg.Key, string(headers)))
	}
	errs[1], errs[3] = inSQL("push_bytes($1, $2::bytea"), inSQL("schedule_bytes($1, 'k', $2::bytea, '2099-01-01'")
	errs[2] = enginetest.ErrorOf(a.Timers(ctx, []queentype.TimerOp{{
		Queue: queue, Key: "k", Partition: m.partition, ID: msg.ID, RecordKey: msg.Key, Payload: msg.Value, Headers: msg.Headers, Delay: time.Hour,
	}}))
	errs[0] = a.Push(ctx, []queentype.Message{msg})[0].Err
	return errs
}

func TestSQLRejectsWhatABrokerRejects(t *testing.T) {
	t.Parallel()
	a := openOutbox(t, storetest.Isolated(t))
	topic := func(name string, change func(*queentype.QueueOptions)) {
		o := queentype.TopicOptions()
		o.DedupWindowSeconds = 60
		change(&o)
		a.Must(enginetest.ErrorOf(a.CreateQueue(t.Context(), queentype.NewQueue{Name: name, Partitions: 2, Options: o})))
	}
	sources := []string{"none", "key", "header:h"}
	for i, source := range sources {
		topic(fmt.Sprint("tiny", i), func(o *queentype.QueueOptions) { o.MaxMessageBytes, o.DedupSource = 1, source })
		topic(fmt.Sprint("large", i), func(o *queentype.QueueOptions) { o.DedupSource = source })
	}

	size := regexp.MustCompile(`takes \d+ bytes as a record batch`)
	many := map[string]*string{}
	for i := range 64 {
		many[fmt.Sprint(i)] = new("é")
	}
	for _, m := range []sqlMessage{
		{},
		{payload: 57},
		{payload: 58},
		{payload: 63},
		{payload: 64},
		{payload: 8191},
		{payload: 8192},
		{payload: 1 << 20},
		{payload: -1, key: "k"},
		{id: "é", key: strings.Repeat("k", 64)},
		{headers: many},
		{headers: map[string]*string{"h": new("id"), "": nil}},
		{headers: map[string]*string{"h": new("")}},
		{headers: map[string]*string{"queen-trace-id": nil}},
		{id: "a", headers: map[string]*string{"queen-trace-id": nil, "z": nil}},
		{headers: map[string]*string{"queen-transaction-id": new("x")}},
		{headers: map[string]*string{"Z": nil, "queen-transaction-id": nil}},
	} {
		for i, source := range sources {
			errs := a.verdicts(fmt.Sprint("tiny", i), m)
			for _, pair := range [][]error{errs[:2], errs[2:]} {
				if want := size.FindString(fmt.Sprint(pair[0])); want == "" || size.FindString(fmt.Sprint(pair[1])) != want {
					t.Errorf("%+v with the source %s: SQL has %v, and the broker %v", m, source, pair[1], pair[0])
				}
			}
		}
	}

	ttl := func(value *string) sqlMessage {
		return sqlMessage{key: "k", headers: map[string]*string{"queen-dedup-ttl-ms": value}}
	}
	rejected := 0
	for _, m := range []sqlMessage{
		{partition: "1"},
		{partition: "2"},
		{partition: "01"},
		{partition: "Default"},
		{key: strings.Repeat("k", 65535)},
		{key: strings.Repeat("k", 65536)},
		{headers: map[string]*string{"h": new(strings.Repeat("k", 65536))}},
		{id: "a", headers: map[string]*string{"queen-dedup-ttl-ms": nil}},
		ttl(nil), ttl(new("")), ttl(new("0")), ttl(new("007")), ttl(new("+1")), ttl(new("1\n")), ttl(new("1.5")), ttl(new("١")),
		ttl(new("9223372036854775807")), ttl(new("9223372036854775808")),
	} {
		for i, source := range sources {
			errs := a.verdicts(fmt.Sprint("large", i), m)
			if (errs[0] == nil) != (errs[1] == nil) || (errs[2] == nil) != (errs[3] == nil) {
				t.Errorf("%.200v with the source %s: %v", m, source, errs)
			}
			if errs[1] != nil {
				rejected++
			}
		}
	}
	a.Want(rejected, 3*3+2+3+8*2)

	fitting := queentype.DefaultOptions().MaxMessageBytes - 72
	a.Want([]bool{a.verdicts("missing", sqlMessage{payload: fitting + 1})[1] == nil, a.verdicts("absent", sqlMessage{payload: fitting})[1] == nil}, "[false true]")
}

func TestPushLocksNoQueueAndFailsNoSerializableTransaction(t *testing.T) {
	t.Parallel()
	a := openOutbox(t, storetest.Isolated(t))
	enginetest.CreateTopic(t, a.Broker, "t", 1)
	var open []pgx.Tx
	for n := range 3 {
		open = append(open, a.begin(fmt.Sprintf(`SET TRANSACTION ISOLATION LEVEL SERIALIZABLE;
			SELECT push('t', '1', partition_name => '0'), push('new', '1'), schedule('t', %d, '1', '2099-01-01')`, n)))
		a.Must(enginetest.ErrorOf(a.Configure(t.Context(), "t", queentype.OptionsPatch{Merge: true, MaxMessageBytes: new(2000 + n)})))
	}
	for _, tx := range open {
		var locks int
		a.Must(tx.QueryRow(t.Context(), `SELECT count(*) FROM pg_locks WHERE pid = pg_backend_pid() AND mode <> 'SIReadLock'
			AND relation IN ('queues'::regclass, 'log_partitions'::regclass)`).Scan(&locks))
		a.Want(locks, 0)
		a.Must(enginetest.ErrorOf(tx.Exec(t.Context(), `SELECT push('t', '2')`)))
		a.Must(tx.Commit(t.Context()))
	}
	enginetest.UntilStored(t, a.Broker, "t", "0", 6)
}

func TestSearchForAnIDShowsItsRejection(t *testing.T) {
	t.Parallel()
	a := openOutbox(t, storetest.Isolated(t))
	a.StartTasks("timers")
	enginetest.PushOne(t, a.Broker, "q", "stored")
	tx := a.begin(`SELECT push('q', rpad('1', 2000), 'pushed'), schedule('q', 'key', rpad('1', 2000), now(), 'scheduled')`)
	a.Must(enginetest.ErrorOf(a.Configure(t.Context(), "q", queentype.OptionsPatch{Merge: true, MaxMessageBytes: new(1024)})))
	a.Must(tx.Commit(t.Context()))
	poll.Until(t, "the timer has failed", func() bool { return a.Count("timer_info WHERE attempts > 0") == 1 })
	for id, advice := range map[string]string{"pushed": "outbox_retry(", "scheduled": "queen timer show q key", "key": "queen timer show q key"} {
		found, err := a.FindID(t.Context(), queentype.IDQuery{Queue: "q", ID: []byte(id)})
		a.Must(err)
		_, err = a.Job(t.Context(), queentype.JobRef{Queue: "q", ID: []byte(id)})
		for _, text := range []string{found.Rejection, fmt.Sprint(err)} {
			if !strings.Contains(text, "maxMessageBytes") || !strings.Contains(text, advice) || strings.Contains(text, "finished") {
				t.Errorf("%s: %s", id, text)
			}
		}
	}
	found, err := a.FindID(t.Context(), queentype.IDQuery{Queue: "q", ID: []byte("stored")})
	a.Want([]any{len(found.Matches), found.Rejection == "", err}, "[1 true <nil>]")
}
