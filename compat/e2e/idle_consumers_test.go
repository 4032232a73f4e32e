//go:build long

package e2e

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/internal/suite"
)

// Each consumer polls an empty partition of its own, in a fetch session.
func TestIdleConsumersAreServedFromMemory(t *testing.T) {
	t.Parallel()
	const consumers, polls = 50, 3
	p := harness.Start(t, broker.Config{DataDir: broker.TempDataDir(t)})
	harness.On(t, p, func(ctx context.Context, k *suite.T) {
		created, err := k.Admin().CreateTopic(ctx, consumers, 1, nil, "idle")
		k.Must(err, "create the topic")
		topic, version := suite.Topic{Name: "idle", ID: created.ID}, k.Max(kmsg.Fetch, suite.Newest)
		wires, sessions := make([]*suite.Wire, consumers), make([]int32, consumers)
		for i := range wires {
			wires[i] = k.Dial()
			sessions[i] = k.Session(wires[i], topic, version, int32(i))
		}
		pollAll := func(turn int32) {
			for i, w := range wires {
				req := suite.FetchRequest(topic, suite.FetchSpec{MaxWait: 10 * time.Millisecond, MinBytes: 1, MaxBytes: 50 << 20, Session: sessions[i], Turn: turn})
				if got := suite.Ask[*kmsg.FetchResponse](w, req, version); got.ErrorCode != 0 || suite.PartitionsIn(got) != 0 {
					k.Fatalf("an idle poll got %s with %d partitions", suite.CodeName(got.ErrorCode), suite.PartitionsIn(got))
				}
			}
		}
		pollAll(1)
		before := metric(ctx, t, p, "queen_store_reads_total")
		for turn := range int32(polls) {
			pollAll(2 + turn)
		}
		if reads := metric(ctx, t, p, "queen_store_reads_total") - before; reads > consumers {
			k.Fatalf("%d polls have read the database %.0f times", consumers*polls, reads)
		}
	})
}
