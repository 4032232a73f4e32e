//go:build cluster

package chaos

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"queenmq/compat/internal/cluster"
	"queenmq/queen/client"
)

func TestClusterForwardsThroughRestartsAndFailures(t *testing.T) {
	s := newScenario(t, plan{span: time.Minute}, 1)
	program := cluster.Program{Binary: s.binary}
	r := openReference(s, program)
	r.awaitProxyState("UP", r.cluster.Brokers...)
	at := func(addr string) *client.Client {
		admin := r.cluster.Admin
		return newAPIClient(t, client.Config{URL: "https://" + addr, TLS: admin.TLS.Clone(), User: admin.User, Password: admin.Password, Timeout: 10 * time.Second})
	}
	var preferred *cluster.Broker
	var others []*client.Client
	for _, b := range r.cluster.Brokers {
		status, err := at(b.HTTP).Status(s.ctx)
		s.must(err)
		if status.BrokerID == 1 {
			preferred = b
		} else {
			others = append(others, at(b.HTTP))
		}
	}
	jobs := startSteadyJobs(t, at(r.cluster.HTTP), at(r.cluster.HTTP))
	awaitForwarding(t, others...)
	jobs.survive("frozen", preferred.Freeze, preferred.Thaw)
	awaitForwarding(t, others...)
	jobs.survive("killed", preferred.Kill, func() { s.must(preferred.Start(s.ctx, program)) })
	awaitForwarding(t, others...)

	// No request may fail in these rolling restarts. After the second, the brokers cannot reach each other.
	closed := r.site.Nodes[0].Kafka
	closed.Refuse()
	for _, program.Args = range [][]string{nil, {"--peer-addr", closed.Addr()}} {
		for _, b := range r.cluster.Brokers {
			r.awaitProxyState("UP", r.cluster.Brokers...)
			s.must(b.Stop(), b.Start(s.ctx, program))
			jobs.awaitProgress()
		}
	}
	s.must(s.eventually(func() error {
		out, _ := preferred.Run(s.ctx, "doctor")
		if strings.Count(out, "cannot reach broker") != 6 {
			return fmt.Errorf("queen doctor does not list all six links:\n%s", out)
		}
		return nil
	}))
	jobs.finish()
}
