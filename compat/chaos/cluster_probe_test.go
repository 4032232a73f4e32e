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
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/internal/cluster"
	"queenmq/compat/internal/harness"
)

const (
	probeTopic = "probe"
	probePause = 50 * time.Millisecond
)

// probe is a client that makes one write at a time, and records which succeeded and when.
type probe struct {
	name string

	mu           sync.Mutex
	acknowledged []time.Time
	values       []string // of the acknowledged writes
}

// startProbes starts an HTTP client that retries after probePause, and franz-go with its default backoff.
func (r *reference) startProbes() []*probe {
	r.createTopic(probeTopic, 1, nil, nil)
	producer, err := kgo.NewClient(r.site.kafkaOptions(kgo.SeedBrokers(r.bootstrap...), kgo.DefaultProduceTopic(probeTopic))...)
	r.must(err)
	r.Cleanup(producer.Close)
	start := func(name string, write func(value string) error) *probe {
		p := &probe{name: name}
		r.repeat(r.input, &r.writers, probePause, func(*rand.Rand) error {
			if value := fmt.Sprint(rand.Uint64()); write(value) == nil {
				p.mu.Lock()
				defer p.mu.Unlock()
				p.acknowledged, p.values = append(p.acknowledged, time.Now()), append(p.values, value)
			}
			return nil
		})
		return p
	}
	return []*probe{
		start("HTTP", r.pushOnce),
		start("Kafka", func(value string) error { return producer.ProduceSync(r.ctx, kgo.StringRecord(value)).FirstErr() }),
	}
}

func (r *reference) pushOnce(value string) error {
	status, text, err := r.site.send(r.ctx, r.cluster.HTTP, http.MethodPost, "push", pushOf(probeTopic, "0", value))
	if err != nil {
		return err
	}
	return decode("push", status, text, nil) // a push whose only item fails has an error status
}

// checkProbes ends the input, and requires each acknowledged write of the probes once.
func (r *reference) checkProbes(probes []*probe) {
	r.endInput()
	records, err := r.readTopics(probeTopic)
	r.must(err)
	stored := map[string]int{}
	for _, record := range records {
		stored[strings.Trim(string(record.Value), `"`)]++
	}
	var found []string
	for _, p := range probes {
		for i, value := range p.values {
			if n := stored[value]; n != 1 {
				found = append(found, fmt.Sprintf("the %s write acknowledged at %s is stored %d times", p.name, p.acknowledged[i].Format(time.StampMilli), n))
			}
		}
	}
	r.report("the probes' topic", violations(found))
}

// since returns the times of the writes that were acknowledged after t.
func (p *probe) since(t time.Time) []time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	first, _ := slices.BinarySearchFunc(p.acknowledged, t, time.Time.Compare)
	return slices.Clone(p.acknowledged[first:])
}

// longestPause returns the longest time without an acknowledged write since t, and when it began.
func (p *probe) longestPause(t time.Time) (longest time.Duration, began time.Time) {
	for _, next := range append(p.since(t), time.Now()) {
		if next.Sub(t) > longest {
			longest, began = next.Sub(t), t
		}
		t = next
	}
	return longest, began
}

// promotion says when a standby became the primary, and when a commit first succeeded on it. Commits
// wait until the other standby has followed.
type promotion struct {
	primary             *cluster.Database
	promoted, committed time.Time
}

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
					r.promoted.Store(d)
					_, err := conn.Exec(ctx, `SELECT pg_logical_emit_message(true, 'probe', '')`) // a write that needs no table
					r.report("the first commit on "+d.Name, err)
					found <- promotion{d, promoted, time.Now()}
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

// brokersReached returns an error unless the new primary has a heartbeat of every broker.
func (r *reference) brokersReached(p promotion) error {
	conn, err := pgx.Connect(r.ctx, p.primary.URL())
	if err != nil {
		return err
	}
	defer conn.Close(r.ctx)
	var moved int
	err = conn.QueryRow(r.ctx, `SELECT count(*) FROM queen.current_brokers WHERE heartbeat_at > $1`, p.promoted).Scan(&moved)
	if err == nil && moved < len(r.cluster.Brokers) {
		return fmt.Errorf("only %d brokers have moved to %s", moved, p.primary.Name)
	}
	return err
}

// awaitWrites waits until each probe has written after t.
func (r *reference) awaitWrites(probes []*probe, t time.Time) {
	for _, p := range probes {
		r.must(r.eventually(func() error {
			if len(p.since(t)) == 0 {
				return fmt.Errorf("%s writes have not resumed", p.name)
			}
			return nil
		}))
	}
}

// timings collects durations by measure and by client, both in the order of their first use.
type timings struct {
	measures, clients []string
	values            map[[2]string][]time.Duration
}

func (ts *timings) add(measure, client string, d time.Duration) {
	if ts.values == nil {
		ts.values = map[[2]string][]time.Duration{}
	}
	if !slices.Contains(ts.measures, measure) {
		ts.measures = append(ts.measures, measure)
	}
	if !slices.Contains(ts.clients, client) {
		ts.clients = append(ts.clients, client)
	}
	ts.values[[2]string{measure, client}] = append(ts.values[[2]string{measure, client}], d)
}

// log prints each measure with its median and range.
func (ts *timings) log(t *testing.T) {
	t.Helper()
	for _, measure := range ts.measures {
		var results []string
		for _, client := range ts.clients {
			v := slices.Sorted(slices.Values(ts.values[[2]string{measure, client}]))
			if len(v) == 0 {
				continue
			}
			result := fmt.Sprintf("%s %.1f s", client, v[len(v)/2].Seconds())
			if len(v) > 1 {
				result += fmt.Sprintf(" (%.1f–%.1f)", v[0].Seconds(), v[len(v)-1].Seconds())
			}
			results = append(results, result)
		}
		harness.Figure(t, measure, "%s", strings.Join(results, ", "))
	}
}
