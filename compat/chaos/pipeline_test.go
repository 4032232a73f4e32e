//go:build long

package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"syscall"
	"testing"
	"time"

	"queenmq/compat/chaos/txncheck"
)

// endCallText is part of the text of the SQL call that ends a Kafka transaction.
const endCallText = "txn_end"

// startPipeline has transactional clients of both protocol versions copy records through three
// topics. Set CHAOS_TRACE=1 for the debug logs of the clients.
func startPipeline(s *scenario) workload {
	for _, topic := range stages {
		s.createTopic(topic, stagePartitions, nil, nil)
	}
	p := &pipeline{scenario: s, cluster: s.site.Cluster(), history: txncheck.History{Txns: map[string]txncheck.Txn{}, Readers: map[string][]txncheck.Read{}}}
	clients := []*txnClient{
		{pipeline: p, name: "feeder-v1", feeder: true, v1: true},
		{pipeline: p, name: "feeder-v2", feeder: true},
		{pipeline: p, name: "member-v1", v1: true},
		{pipeline: p, name: "member-v2a"},
		{pipeline: p, name: "member-v2b"},
	}
	tasks := []func(context.Context, *rand.Rand) error{p.writePlain}
	for _, c := range clients {
		tasks = append(tasks, c.run)
	}
	for _, n := range s.site.Nodes {
		tasks = append(tasks,
			func(ctx context.Context, r *rand.Rand) error { return p.followKafka(ctx, r, n) },
			func(ctx context.Context, r *rand.Rand) error { return p.followHTTP(ctx, r, n) })
	}
	for _, task := range tasks {
		r := s.random()
		s.clients.Go(func() { s.report("pipeline", task(s.ctx, r)) })
	}
	context.AfterFunc(s.input, func() { p.draining.Store(true) })
	return workload{
		faults: pipelineFaults(s.T, s.site, clients, s.longest),
		progress: func() int {
			_, transformed := p.count()
			return transformed / 5
		},
		check: func() (string, error) {
			// Waiting for the clients cannot hide an anomaly, because history and log only grow.
			err := s.eventually(func() error { return p.check(s.ctx) })
			n, _ := p.count()
			return fmt.Sprintf("%d committed, %d aborted, %d unknown", n[txncheck.Committed], n[txncheck.Aborted], n[txncheck.Unknown]), err
		},
	}
}

// pipelineFaults returns the faults aimed at transactions.
func pipelineFaults(t *testing.T, s *Site, clients []*txnClient, longest time.Duration) []Fault {
	t.Helper()
	return []Fault{
		{"kill clients", func(ctx context.Context, r *rand.Rand) error {
			for range 2 {
				if kill := clients[r.IntN(len(clients))].kill.Load(); kill != nil {
					(*kill)()
				}
				wait(ctx, r, longest/10)
			}
			return nil
		}},
		{"pause a client", func(ctx context.Context, r *rand.Rand) error {
			c := clients[r.IntN(len(clients))]
			c.paused.Lock()
			defer c.paused.Unlock()
			wait(ctx, r, longest)
			return nil
		}},
		{"SIGSTOP all backends", func(ctx context.Context, r *rand.Rand) error {
			pids := s.backends(ctx, r, 1000)
			for _, signal := range []syscall.Signal{syscall.SIGSTOP, syscall.SIGCONT} {
				for _, pid := range pids {
					_ = syscall.Kill(pid, signal) // the backend may have exited
				}
				wait(ctx, r, longest/2)
			}
			return nil
		}},
		{"lose the result of EndTxn", func(ctx context.Context, r *rand.Rand) error {
			drop := func(p *Proxy, _ string) *Held { return p.DropReplyOfNext(endCallText) }
			return s.trapCalls(ctx, r, 2*longest, drop, func(ctx context.Context, h *Held) {
				if h.Done(ctx) == nil {
					t.Log("dropped the result of an end call")
				}
			})
		}},
		{"delay EndTxn past its retry", func(ctx context.Context, r *rand.Rand) error {
			hold := func(p *Proxy, _ string) *Held { return p.HoldNext(endCallText) }
			return s.trapCalls(ctx, r, 2*longest, hold, func(ctx context.Context, h *Held) {
				if h.Caught(ctx) == nil && wait(ctx, r, 4*pipelinePause) && h.Release(ctx) == nil {
					t.Log("delivered an end call late")
				}
			})
		}},
	}
}

// count returns the transactions by outcome, and the number of commits that consumed input.
func (p *pipeline) count() (outcomes map[txncheck.Outcome]int, transformed int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	outcomes = map[txncheck.Outcome]int{}
	for name, txn := range p.history.Txns {
		if !strings.HasPrefix(name, "plain") {
			outcomes[txn.Outcome]++
		}
		if txn.Outcome == txncheck.Committed && len(txn.Reads) > 0 {
			transformed++
		}
	}
	return outcomes, transformed
}

func (p *pipeline) check(ctx context.Context) error {
	log, err := p.committedLog(ctx)
	if err != nil {
		return err
	}
	isInput := func(partition string) bool { return !strings.HasPrefix(partition, stages[len(stages)-1]) }
	p.mu.Lock()
	defer p.mu.Unlock()
	return violations(txncheck.Check(p.history, log, isInput))
}
