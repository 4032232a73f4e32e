//go:build long

package write_test

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/outbox"
	"queenmq/queen/internal/task"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestPublishing(t *testing.T) {
	t.Parallel()
	ctx, a := t.Context(), openOutbox(t, storetest.Isolated(t))
	a.run("fields", func(a app) {
		a.Exec(`SELECT push('fields', '{"b":1,  "a":"é"}', 'id', 'p', 'k', '{"z": null, "long": 1.50, "e": ""}'),
			push_bytes('fields', '\x00ff', 'bytes', 'p', ''), push_bytes('fields', NULL, 'null', 'p', '\xfe'), push_bytes('fields', '', 'empty', 'p', headers => '{}')`)
		var got []queentype.Message
		for _, m := range a.messages("fields", "p") {
			got = append(got, queentype.Message{ID: m.TransactionID, Key: m.Key, Value: m.Value, Headers: append([]queentype.Header(nil), m.Headers...)})
		}
		headers := []queentype.Header{{Key: "e", Value: []byte{}}, {Key: "long", Value: []byte("1.50")}, {Key: "z"}}
		a.Want(fmt.Sprintf("%#v", got), fmt.Sprintf("%#v", []queentype.Message{
			{ID: []byte("id"), Key: []byte("k"), Value: []byte(`{"b":1,  "a":"é"}`), Headers: headers},
			{ID: []byte("bytes"), Key: []byte{}, Value: []byte{0, 0xff}},
			{ID: []byte("null"), Key: []byte{0xfe}},
			{ID: []byte("empty"), Value: []byte{}},
		}))
	})
	a.run("names", func(a app) {
		tx := a.begin(`SAVEPOINT s`)
		names := []string{"", strings.Repeat("x", 249), strings.Repeat("x", 250), strings.Repeat("é", 125), "\u2028"}
		for r := rune(1); r < 0xa1; r++ {
			names = append(names, "a"+string(r))
		}
		for _, name := range names {
			for _, sql := range []string{`SELECT push($1, '1')`, `SELECT push('q', '1', partition_name => $1)`} {
				if _, err := tx.Exec(ctx, sql, name); (err == nil) != (queentype.ValidateName("queue", name) == nil) {
					a.T.Errorf("%s with %q: %v, but the broker disagrees", sql, name, err)
				}
				a.Must(enginetest.ErrorOf(tx.Exec(ctx, `ROLLBACK TO s`)))
			}
		}
	})
	a.run("commit order", func(a app) {
		slow := a.begin(`SELECT push('order', '2')`)
		a.Exec(`BEGIN; SELECT push('order', '-1'); ROLLBACK; SELECT push('order', '1')`)
		a.Want(a.numbers("order", "Default"), "[1]")
		a.Must(enginetest.ErrorOf(slow.Exec(ctx, `SELECT push('order', to_json(n)) FROM generate_series(3, 4500) n`)), slow.Commit(ctx))
		a.Exec(`SELECT push('order', '4501')`)
		got := a.numbers("order", "Default")
		a.Want([]any{len(got), slices.IsSorted(got)}, "[4501 true]")
	})
	a.run("duplicates", func(a app) {
		a.Must(a.Push(ctx, []queentype.Message{enginetest.Msg("dedup", "", "http", "0")})[0].Err)
		const batch = `SELECT push('dedup', to_json(n), id) FROM unnest('{a,a,http,NULL,http,b,NULL}'::text[]) WITH ORDINALITY u(id, n)`
		a.Exec(batch)
		a.Want(a.numbers("dedup", "Default"), "[0 1 4 6 7]")
		a.Exec(`SELECT push('dedup', '8', 'b')`)
		a.Want(a.numbers("dedup", "Default"), "[0 1 4 6 7]")
		a.Exec(`UPDATE queues SET dedup_window_seconds = 0 WHERE name = 'dedup';` + batch)
		a.Want(a.numbers("dedup", "Default"), "[0 1 4 6 7 1 2 3 4 5 6 7]")
	})
	a.run("topics", func(a app) {
		enginetest.CreateTopic(a.T, a.Broker, "topic", 70) // more than one call takes
		byKey := a.Push(ctx, []queentype.Message{{Queue: "topic", Key: []byte("k"), Value: []byte("1")}})[0].Partition
		a.Exec(`SELECT push('topic', '2', 'id', key => 'k'); SELECT push('topic', '3', partition_name => n::text) FROM generate_series(0, 69) n`)
		a.Want(a.numbers("topic", byKey), "[1 2 3]")
		a.Want(a.Count(`partition_info WHERE queue = 'topic' AND end_offset = 1`), 69)
	})
	a.run("deleted queue", func(a app) {
		enginetest.PushOne(a.T, a.Broker, "deleted", "id")
		a.Exec(`UPDATE queues SET deleted_at = now() WHERE name = 'deleted'; SELECT push('deleted', '5', 'id')`)
		a.Want(a.numbers("deleted", "Default"), "[5]")
	})
	a.run("failed rows", func(a app) {
		enginetest.CompactedTopic(a.T, a.Broker, "strict", func(o *queentype.QueueOptions) { o.MaxMessageBytes = 1024 })
		a.Exec(`SELECT push('lax', rpad('1', 2000), key => 'k'), push('lax', '2'), push('lax', '3', NULL, 'eu', 'k'), push('lax', '4', key => 'k');
			UPDATE outbox_pending SET queue = 'strict' WHERE queue = 'lax' -- as if the options had changed meanwhile`)
		a.Want(a.numbers("strict", "0"), "[4]")
		for payload, reason := range map[int]string{1: "maxMessageBytes", 2: "without a key", 3: `no partition "eu"`} {
			a.Want(a.Count(fmt.Sprintf(`outbox_failed WHERE payload LIKE '%d%%' AND reason ~ '%s'`, payload, reason)), 1)
		}
		a.Exec(`UPDATE queues SET max_message_bytes = 4096 WHERE name = 'strict'; SELECT outbox_retry(id) FROM outbox_failed WHERE payload LIKE '1%'`)
		_, err := a.Pool.Exec(ctx, `SELECT outbox_retry(id) FROM outbox_failed ORDER BY id`)
		a.Want(strings.Contains(fmt.Sprint(err), "without a key"), true)
		a.Want(a.numbers("strict", "0"), "[4 1]")
		a.Want(a.Count(`outbox_backlog WHERE pending = 0 AND failed = 2`), 1)
		a.Want(a.Count(`outbox_failed WHERE outbox_discard(id) AND NOT outbox_discard(id) AND NOT outbox_retry(id)`), 2)
		a.Want(a.Count(`outbox_backlog`), 0)
	})
	a.run("locked partition", func(a app) {
		enginetest.CreateTopic(a.T, a.Broker, "locked", 2)
		lock := a.begin(`SELECT FROM log_partitions WHERE number = 0 AND queue_id = (SELECT id FROM queues WHERE name = 'locked') FOR UPDATE`)
		a.Exec(`SELECT push('locked', to_json(n)) FROM generate_series(1, 4500) n; SELECT push('free', '1')`)
		a.Want(a.numbers("free", "Default"), "[1]")
		a.Must(lock.Commit(ctx))
		a.drained("locked")
		a.Exec(`SELECT push('locked', '4501')`)
		first, second := a.numbers("locked", "0"), a.numbers("locked", "1")
		a.Want([]any{len(first) + len(second), min(len(first), len(second)) > 2000, slices.IsSorted(first), slices.IsSorted(second)}, "[4501 true true true]")
	})
	a.run("lag", func(a app) {
		a.Exec(`SELECT push('lag', '1') FROM generate_series(1, 3)`)
		a.messages("lag", "Default")
		enginetest.PopBatch(a.T, a.Broker, queentype.PopRequest{Queue: "lag", AutoAck: true, Wait: time.Minute})
		a.Want(a.Count(`consumer_lag WHERE (queue, consumer_group, next_offset, end_offset, lag) = ('lag', '', 1, 3, 2)`), 1)
	})
}

func TestCompetingBrokersPublishEachRowOnceAndInOrder(t *testing.T) {
	t.Parallel()
	a := openOutbox(t, storetest.Isolated(t))
	b := openOutbox(t, storetest.Open(t, a.DB))
	poll.Until(t, "only the first broker drains", func() bool { return a.Brokers.DrainsOutbox() && !b.Brokers.DrainsOutbox() })
	ctx, cancel := context.WithCancel(t.Context())
	runner := task.NewRunner(slog.New(slog.DiscardHandler), nil)
	defer runner.Wait()
	defer cancel()
	runner.Add(ctx, outbox.New(outbox.Config{
		DB: b.DB, Log: slog.New(slog.DiscardHandler), Catalog: b.Catalog, Writer: b.Writer, Active: func() bool { return true },
		BatchBytesMax: 200, PartitionsMax: 1, CallTimeout: time.Minute,
	}).Task())
	runner.Start("outbox")
	var want []int
	for n := range 400 {
		a.Exec(`SELECT push('q', to_json($1::integer), partition_name => p) FROM unnest('{a,b}'::text[]) p`, n)
		want = append(want, n)
		if n%50 == 0 {
			a.drained("q")
		}
	}
	a.Want(a.numbers("q", "a"), want)
	a.Want(a.numbers("q", "b"), want)
}

func TestALateOrLostCallPublishesOnce(t *testing.T) {
	t.Parallel()
	proxy, db := enginetest.OpenThroughProxy(t)
	a := openOutbox(t, db)
	proxy.Lose("1234567890") // only the broker's call contains the computed payload
	a.Exec(`SELECT push('q', to_json(1234567889 + 1))`)
	a.drained("q")
	deliver := proxy.Delay(t, "1234567891")
	a.Exec(`SELECT push('q', to_json(1234567889 + 2))`)
	a.drained("q")
	a.Want(proxy.Count(), 2)
	deliver()
	a.Want(a.numbers("q", "Default"), "[1234567890 1234567891]")
}
