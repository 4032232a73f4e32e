//go:build cluster

package chaos

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"queenmq/compat/internal/cluster"
	"queenmq/compat/internal/released"
)

// previousRelease is the release from which the cluster is upgraded. previousWorkloads use only its features.
const previousRelease = "0.2.0"

var previousWorkloads = []string{"log", "kafka-transactions", "http-transactions", "share", "outbox", "compaction"}

// leaderTTL is ttl in patroni.yml.
const leaderTTL = 20 * time.Second

// failovers is a run of the workloads through the events that the reference cluster must survive.
type failovers struct {
	*reference
	current cluster.Program
	probes  []*probe
	running []workload
	figures []string
}

// The test only causes each event and restarts what it has stopped. It repairs nothing.
func TestClusterSurvivesAnUpgradeAndFailovers(t *testing.T) {
	rounds, err := strconv.Atoi(os.Getenv("CLUSTER_ROUNDS"))
	if err != nil {
		rounds = 1
	}
	// The cluster's servers leave the clients less of two cores than the other fault tests do.
	s := newScenario(t, plan{span: time.Duration(rounds) * 15 * time.Minute, longest: 2 * time.Second, slowdown: 3}, uint64(time.Now().Unix()))
	source, err := released.Extract(s.ctx, previousRelease, t.TempDir())
	s.must(err)
	previous, err := released.Build(s.ctx, source)
	s.must(err)
	args := append(quickObjects(), "--default-storage=direct")
	f := &failovers{
		reference: openReference(s, cluster.Program{Binary: previous, Args: args, Omit: []string{"http-trusted-proxies"}}),
		current:   cluster.Program{Binary: s.binary, Args: append(args, "--object-erase-after=5s")},
	}
	f.running = s.startWorkloads(func(name string) bool { return slices.Contains(previousWorkloads, name) })
	f.probes = f.startProbes()
	s.awaitProgress(f.running)
	f.step("rolling upgrade from "+previousRelease, f.upgrade)

	f.running = append(f.running, s.startWorkloads(func(name string) bool { return !slices.Contains(previousWorkloads, name) })...)
	s.awaitProgress(f.running)
	for range rounds {
		f.step("switchover", f.switchOver)
		f.step("killed primary", f.killPrimary)
		f.step("frozen primary", f.freezePrimary)
		f.step("frozen Patroni", f.freezePatroni)
		f.step("loss of etcd", f.loseEtcd)
		f.step("killed synchronous standby", f.killStandby)
		f.step("killed broker", f.killBroker)
	}
	s.finish(f.running)
	t.Log("\n" + strings.Join(f.figures, "\n"))
	f.operate("replication is synchronous; 2 connected", "doctor")
}

// step runs an event, and requires that the cluster and all workloads recover.
func (f *failovers) step(name string, event func() (figures string)) {
	f.primary()
	f.Log(time.Now().Format(time.TimeOnly), name)
	began := time.Now()
	figures := event()
	f.primary()
	f.awaitWrites(f.probes, time.Now())
	var pauses []string
	for _, p := range f.probes {
		pauses = append(pauses, fmt.Sprintf("%s %.1f s", p.name, p.longestPause(began).Seconds()))
	}
	f.figures = append(f.figures, fmt.Sprintf("%s: longest pause: %s%s", name, strings.Join(pauses, ", "), figures))
	f.Log(f.figures[len(f.figures)-1])
	if f.awaitProgress(f.running); f.Failed() {
		f.FailNow()
	}
}

func (f *failovers) upgrade() string {
	for _, b := range f.cluster.Brokers {
		f.must(b.Stop(), b.Start(f.ctx, f.current))
		f.awaitProgress(f.running)
	}
	return ""
}

// failOver causes a promotion, and waits until writes have resumed.
func (f *failovers) failOver(cause func(primary *cluster.Database) error) (former *cluster.Database, figures string) {
	former = f.primary()
	awaitPromotion := f.watchStandbys(former)
	f.must(cause(former))
	p := awaitPromotion()
	return former, fmt.Sprintf("; after the promotion: SQL %.1f s, %s", p.committed.Sub(p.promoted).Seconds(), f.awaitWrites(f.probes, p.promoted))
}

func (f *failovers) switchOver() string {
	_, figures := f.failOver(func(*cluster.Database) error { return f.cluster.Switchover(f.ctx) })
	return figures
}

func (f *failovers) killPrimary() string {
	former, figures := f.failOver((*cluster.Database).Kill)
	f.awaitProgress(f.running)
	f.must(former.Start())
	return figures
}

// freezePrimary lets the former primary return with its connections open. It takes itself for the
// primary until its Patroni notices.
func (f *failovers) freezePrimary() string {
	former, figures := f.failOver(func(d *cluster.Database) error { d.Freeze(); return nil })
	// The outbox's application has no timeout, so its transactions continue on the former primary.
	f.awaitProgress(slices.DeleteFunc(slices.Clone(f.running), func(w workload) bool { return w.name == "outbox" }))
	former.Thaw()
	return figures
}

// freezePatroni leaves a former primary that serves reads, but cannot commit.
func (f *failovers) freezePatroni() string {
	former, figures := f.failOver(func(d *cluster.Database) error { d.FreezePatroni(); return nil })
	former.Thaw()
	return figures
}

// loseEtcd requires that the primary keeps working for longer than its leader key lasts.
func (f *failovers) loseEtcd() string {
	before := f.primary()
	for _, d := range f.cluster.Databases {
		d.KillEtcd()
	}
	select {
	case <-time.After(2 * leaderTTL):
	case <-f.ctx.Done():
	}
	f.awaitProgress(f.running)
	for _, d := range f.cluster.Databases {
		f.must(d.StartEtcd())
	}
	if after := f.primary(); after != before {
		f.Errorf("the primary moved from %s to %s", before.Name, after.Name)
	}
	return ""
}

func (f *failovers) killStandby() string {
	_, standby, err := f.cluster.Roles(f.ctx)
	f.must(err)
	f.must(standby.Kill())
	f.awaitWrites(f.probes, time.Now())
	f.awaitProgress(f.running)
	f.must(standby.Start())
	return ""
}

func (f *failovers) killBroker() string {
	i := f.random().IntN(len(f.cluster.Brokers))
	b, n := f.cluster.Brokers[i], f.site.Nodes[i]
	n.killed = append(n.killed, time.Now())
	b.Kill()
	f.awaitProgress(f.running)
	f.must(b.Start(f.ctx, f.current))
	return ""
}
