//go:build release

package e2e

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/internal/suite"
)

func TestReplicationFactorOutlastsRestartsAndConfigures(t *testing.T) {
	t.Parallel()
	dir := broker.TempDataDir(t)
	first := harness.Start(t, broker.Config{DataDir: dir})
	second, third := harness.Second(t, dir), harness.Second(t, dir)
	harness.On(t, first, func(ctx context.Context, k *suite.T) {
		awaitBrokers := func(n int) {
			w := k.DialTo(first.Kafka)
			k.Until("the brokers are listed", func() bool {
				return len(suite.Ask[*kmsg.MetadataResponse](w, kmsg.NewPtrMetadataRequest(), 9).Brokers) == n
			})
		}
		want := func(when, topic string, factor int) {
			if !k.DialTo(first.Kafka).Replicated(topic, factor) {
				k.Errorf("%s, %s lacks the factor %d", when, topic, factor)
			}
		}
		awaitBrokers(3)
		_, err := k.Admin().CreateTopic(ctx, 3, 3, nil, "orders")
		k.Must(err, "create")
		for _, name := range []string{"orders", "jobs"} {
			harness.Call(ctx, t, first, http.MethodPost, "/api/v1/configure", map[string]any{"queue": name, "mode": "replace", "options": map[string]any{}}, nil, http.StatusOK)
		}
		want("after a full configure", "orders", 3)
		want("created over HTTP", "jobs", 1)

		// The first broker may not know of the second one's change when it gets the next.
		k.WantCode("lower", k.DialTo(second.Kafka).Reassign("orders", []int32{1}), 0)
		k.WantCode("raise", k.DialTo(first.Kafka).Reassign("orders", []int32{1, 2, 3}), 0)
		for i, p := range []*broker.Process{second, third} {
			k.Must(p.Stop(time.Minute), "stop")
			awaitBrokers(2 - i)
			want("with a broker stopped", "orders", 3)
		}
		if !k.DialTo(harness.Second(t, dir).Kafka).Replicated("orders", 3) {
			k.Errorf("a new broker lacks the factor")
		}
	})
}
