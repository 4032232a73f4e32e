//go:build release

package e2e

import (
	"context"
	"net"
	"strconv"
	"testing"
	"time"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/internal/suite"
)

// Of three brokers, one is paused, resumed and then killed. A second one stops while members join
// and leave. With CHURN_TIME=3m, that last part is larger and kills the broker.
func TestCoordinatorsAreReplaced(t *testing.T) {
	t.Parallel()
	dir := broker.TempDataDir(t)
	keeper := harness.Start(t, broker.Config{DataDir: dir}) // its database outlives the brokers
	a, b := harness.Second(t, dir), harness.Second(t, dir)
	left := 3
	t.Run("paused", func(t *testing.T) { pausedCoordinatorCannotCommit(t, a, b) })
	t.Run("killed", func(t *testing.T) {
		killedCoordinatorIsReplaced(t, a, b)
		left--
	})
	t.Run("churn", func(t *testing.T) { groupChurn(t, b, keeper, left, churnSizeFromEnv(t)) })
}

func TestOnlyTheirCoordinatorListsTransactionalIDs(t *testing.T) {
	t.Parallel()
	dir := broker.TempDataDir(t)
	first := harness.Start(t, broker.Config{DataDir: dir})
	brokers := []*broker.Process{first, harness.Second(t, dir), harness.Second(t, dir)}
	harness.OnAddr(t, first.Kafka, 3*time.Minute, func(ctx context.Context, k *suite.T) {
		wires := map[string]*suite.Wire{}
		for _, b := range brokers {
			coordinated(k, b, len(brokers))
			wires[b.Kafka] = k.DialTo(b.Kafka)
		}
		for range 8 {
			p := k.TxnProducer(suite.TxnV1)
			k.Until("only the coordinator lists "+p.Name, func() bool { // all do for a while after it has changed
				named := k.Admin().FindTxnCoordinators(ctx, p.Name)[p.Name]
				for addr, w := range wires {
					if p.ListedAt(w) != (addr == net.JoinHostPort(named.Host, strconv.Itoa(int(named.Port)))) {
						return false
					}
				}
				return true
			})
		}
	})
}
