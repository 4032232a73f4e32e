//go:build cluster

package chaos

import (
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"queenmq/compat/internal/cluster"
	"queenmq/compat/internal/released"
)

// laterWorkloads start after the upgrade, because they need features or fixes that the newest release lacks.
var laterWorkloads []string

// leaderTTL is ttl in patroni.yml.
const leaderTTL = 20 * time.Second

// failovers is a run of the workloads through the events that the reference cluster must survive.
type failovers struct {
	*reference
	current cluster.Program
	probes  []*probe
	running []workload
	event   string // the name of the current step
	timings timings
}

// The test only causes each event and restarts what it has stopped. It repairs nothing.
func TestClusterSurvivesAnUpgradeAndFailovers(t *testing.T) {
	rounds, err := strconv.Atoi(os.Getenv("CLUSTER_ROUNDS"))
	if err != nil {
		rounds = 1
	}
	// The cluster's servers leave the clients less of two cores than the other fault tests do.
	s := newScenario(t, plan{span: time.Duration(max(rounds, 1)) * 15 * time.Minute, longest: 2 * time.Second, slowdown: 3}, uint64(time.Now().Unix()))
	source, err := released.Extract(s.ctx, released.Newest, t.TempDir())
	s.must(err)
	previous, err := released.Build(s.ctx, source)
	s.must(err)
	args := append(quickObjects(), "--default-storage=direct", "--object-erase-after=5s")
	f := &failovers{
		reference: openReference(s, cluster.Program{Binary: previous, Args: args}),
		current:   cluster.Program{Binary: s.binary, Args: args},
	}
	defer f.timings.log(t)
	f.running = s.startWorkloads(func(name string) bool { return !slices.Contains(laterWorkloads, name) })
	f.probes = f.startProbes()
	s.awaitProgress(f.running)
	f.step("Rolling upgrade from "+released.Newest, f.upgrade)

	f.running = append(f.running, s.startWorkloads(func(name string) bool { return slices.Contains(laterWorkloads, name) })...)
	s.awaitProgress(f.running)
	for range rounds {
		f.step("Switchover", f.switchOver)
		f.step("Killed primary", f.killPrimary)
		f.step("Crashed PostgreSQL", f.crashPostgreSQL)
		f.step("Frozen primary", f.freezePrimary)
		f.step("Frozen Patroni", f.freezePatroni)
		f.step("Restarted Patroni", f.restartPatroni)
		f.step("Loss of etcd", f.loseEtcd)
		f.step("Killed synchronous standby", f.killStandby)
		f.step("Killed broker", f.killBroker)
	}
	s.finish(f.running)
	f.checkProbes(f.probes)
	f.operate("replication is synchronous; 2 connected", "doctor")
}

// step runs an event, and requires that the cluster and all workloads recover.
func (f *failovers) step(name string, event func()) {
	f.primary()
	f.Log(time.Now().Format(time.TimeOnly), name)
	began := time.Now()
	f.event = name
	f.raiseLoad()
	event()
	f.primary()
	f.awaitWrites(f.probes, time.Now())
	for _, p := range f.probes {
		pause, from := p.longestPause(began)
		f.Logf("the longest pause of %s writes was %.1f s, from %s", p.name, pause.Seconds(), from.Format(time.StampMilli))
		f.timings.add(name+": longest pause", p.name, pause)
	}
	f.awaitProgress(f.running)
	if f.Failed() {
		f.FailNow()
	}
}

func (f *failovers) upgrade() {
	for _, b := range f.cluster.Brokers {
		f.raiseLoad()
		f.must(b.Stop(), b.Start(f.ctx, f.current))
		f.awaitProgress(f.running)
	}
}

// failOver causes a promotion, and waits until writes have resumed.
func (f *failovers) failOver(cause func(primary *cluster.Database) error) (former *cluster.Database, p promotion) {
	former = f.primary()
	awaitPromotion := f.watchStandbys(former)
	f.must(cause(former))
	p = awaitPromotion()
	f.awaitWrites(f.probes, p.committed) // an earlier response may be a late one from the former primary
	measure := f.event + ": first write after the promotion"
	for _, probe := range f.probes {
		f.timings.add(measure, probe.name, probe.since(p.committed)[0].Sub(p.promoted))
	}
	f.timings.add(measure, "SQL", p.committed.Sub(p.promoted))
	return former, p
}

func (f *failovers) switchOver() {
	f.failOver(func(*cluster.Database) error { return f.cluster.Switchover(f.ctx) })
}

func (f *failovers) killPrimary() {
	former, _ := f.failOver((*cluster.Database).Kill)
	f.awaitProgress(f.running)
	f.raiseLoad()
	f.must(former.Start())
}

// crashPostgreSQL requires a promotion, because the time that a crash recovery takes has no bound.
func (f *failovers) crashPostgreSQL() {
	f.failOver(func(d *cluster.Database) error { d.KillPostgreSQL(); return nil })
}

// freezePrimary lets the former primary return with its connections open. It takes itself for the
// primary until its Patroni notices.
func (f *failovers) freezePrimary() {
	former, _ := f.failOver(func(d *cluster.Database) error { d.Freeze(); return nil })
	f.awaitProgressBesideFormer()
	f.raiseLoad()
	former.Thaw()
}

// freezePatroni leaves a former primary that serves reads, but cannot commit. A broker's reads may
// lag from the promotion until that broker has moved.
func (f *failovers) freezePatroni() {
	former, p := f.failOver(func(d *cluster.Database) error { d.FreezePatroni(); return nil })
	f.must(f.eventually(func() error { return f.brokersReached(p) }))
	f.history.AllowLag(p.promoted, time.Now())
	f.awaitProgressBesideFormer()
	f.raiseLoad()
	former.Thaw()
}

func (f *failovers) restartPatroni() { f.must(f.primary().RestartPatroni(f.ctx)) }

// awaitProgressBesideFormer skips the outbox workload. Its application has no timeout, so its transactions
// wait for the former primary.
func (f *failovers) awaitProgressBesideFormer() {
	f.awaitProgress(slices.DeleteFunc(slices.Clone(f.running), func(w workload) bool { return w.name == "outbox" }))
}

// loseEtcd requires that the primary keeps working for longer than its leader key lasts.
func (f *failovers) loseEtcd() {
	before := f.primary()
	f.cluster.KillEtcd()
	select {
	case <-time.After(2 * leaderTTL):
	case <-f.ctx.Done():
	}
	f.awaitProgress(f.running)
	f.raiseLoad()
	f.must(f.cluster.StartEtcd())
	if after := f.primary(); after != before {
		f.Errorf("the primary moved from %s to %s", before.Name, after.Name)
	}
}

func (f *failovers) killStandby() {
	_, standby, err := f.cluster.Roles(f.ctx)
	f.must(err)
	f.must(standby.Kill())
	f.awaitWrites(f.probes, time.Now())
	f.awaitProgress(f.running)
	f.raiseLoad()
	f.must(standby.Start())
}

func (f *failovers) killBroker() {
	i := f.random().IntN(len(f.cluster.Brokers))
	b, n := f.cluster.Brokers[i], f.site.Nodes[i]
	n.killed = append(n.killed, time.Now())
	n.leftDown.Store(true)
	defer n.leftDown.Store(false)
	b.Kill()
	f.awaitProgress(f.running)
	f.raiseLoad()
	f.must(b.Start(f.ctx, f.current))
}
