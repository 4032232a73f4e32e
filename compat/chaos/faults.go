package chaos

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/broker"
)

// callText is a substring of the SQL statement that appends messages.
const callText = "append_"

// Faults returns the faults that can be injected into a site. Each fault repairs its own damage
// before it returns. The duration of a lasting fault is random and on the order of longest.
func (s *Site) Faults(longest time.Duration) []Fault {
	last := func(ctx context.Context, r *rand.Rand) {
		wait(ctx, r, longest/20+time.Duration(r.Int64N(int64(longest))))
	}
	untilDropped := func(ctx context.Context, _ *rand.Rand) {
		select {
		case <-ctx.Done():
		case <-time.After(6 * time.Second):
		}
	}
	return []Fault{
		{"kill -9 a broker", s.kill},
		{"kill -9 all brokers", s.killAll},
		{"SIGTERM to a broker", s.terminate},
		{"SIGSTOP a broker", func(ctx context.Context, r *rand.Rand) error { return s.freeze(ctx, r, last) }},
		{"SIGSTOP a broker until it is dropped", func(ctx context.Context, r *rand.Rand) error {
			return s.freeze(ctx, r, untilDropped)
		}},
		{"SIGSTOP a backend", func(ctx context.Context, r *rand.Rand) error {
			pids := s.backends(ctx, r, 1)
			for _, pid := range pids {
				_ = syscall.Kill(pid, syscall.SIGSTOP) // it may have exited
			}
			last(ctx, r)
			for _, pid := range pids {
				_ = syscall.Kill(pid, syscall.SIGCONT) // another fault may have killed the server
			}
			return nil
		}},
		{"SIGSTOP all backends until the heartbeats expire", func(ctx context.Context, r *rand.Rand) error {
			pids := s.backends(ctx, r, 1000)
			for _, pid := range pids {
				_ = syscall.Kill(pid, syscall.SIGSTOP) // it may have exited
			}
			untilDropped(ctx, r)
			for _, pid := range pids {
				_ = syscall.Kill(pid, syscall.SIGCONT)
			}
			return nil
		}},
		{"end backends", s.endBackends},
		{"stop PostgreSQL at once", s.stopServer},
		{"kill -9 a backend", s.crashBackend},
		{"cut behind the commit", func(ctx context.Context, r *rand.Rand) error {
			return s.trapCalls(ctx, r, longest, (*Proxy).DropReplyOfNext, func(ctx context.Context, h *Held) { _ = h.Done(ctx) })
		}},
		{"cut before the commit", func(ctx context.Context, r *rand.Rand) error {
			return s.trapCalls(ctx, r, longest, (*Proxy).HoldNext, func(ctx context.Context, h *Held) { _ = h.Drop(ctx) })
		}},
		{"the call arrives late", func(ctx context.Context, r *rand.Rand) error {
			return s.trapCalls(ctx, r, longest, (*Proxy).HoldNext, func(ctx context.Context, h *Held) {
				if h.Caught(ctx) == nil && wait(ctx, r, longest/10) {
					_ = h.Release(ctx)
				}
			})
		}},
		{"black hole to PostgreSQL", func(ctx context.Context, r *rand.Rand) error {
			return swallow(ctx, r, last, []*Proxy{s.proxied(r).Database}, There, Back)
		}},
		{"PostgreSQL's replies come late", func(ctx context.Context, r *rand.Rand) error {
			return swallow(ctx, r, last, []*Proxy{s.proxied(r).Database}, Back)
		}},
		{"a broker cut off from PostgreSQL", func(ctx context.Context, r *rand.Rand) error {
			p := s.proxied(r).Database
			p.Refuse()
			last(ctx, r)
			p.Admit()
			return nil
		}},
		{"a broker cut off from clients", func(ctx context.Context, r *rand.Rand) error {
			n := s.Nodes[r.IntN(len(s.Nodes))]
			n.Kafka.Refuse()
			n.HTTP.Refuse()
			last(ctx, r)
			n.Kafka.Admit()
			n.HTTP.Admit()
			return nil
		}},
		{"brokers cut off from each other", func(ctx context.Context, r *rand.Rand) error {
			for _, n := range s.Nodes {
				n.peers.Refuse()
				defer n.peers.Admit()
			}
			wait(ctx, r, 3*longest) // only now do both serve the same queues over HTTP
			return nil
		}},
		{"black hole between brokers", func(ctx context.Context, r *rand.Rand) error {
			pastTimeout := func(ctx context.Context, r *rand.Rand) { wait(ctx, r, 4*time.Second) }
			return swallow(ctx, r, pastTimeout, []*Proxy{s.proxied(r).peers}, [][]Way{{There, Back}, {There}, {Back}}[r.IntN(3)]...)
		}},
		{"black hole to a broker", func(ctx context.Context, r *rand.Rand) error {
			n := s.Nodes[r.IntN(len(s.Nodes))]
			ways := [][]Way{{There, Back}, {There}, {Back}}[r.IntN(3)]
			return swallow(ctx, r, last, []*Proxy{n.Kafka, n.HTTP}, ways...)
		}},
	}
}

// proxied returns a random broker other than the keeper. Its database connections go through a
// proxy, and killing it leaves PostgreSQL running.
func (s *Site) proxied(r *rand.Rand) *Node { return s.Nodes[1+r.IntN(len(s.Nodes)-1)] }

func (s *Site) freeze(ctx context.Context, r *rand.Rand, last func(context.Context, *rand.Rand)) error {
	n := s.Nodes[r.IntN(len(s.Nodes))]
	n.process.Lock()
	defer n.process.Unlock()
	if err := n.live.Signal(syscall.SIGSTOP); err != nil {
		return err
	}
	last(ctx, r)
	return n.live.Signal(syscall.SIGCONT)
}

func (s *Site) kill(ctx context.Context, r *rand.Rand) error {
	n := s.proxied(r)
	n.process.Lock()
	defer n.process.Unlock()
	if err := n.kill(); err != nil {
		return err
	}
	wait(ctx, r, time.Second)
	return n.start(ctx)
}

// killAll kills and restarts all brokers. Half of the time that includes the keeper, and therefore
// PostgreSQL.
func (s *Site) killAll(ctx context.Context, r *rand.Rand) error {
	nodes := s.Nodes[r.IntN(2):]
	for _, n := range nodes {
		n.process.Lock()
		defer n.process.Unlock()
	}
	for _, n := range nodes {
		if err := n.kill(); err != nil {
			return err
		}
	}
	wait(ctx, r, time.Second)
	for _, n := range nodes {
		if err := n.start(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (s *Site) terminate(ctx context.Context, r *rand.Rand) error {
	n := s.proxied(r)
	n.process.Lock()
	defer n.process.Unlock()
	return errors.Join(n.stop(), n.start(ctx))
}

// backends returns the pids of up to n random PostgreSQL backends. Half of the time it prefers
// active ones. It returns none while the server is down.
func (s *Site) backends(ctx context.Context, r *rand.Rand, n int) []int {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	c, err := s.connect(ctx)
	if err != nil {
		return nil
	}
	defer c.Close(ctx)
	rows, _ := c.Query(ctx, `SELECT pid FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()
		ORDER BY state = 'active' AND $1 DESC, random() LIMIT $2`, r.IntN(2) == 0, n)
	pids, err := pgx.CollectRows(rows, pgx.RowTo[int])
	if err != nil {
		return nil
	}
	return pids
}

// endBackends terminates a few of the brokers' database connections, several times over.
func (s *Site) endBackends(ctx context.Context, r *rand.Rand) error {
	for range 1 + r.IntN(5) {
		for _, pid := range s.backends(ctx, r, 1+r.IntN(3)) {
			_ = syscall.Kill(pid, syscall.SIGTERM) // as pg_terminate_backend does; it may have exited
		}
		wait(ctx, r, 300*time.Millisecond)
	}
	return nil
}

// stopServer stops PostgreSQL without a checkpoint and waits until the keeper has restarted it.
func (s *Site) stopServer(ctx context.Context, r *rand.Rand) error {
	keeper := s.Nodes[0]
	keeper.process.Lock()
	defer keeper.process.Unlock()
	old, err := broker.Postgres(s.home)
	if err != nil {
		return err
	}
	if err := old.Immediate(); err != nil {
		return err
	}
	return s.awaitServer(ctx, r, old.PID)
}

// awaitServer waits until PostgreSQL accepts connections, in a process other than stopped.
func (s *Site) awaitServer(ctx context.Context, r *rand.Rand, stopped int) error {
	for wait(ctx, r, 50*time.Millisecond) {
		now, err := broker.Postgres(s.home)
		if err != nil || now.PID == stopped {
			continue
		}
		if c, err := pgx.Connect(ctx, now.URL()); err == nil {
			return c.Close(ctx)
		}
	}
	return fmt.Errorf("PostgreSQL has not come back: %w", context.Cause(ctx))
}

// crashBackend kills a backend, and waits until PostgreSQL has recovered by itself. It aims for the
// time between the creation of a partition and its first append, when the creation may not be durable.
func (s *Site) crashBackend(ctx context.Context, r *rand.Rand) error {
	keeper := s.Nodes[0]
	keeper.process.Lock()
	defer keeper.process.Unlock()
	victim, err := s.connect(ctx)
	for err != nil && wait(ctx, r, 50*time.Millisecond) { // the keeper may have just started
		victim, err = s.connect(ctx)
	}
	if err != nil {
		return err
	}
	defer victim.Close(ctx)
	_, _ = victim.Exec(ctx, awaitNewPartition) // another fault may end this backend
	_ = syscall.Kill(int(victim.PgConn().PID()), syscall.SIGKILL)
	wait(ctx, r, 200*time.Millisecond)
	return s.awaitServer(ctx, r, 0)
}

// awaitNewPartition returns when a partition has been created, or after 2 s.
const awaitNewPartition = `DO $$
	DECLARE
		newest bigint := (SELECT max(id) FROM queen.log_partitions);
	BEGIN
		WHILE clock_timestamp() < now() + interval '2 seconds' AND (SELECT max(id) FROM queen.log_partitions) = newest LOOP
			PERFORM pg_sleep(0.001);
		END LOOP;
	END $$`

// trapCalls intercepts up to eight append calls of one broker, one after another, and passes each
// to do.
func (s *Site) trapCalls(ctx context.Context, r *rand.Rand, longest time.Duration, set func(*Proxy, string) *Held, do func(context.Context, *Held)) error {
	p := s.proxied(r).Database
	ctx, cancel := context.WithTimeout(ctx, longest/2)
	defer cancel()
	for range 1 + r.IntN(8) {
		do(ctx, set(p, callText)) // catches nothing if the broker is down
		if !wait(ctx, r, longest/50) {
			break
		}
	}
	p.Disarm()
	return nil
}

// swallow blocks traffic on the links for a while. Afterwards the blocked data is either delivered
// or lost with its connections, at random.
func swallow(ctx context.Context, r *rand.Rand, last func(context.Context, *rand.Rand), links []*Proxy, ways ...Way) error {
	lost := r.IntN(2) == 0
	for _, p := range links {
		p.Swallow(ways...)
	}
	last(ctx, r)
	for _, p := range links {
		if lost {
			p.Cut()
		}
		p.Resume()
	}
	return nil
}
