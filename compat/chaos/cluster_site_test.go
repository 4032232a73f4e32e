//go:build cluster

package chaos

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"strings"
	"sync/atomic"

	"queenmq/compat/internal/cluster"
)

// reference is a scenario on the reference cluster. Clients use TLS and log in. HTTP requests
// and Kafka's bootstrap go through HAProxy.
type reference struct {
	*scenario
	cluster  *cluster.Cluster
	promoted atomic.Pointer[cluster.Database] // the latest standby that was seen to become the primary
}

// openReference starts the cluster with a bucket.
func openReference(s *scenario, program cluster.Program) *reference {
	return openReferenceWith(s, cluster.Config{Program: program, Bucket: true})
}

func openReferenceWith(s *scenario, cfg cluster.Config) *reference {
	cfg.Network = fmt.Sprintf("127.%d.%d", 1+rand.IntN(254), rand.IntN(256)) // differs from that of other runs
	c, err := cluster.Start(s.ctx, cfg)
	s.must(err)
	ref := &reference{scenario: s, cluster: c}
	s.Cleanup(ref.close)

	t := transport{c.Admin, &http.Client{Transport: &http.Transport{TLSClientConfig: c.Admin.TLS.Clone(), MaxIdleConnsPerHost: 100}}}
	s.site = &Site{transport: t, databaseURL: ref.databaseURL}
	link := func(target string) *Proxy {
		p, err := NewLink(context.WithoutCancel(s.ctx))
		s.must(err)
		p.Aim(target)
		return p
	}
	for _, b := range c.Brokers {
		s.site.Nodes = append(s.site.Nodes, &Node{Name: b.Name, Kafka: link(b.Kafka), HTTP: link(c.HTTP), transport: t})
	}
	s.bootstrap, s.clientEnv, s.hostsURL, s.storeURL = []string{c.Kafka}, c.ClientEnv(), c.DatabaseURL(), "the reference cluster's"
	s.runStorage = func(subcommand, want string) string { return ref.operate(want, "storage", subcommand) }
	return ref
}

// databaseURL is for the workloads' own SQL. It follows the primary, because a list of all hosts
// would lead to a former primary that still accepts connections.
func (r *reference) databaseURL() string {
	if d := r.promoted.Load(); d != nil {
		return d.URL() + "&connect_timeout=3"
	}
	return r.cluster.DatabaseURL()
}

// operate runs a queen command on a broker's host, and returns its output, which must contain want.
func (r *reference) operate(want string, args ...string) string {
	r.Helper()
	out, err := r.cluster.Brokers[0].Run(r.ctx, args...)
	if err != nil || !strings.Contains(out, want) {
		r.Fatalf("queen %s: %v, want %q:\n%s", args, err, want, out)
	}
	return out
}

// close stops the cluster, and checks its logs. It keeps the files of a failed run.
func (r *reference) close() {
	r.writers.Wait()
	r.clients.Wait()
	r.report("shutdown", errors.Join(r.cluster.Stop(), r.site.Close()))
	search := func(log string, err error) {
		r.report("read a log", err)
		for line := range strings.Lines(log) {
			if strings.HasPrefix(line, "panic:") || strings.Contains(line, "DATA RACE") || strings.Contains(line, "deadlock detected") {
				r.Errorf("a log has %s", line)
			}
		}
	}
	for i := range r.cluster.Brokers {
		search(r.cluster.Brokers[i].Log())
		search(r.cluster.Databases[i].Log())
	}
	if r.Failed() || os.Getenv("CLUSTER_KEEP") != "" {
		r.Log("the logs and data are in", r.cluster.Dir)
		return
	}
	r.report("remove the cluster", r.cluster.Close())
}

func (r *reference) primary() *cluster.Database {
	primary, err := r.cluster.AwaitHealthy(r.ctx)
	r.must(err)
	return primary
}
