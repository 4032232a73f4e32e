//go:build cluster

package chaos

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/internal/cluster"
)

// When the primary dies, each standby may lack a different amount of unacknowledged WAL. If the one
// that has less is promoted, commits wait while the other is rewound.
func TestClusterPromotesTheStandbyThatIsAhead(t *testing.T) {
	s := newScenario(t, plan{span: time.Minute}, 1)
	r := openReference(s, cluster.Program{Binary: s.binary})
	probes := r.startProbes()
	defer s.stopInput()
	primary, standbys, err := r.cluster.Roles(s.ctx)
	s.must(err)
	behind, ahead := standbys[0], standbys[1]

	// Each step exceeds Patroni's default maximum_lag_on_failover.
	const step = 4 << 20
	conn, err := pgx.Connect(s.ctx, primary.URL())
	s.must(err)
	defer conn.Close(s.ctx)
	for _, standby := range standbys {
		s.must(primary.FreezeReplication(s.ctx, standby))
		_, err := conn.Exec(s.ctx, `SELECT pg_logical_emit_message(false, 'probe', repeat('x', $1))`, step) // waits for no standby
		s.must(err, s.eventually(func() error {
			lagBehind, err := behind.Lag(s.ctx)
			if err != nil {
				return err
			}
			lagAhead, err := ahead.Lag(s.ctx)
			if err == nil && (lagBehind-lagAhead < step/2 || standby == ahead && lagAhead < step/2) {
				err = fmt.Errorf("the standbys lag by only %d and %d bytes", lagBehind, lagAhead)
			}
			return err
		}))
	}

	awaitPromotion := r.watchStandbys(primary)
	s.must(primary.Kill())
	p := awaitPromotion()
	r.awaitWrites(probes, p.committed)
	if p.primary != ahead {
		t.Errorf("%s was promoted, although %s was ahead", p.primary.Name, ahead.Name)
	}
	for _, standby := range standbys {
		log, err := standby.Log()
		if s.must(err); strings.Contains(log, "running pg_rewind") {
			t.Errorf("%s was rewound", standby.Name)
		}
	}
}
