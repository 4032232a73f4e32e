//go:build cluster

package chaos

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/internal/cluster"
)

// The synchronous standby lacks WAL that was never acknowledged. The other standby has it, and must be rewound.
func TestClusterPromotesASynchronousStandbyThatLags(t *testing.T) {
	s := newScenario(t, plan{span: time.Minute}, 1)
	r := openReference(s, cluster.Program{Binary: s.binary})
	probes := r.startProbes()
	defer s.stopInput()
	primary, synchronous, err := r.cluster.Roles(s.ctx)
	s.must(err)

	const behind = 2 << 20 // twice Patroni's default maximum_lag_on_failover
	conn, err := pgx.Connect(s.ctx, primary.URL())
	s.must(err)
	defer conn.Close(s.ctx)
	s.must(primary.FreezeReplication(s.ctx, synchronous))
	_, err = conn.Exec(s.ctx, `SELECT pg_logical_emit_message(false, 'probe', repeat('x', $1))`, 2*behind) // waits for no standby
	s.must(err)
	s.must(s.eventually(func() error {
		lag, err := synchronous.Lag(s.ctx)
		if err == nil && lag < behind {
			err = fmt.Errorf("%s lags by only %d bytes", synchronous.Name, lag)
		}
		return err
	}))

	awaitPromotion := r.watchStandbys(primary)
	s.must(primary.Kill())
	if p := awaitPromotion(); p.primary != synchronous {
		t.Errorf("%s was promoted, although %s was the synchronous standby", p.primary.Name, synchronous.Name)
	}
	other := r.cluster.Databases[slices.IndexFunc(r.cluster.Databases, func(d *cluster.Database) bool { return d != primary && d != synchronous })]
	s.must(s.eventually(func() error {
		log, err := other.Log()
		if err == nil && !strings.Contains(log, "pg_rewind exit code=0") {
			err = fmt.Errorf("%s was not rewound", other.Name)
		}
		return err
	}))
	r.awaitWrites(probes, time.Now())
	r.checkProbes(probes)
}
