//go:build long

package write_test

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/testkit/poll"
	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/logtest"
	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// messagePaths returns each way to submit a native message, as a function of its queue and number of headers.
func messagePaths(e enginetest.StoredLog) map[string]func(queue string, headers int) error {
	ctx := e.T.Context()
	message := func(queue string, n int) queentype.Message {
		return queentype.Message{Queue: queue, Value: []byte("1"), Headers: make([]queentype.Header, n)}
	}
	timers := func(queue string, n int) []queentype.TimerOp {
		return []queentype.TimerOp{{Queue: queue, Key: "k", Payload: []byte("1"), Headers: make([]queentype.Header, n), Delay: time.Hour}}
	}
	transact := func(tx queentype.Transaction) error {
		out, err := e.Transact(ctx, tx)
		return cmp.Or(err, out.Err)
	}
	sql := func(call string) func(string, int) error {
		return func(queue string, n int) error {
			return enginetest.ErrorOf(e.Pool.Exec(ctx, "SELECT "+call+", headers => jsonb_object_agg(n, '')) FROM generate_series(1, $2::int) n", queue, n))
		}
	}
	return map[string]func(string, int) error{
		"push":  func(q string, n int) error { return e.Push(ctx, []queentype.Message{message(q, n)})[0].Err },
		"timer": func(q string, n int) error { return enginetest.ErrorOf(e.Timers(ctx, timers(q, n))) },
		"push in a transaction": func(q string, n int) error {
			return transact(queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(message(q, n))}})
		},
		"timer in a transaction": func(q string, n int) error { return transact(queentype.Transaction{Timers: timers(q, n)}) },
		"SQL push":               sql("push($1, '1'"),
		"SQL push_bytes":         sql("push_bytes($1, '1'"),
		"SQL schedule":           sql("schedule($1, 'k', '1', '2099-01-01'"),
		"SQL schedule_bytes":     sql("schedule_bytes($1, 'k', '1', '2099-01-01'"),
	}
}

// allPaths adds Kafka's way to messagePaths.
func allPaths(e enginetest.StoredLog) map[string]func(queue string, headers int) error {
	t, paths := e.T, messagePaths(e)
	paths["Kafka"] = func(queue string, n int) error {
		batch := logtest.EncodeBatch(t, logtest.CodecNone, []kmsg.Record{{Headers: make([]kmsg.Header, n)}}, nil)
		return enginetest.ErrorOf(e.Append(t.Context(), []queentype.AppendItem{{Partition: enginetest.At(queue, 0), Batch: batch}})[0].Result(t.Context()))
	}
	return paths
}

func TestEveryPathAppliesTheQueuesRules(t *testing.T) {
	t.Parallel()
	registry := prometheus.NewRegistry()
	e := enginetest.OpenStoredLog(t, storetest.Isolated(t), func(c *queen.Config) { c.Registry = registry })
	e.StartTasks("outbox", "timers")
	enginetest.CompactedTopic(t, e.Broker, "compacted")
	enginetest.CompactedTopic(t, e.Broker, "small", func(o *queentype.QueueOptions) {
		o.CleanupDelete, o.CleanupCompact, o.MaxMessageBytes = true, false, 1024
	})
	reasons := map[string]string{"compacted": "without a key", "small": "allows 1024 (maxMessageBytes)"}
	for queue, want := range map[string]error{"compacted": queentype.ErrInvalidRecord, "small": queentype.ErrTooLarge} {
		for name, send := range allPaths(e) {
			err := send(queue, 1000) // has no key, and over 1024 bytes
			refused := errors.Is(err, want)
			if strings.HasPrefix(name, "SQL") {
				refused = strings.Contains(fmt.Sprint(err), reasons[queue])
			}
			if !refused {
				t.Errorf("%s to %s: %v, want %v", name, queue, err, want)
			}
		}
		// A broker refuses a message whose queue's options have changed since it was accepted.
		e.Exec(`SELECT push('laxer', '1', headers => h), schedule('laxer', 'k', '1', now(), headers => h)
			  FROM (SELECT jsonb_object_agg(n, '') FROM generate_series(1, 1000) n) u(h);
			UPDATE outbox_pending SET queue = '` + queue + `'; UPDATE timers SET queue = '` + queue + `'`)
		poll.Until(t, "the refusals of "+queue, func() bool {
			return e.Count(`(SELECT reason FROM outbox_failed UNION ALL SELECT last_error FROM timer_info) r WHERE reason ~ '`+want.Error()+`'`) == 2
		})
		e.Exec(`DELETE FROM timers; SELECT outbox_discard(id) FROM outbox_failed`)
	}
	e.Want(e.Count("log_segments"), 0)

	// Bad input is no failure of a task, and a healthy broker stores no report.
	e.RunTask(t, "task_report")
	metrics := gathered(t, registry)
	e.Want(metrics["queen_task_failures_total timers"]+metrics["queen_task_failures_total outbox"], 0)
	e.Want(e.Count("broker_endpoints WHERE tasks_reported_at IS NOT NULL"), 0)
}

func TestEveryPathLimitsHeaders(t *testing.T) {
	t.Parallel()
	e := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	e.StartTasks("outbox", "timers")
	enginetest.CreateTopic(t, e.Broker, "q", 1)
	paths := allPaths(e)
	_, want, _ := strings.Cut(queentype.ErrTooManyHeaders.Error(), ": ")
	for name, send := range paths {
		if err := send("q", queentype.HeadersMax); err != nil {
			t.Errorf("%s at the limit: %v", name, err)
		}
		if err := send("q", queentype.HeadersMax+1); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s above the limit: %v, want %q", name, err, want)
		}
	}
	enginetest.UntilStored(t, e.Broker, "q", "0", 5)
}

func TestEmptyHeadersAreCharged(t *testing.T) {
	t.Parallel()
	e := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	const size = queentype.TimerPayloadBytesMax + 1
	payload := make([]byte, size-queentype.HeaderOverhead)
	_, fromGo := e.Timers(t.Context(), []queentype.TimerOp{{Queue: "q", Key: "k", Payload: payload, Headers: []queentype.Header{{}}}})
	_, fromSQL := e.Pool.Exec(t.Context(), `SELECT schedule_bytes('q', 'k', $1, now(), headers => '{"": ""}')`, payload)
	for _, err := range []error{fromGo, fromSQL} {
		if !strings.Contains(fmt.Sprint(err), strconv.Itoa(size)+" bytes") {
			t.Errorf("%v, want a timer of %d bytes", err, size)
		}
	}
	e.Want(record.MessageSize(&queentype.StoredMessage{Headers: make([]queentype.Header, 2)}), 2*queentype.HeaderOverhead)
}

func TestEveryPathRefusesKafkasInternalTopics(t *testing.T) {
	t.Parallel()
	e := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	for name, send := range messagePaths(e) {
		for _, topic := range []string{"__consumer_offsets", "__transaction_state", "__share_group_state"} {
			if err := send(topic, 0); !strings.Contains(fmt.Sprint(err), "is an internal topic of Kafka") {
				t.Errorf("%s to %s: %v", name, topic, err)
			}
		}
		e.Must(send("__mine", 0))
	}
	e.Want(e.Count("queue_info WHERE queue <> '__mine'"), 0)
}
