//go:build release

package chaos

import (
	"context"
	"net/http"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/testkit/poll"
	"queenmq/queen/client"
)

func TestOtherBrokersServeWhileThePreferredOneFails(t *testing.T) {
	s := newScenario(t, plan{}, 1)
	var err error
	s.site, err = openWith(context.WithoutCancel(s.ctx), broker.Config{Binary: s.binary}, []string{broker.TempDataDir(t), broker.TempDataDir(t), broker.TempDataDir(t)})
	s.must(err)
	t.Cleanup(s.close)
	keeper, preferred, third := s.site.Nodes[0], s.site.Nodes[1], s.site.Nodes[2]
	keeper.cfg.Args = append(keeper.cfg.Args, "--broker-id=9")
	s.must(keeper.stop(), keeper.start(s.ctx))
	others := []*client.Client{newAPIClient(t, client.Config{URL: keeper.url()}), newAPIClient(t, client.Config{URL: third.url()})}
	jobs := startSteadyJobs(t, others...)
	awaitForwarding(t, others...)

	prints := func(want string, args ...string) {
		poll.Until(t, args[0]+" prints "+want, func() bool {
			out, _ := exec.Command(harness.Executable(t), args...).Output()
			return strings.Contains(string(out), want)
		})
	}
	prints("Preferred broker  2", "status", steadyQueue, "--url", third.url(), "-o", "table")
	poll.Until(t, "the console shows the preferred broker", func() bool {
		_, page, _ := harness.Try(s.ctx, third.live, http.MethodGet, "/console/topic?topic="+steadyQueue, nil)
		return strings.Contains(string(page), "preferred broker: 2")
	})

	s.must(preferred.stop(), preferred.start(s.ctx)) // no request may fail
	signal := func(sig syscall.Signal) func() { return func() { s.must(preferred.live.Signal(sig)) } }
	for _, f := range []struct {
		name          string
		fault, repair func()
	}{
		{"killed", func() { s.must(preferred.kill()) }, func() { s.must(preferred.start(s.ctx)) }},
		{"frozen", signal(syscall.SIGSTOP), signal(syscall.SIGCONT)},
		{"without PostgreSQL", func() { preferred.Database.Swallow(There, Back) }, func() { preferred.Database.Resume() }},
		{"unreachable", func() { preferred.peers.Swallow(There, Back) }, func() {
			prints("broker 3 cannot reach broker 2", "doctor", "--data-dir", s.site.home)
			prints("Preferred broker  3", "status", steadyQueue, "--url", keeper.url(), "-o", "table")
			preferred.peers.Resume()
			prints("broker 3 reports no unreachable broker", "doctor", "--data-dir", s.site.home)
		}},
	} {
		awaitForwarding(t, others...)
		jobs.survive(f.name, f.fault, f.repair)
	}
	jobs.finish()
	if n := strings.Count(third.Log(), "cannot reach another broker, so HTTP queues are slower; check its --peer-addr and the firewall\" broker=2"); n != 1 {
		t.Errorf("the unreachable broker was logged %d times", n)
	}
}
