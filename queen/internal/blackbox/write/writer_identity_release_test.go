//go:build release

package write_test

import (
	"fmt"
	"testing"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// A large queue's new partitions are committed asynchronously. A crash can lose them together with the
// advance of their sequence, while a broker still has their ids.
func TestMessagesStayInTheirQueueAfterABackendCrash(t *testing.T) {
	t.Parallel()
	server := storetest.NewServer(t)
	cfg := server.Config(t, nil)
	a, b := enginetest.Open(t, storetest.OpenConfig(t, cfg)), enginetest.Open(t, storetest.OpenConfig(t, cfg))
	sql := func(text string) string { return enginetest.Psql(t, server, "SET search_path = "+cfg.Schema+";"+text) }
	sql(`SELECT count(*) FROM unnest('{orders,invoices}'::text[]) q, partitions_ensure(q, ARRAY(SELECT 'idle-' || generate_series(1, 1000)))`)
	messages := func(queue string, round int) (msgs []queentype.Message) {
		for i := range 100 {
			name := fmt.Sprint(queue, "-", round, "-", i)
			msgs = append(msgs, enginetest.Msg(queue, name, name, "1"))
		}
		return msgs
	}
	push := func(e *enginetest.Broker, msgs []queentype.Message) {
		poll.NoError(t, "push", func() error {
			for _, got := range e.Push(t.Context(), msgs) {
				if got.Err != nil {
					return got.Err
				}
			}
			return nil
		})
	}
	for round, lost := 1, false; !lost; round++ { // a heartbeat may flush the commit
		orders, invoices := messages("orders", round), messages("invoices", round)
		enginetest.CrashAfter(t, server, func() {
			if _, err := a.Catalog.EnsurePartition(t.Context(), "orders", orders[0].Partition, orders[1:]...); err != nil {
				t.Fatal(err)
			}
		})
		lost = sql(`SELECT count(*) FROM log_partitions WHERE name = '`+orders[0].Partition+`'`) == "0"
		push(b, invoices)
		push(a, orders)
		got := sql(`SELECT queue, sum(end_offset), max(end_offset) FROM partition_info GROUP BY queue ORDER BY queue`)
		if want := fmt.Sprintf("invoices|%d|1\norders|%[1]d|1", 100*round); got != want {
			t.Fatalf("queue, messages and most messages in a partition:\n%s\nwant:\n%s", got, want)
		}
		if round == 20 && !lost {
			t.Fatal("no crash lost the new partitions")
		}
	}
}
