//go:build cluster

package chaos

import (
	"strings"
	"testing"
	"time"

	"queenmq/compat/internal/cluster"
)

// Patroni promotes only the standby that it has recorded as synchronous, so no other may confirm a
// commit. Patroni 3.0.2 lets any standby confirm commits after its own restart.
func TestClusterWaitsForTheSynchronousStandbyAfterPatroniRestarts(t *testing.T) {
	s := newScenario(t, plan{span: time.Minute}, 1)
	r := openReference(s, cluster.Program{Binary: s.binary})
	probes := r.startProbes()
	defer s.stopInput()
	for range 2 { // the first restart may choose the other standby, which corrects the setting
		s.must(r.primary().RestartPatroni(s.ctx))
	}
	r.primary()
	primary, synchronous, err := r.cluster.Roles(s.ctx)
	s.must(err)
	r.awaitWrites(probes, time.Now())

	primary.FreezePatroni() // the primary fails before Patroni can choose the other standby
	s.must(synchronous.Kill())
	if err := r.pushOnce("unconfirmed"); err == nil || !strings.Contains(err.Error(), `status 503: {"error"`) {
		t.Errorf("a push without %s, the only standby that can be promoted, returned %v, want status 503 from a broker", synchronous.Name, err)
	}
	s.must(primary.Kill(), synchronous.Start())
	r.awaitWrites(probes, time.Now())
	r.checkProbes(probes)
}
