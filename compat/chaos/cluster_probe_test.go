//go:build cluster

package chaos

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/internal/cluster"
)

const (
	probeTopic = "probe"
	probePause = 50 * time.Millisecond
)

// probe is a client that makes one write at a time, and records when each succeeded.
type probe struct {
	name string

	mu           sync.Mutex
	acknowledged []time.Time
}

// startProbes starts an HTTP client that retries after probePause, and franz-go with its default backoff.
func (r *reference) startProbes() []*probe {
	r.createTopic(probeTopic, 1, nil, nil)
	producer, err := kgo.NewClient(r.site.kafkaOptions(kgo.SeedBrokers(r.bootstrap...), kgo.DefaultProduceTopic(probeTopic))...)
	r.must(err)
	r.Cleanup(producer.Close)
	start := func(name string, write func() error) *probe {
		p := &probe{name: name}
		r.repeat(r.input, &r.writers, probePause, func(*rand.Rand) error {
			if write() == nil {
				p.mu.Lock()
				defer p.mu.Unlock()
				p.acknowledged = append(p.acknowledged, time.Now())
			}
			return nil
		})
		return p
	}
	return []*probe{
		start("HTTP", func() error {
			_, err := r.site.pushOne(r.ctx, r.cluster.HTTP)
			return err
		}),
		start("Kafka", func() error { return producer.ProduceSync(r.ctx, kgo.StringRecord("1")).FirstErr() }),
	}
}

func (t transport) pushOne(ctx context.Context, addr string) (position, error) {
	status, text, err := t.send(ctx, addr, http.MethodPost, "push", pushOf(probeTopic, "0", fmt.Sprint(rand.Uint64())))
	var results [1]struct {
		position
		Status string
	}
	if err == nil {
		err = decode("push", status, text, &results)
	}
	if err == nil && results[0].Status != "queued" {
		err = fmt.Errorf("push: %s", text)
	}
	return results[0].position, err
}

// since returns the times of the writes that were acknowledged after t.
func (p *probe) since(t time.Time) []time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	first, _ := slices.BinarySearchFunc(p.acknowledged, t, time.Time.Compare)
	return slices.Clone(p.acknowledged[first:])
}

// longestPause returns the longest time without an acknowledged write since t.
func (p *probe) longestPause(t time.Time) (longest time.Duration) {
	for _, next := range append(p.since(t), time.Now()) {
		longest, t = max(longest, next.Sub(t)), next
	}
	return longest
}

// promotion says when a standby became the primary, and when a commit first succeeded on it. Commits
// wait until the other standby has followed.
type promotion struct{ promoted, committed time.Time }

// watchStandbys returns a function that waits for the promotion of one of the present standbys.
func (r *reference) watchStandbys(primary *cluster.Database) func() promotion {
	ctx, cancel := context.WithTimeout(r.ctx, 3*time.Minute)
	found := make(chan promotion, len(r.cluster.Databases))
	for _, d := range r.cluster.Databases {
		if d == primary {
			continue
		}
		conn, err := pgx.Connect(ctx, d.URL())
		r.must(err)
		r.clients.Go(func() {
			defer conn.Close(ctx)
			for random, standby := r.random(), true; wait(ctx, random, 20*time.Millisecond); {
				if conn.QueryRow(ctx, `SELECT pg_is_in_recovery()`).Scan(&standby) == nil && !standby {
					promoted := time.Now()
					_, err := conn.Exec(ctx, `SELECT pg_logical_emit_message(true, 'probe', '')`) // a write that needs no table
					r.report("the first commit on "+d.Name, err)
					found <- promotion{promoted, time.Now()}
					return
				}
			}
		})
	}
	return func() promotion {
		defer cancel()
		select {
		case p := <-found:
			return p
		case <-ctx.Done():
			r.Fatal("no standby was promoted")
			return promotion{}
		}
	}
}

// awaitWrites waits until each probe has written after t, and returns the delays.
func (r *reference) awaitWrites(probes []*probe, t time.Time) string {
	var delays []string
	for _, p := range probes {
		r.must(r.eventually(func() error {
			if len(p.since(t)) == 0 {
				return fmt.Errorf("%s writes have not resumed", p.name)
			}
			return nil
		}))
		delays = append(delays, fmt.Sprintf("%s %.1f s", p.name, p.since(t)[0].Sub(t).Seconds()))
	}
	return strings.Join(delays, ", ")
}
