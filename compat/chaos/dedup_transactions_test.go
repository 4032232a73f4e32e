//go:build long

package chaos

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"
)

const (
	contestPartitions = 2
	contestTimeout    = time.Minute // of a transaction, at the client and at the broker
)

// ending is how a producer ends a transaction whose records were all accepted.
type ending int

const (
	byCommit ending = iota
	byAbort
	byFencing
)

// endings repeat in this order. The second producer is one ahead, so that two rounds have all three kinds.
var endings = []ending{byAbort, byCommit, byFencing, byCommit, byCommit}

// contest has two transactional producers and a plain writer compete for ids, in a topic of each scope.
// Few ids are used in two rounds, so that a later write seldom hides a lost one.
type contest struct {
	*scenario
	topics    [2]*idTopic // with partition scope, and with queue scope
	producers [2]*contestant
	rounds    int

	mu   sync.Mutex
	seen [2][]*kgo.Record // by a read_committed consumer of each topic; guarded by mu
}

type contestant struct {
	*contest
	name      string // the transactional id
	opts      []kgo.Opt
	rand      *rand.Rand
	client    *kgo.Client
	first     int          // its first index into endings
	finished  atomic.Int64 // transactions that ended as planned
	ended     map[ending]int
	deadlocks int
}

func startContest(s *scenario) workload {
	c := &contest{scenario: s}
	for i, scope := range []string{"partition", "queue"} {
		c.topics[i] = s.createIDTopic("transaction-ids-"+scope, contestPartitions, fields{"queen.dedup.scope": scope})
		c.topics[i].follow(func(r *kgo.Record) error {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.seen[i] = append(c.seen[i], r)
			return nil
		})
	}
	for i, versions := range []*kversion.Versions{kversion.V3_7_0(), kversion.Stable()} {
		p := &contestant{contest: c, name: fmt.Sprint("contestant-v", i+1), rand: s.random(), first: i, ended: map[ending]int{}}
		p.opts = slices.Concat(s.site.kafkaOptions(kgo.SeedBrokers(s.bootstrap...), kgo.MaxVersions(versions), kgo.MetadataMaxAge(2*time.Second),
			kgo.TransactionalID(p.name), kgo.TransactionTimeout(contestTimeout)), quickRetries(s.ctx))
		s.must(p.restart())
		s.Cleanup(func() { p.client.Close() })
		c.producers[i] = p
	}
	s.write(500*time.Millisecond, c.round)
	return workload{check: c.check, progress: func() int {
		plain := func(path string) int { return c.topics[0].leastAcks(path) + c.topics[1].leastAcks(path) }
		// A round takes some 15 requests in sequence, so it counts twice.
		return 2 * min(int(c.producers[0].finished.Load()), int(c.producers[1].finished.Load()), plain("HTTP"), plain("Kafka"))
	}}
}

// newWrites returns a write of id number n for each topic.
func (c *contest) newWrites(r *rand.Rand, n int) [2]idWrite {
	id := fmt.Sprint("id-", n)
	return [2]idWrite{c.topics[0].newWrite(id, int32(n%contestPartitions)), c.topics[1].newWrite(id, r.Int32N(contestPartitions))}
}

// round lets each producer take one id and then ask for the other's, which is a deadlock. The second request also
// repeats the first id, and has an id of the previous round and one that no other writer uses.
func (c *contest) round(r *rand.Rand) error {
	c.rounds++
	first := 4 * c.rounds
	var holding, wg sync.WaitGroup
	var errs [2]error
	holding.Add(len(c.producers))
	for i, p := range c.producers {
		requests := [][]int{{first + i}, {first + 1 - i, first + i, first - 1 - r.IntN(4), first + 2 + i}}
		wg.Go(func() { errs[i] = p.compete(requests, sync.OnceFunc(func() { holding.Done(); holding.Wait() })) })
	}
	holding.Wait()
	var plain sync.WaitGroup
	for i, w := range c.newWrites(r, first+r.IntN(2)) {
		t, write, n := c.topics[i], c.topics[i].overEither(c.rounds+i), c.anyNode(r)
		plain.Go(func() {
			attempt := []idWrite{w}
			write(n, attempt...)
			// On a slow machine, the transactions hold the id for longer than a write waits.
			if !attempt[0].acknowledged() {
				wg.Wait()
				write(n, t.newWrite(w.id, w.partition))
			}
		})
	}
	wg.Wait()
	plain.Wait()
	return errors.Join(errs[:]...)
}

// compete runs a transaction, and repeats it if it lost a deadlock. It calls meet after the first request.
func (p *contestant) compete(requests [][]int, meet func()) error {
	defer meet()
	for range 3 {
		ctx, cancel := context.WithTimeout(p.ctx, contestTimeout)
		err := p.transact(ctx, requests, meet)
		lost := errors.Is(err, kerr.TransactionAbortable) || errors.Is(err, kerr.InvalidRecord)
		if lost {
			p.deadlocks++
			err = p.client.EndTransaction(ctx, kgo.TryAbort)
		}
		cancel()
		if err != nil {
			p.client.Close()
			return p.restart()
		}
		if !lost {
			break
		}
	}
	return nil
}

// restart replaces the client. The new producer fences the old one, which aborts its transaction.
func (p *contestant) restart() error {
	for {
		client, err := kgo.NewClient(p.opts...)
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(p.ctx, requestTimeout)
		_, _, err = client.ProducerID(ctx)
		cancel()
		if err == nil {
			p.client = client
			return nil
		}
		client.Close()
		if !wait(p.ctx, p.rand, 100*time.Millisecond) {
			return err
		}
	}
}

func (p *contestant) transact(ctx context.Context, requests [][]int, meet func()) error {
	var writes [2][]idWrite
	outcome := Failed
	defer func() {
		for i, t := range p.topics {
			for j := range writes[i] {
				writes[i][j].outcome = outcome
			}
			t.add(p.name, writes[i]...)
		}
	}()
	if err := p.client.BeginTransaction(); err != nil {
		return err
	}
	for _, ids := range requests {
		var records []*kgo.Record
		for _, n := range ids {
			for i, w := range p.newWrites(p.rand, n) {
				writes[i], records = append(writes[i], w), append(records, p.topics[i].record(w))
			}
		}
		if err := produceUntilKilled(ctx, p.client, records...); err != nil {
			return err
		}
		meet()
	}
	wait(ctx, p.rand, 100*time.Millisecond) // the other writers meet the open transaction
	how := endings[(p.first+int(p.finished.Load()))%len(endings)]
	outcome, err := p.end(ctx, how)
	if err == nil {
		p.finished.Add(1)
		p.ended[how]++
	}
	return err
}

func (p *contestant) end(ctx context.Context, how ending) (Outcome, error) {
	client := p.client
	if how == byAbort {
		return Failed, client.EndTransaction(ctx, kgo.TryAbort)
	}
	if how == byFencing {
		if err := p.restart(); err != nil {
			return Failed, err
		}
		defer client.Close()
	}
	// A fenced producer tries to commit too.
	switch err := client.EndTransaction(ctx, kgo.TryCommit); {
	case err == nil:
		return accepted, nil
	case how == byFencing:
		return Failed, nil
	default:
		return Unknown, err
	}
}

func (c *contest) check() (string, error) {
	var found []string
	var dropped [2]int
	for i, t := range c.topics {
		c.mu.Lock()
		seen := c.seen[i]
		c.mu.Unlock()
		copies, err := t.copies()
		if err != nil {
			return "", err
		}
		var wrong []string
		dropped[i], wrong = checkStoredOnce(t.writes, copies)
		for _, r := range seen {
			if !slices.ContainsFunc(copies[idOf(r)], func(final *kgo.Record) bool { return placeOf(final) == placeOf(r) }) {
				wrong = append(wrong, fmt.Sprintf("a consumer read %s at %v, which never committed", idOf(r), placeOf(r)))
			}
		}
		for _, text := range wrong {
			found = append(found, t.name+": "+text)
		}
	}
	a, b := c.producers[0], c.producers[1]
	counts := []int{a.ended[byCommit] + b.ended[byCommit], a.ended[byAbort] + b.ended[byAbort], a.ended[byFencing] + b.ended[byFencing], a.deadlocks + b.deadlocks}
	summary := fmt.Sprintf("%d committed, %d aborted, %d fenced, %d deadlocks; %d duplicates in partition scope and %d in queue scope",
		counts[0], counts[1], counts[2], counts[3], dropped[0], dropped[1])
	return summary, errors.Join(violations(found), showsLittle(summary, append(counts, dropped[:]...)...))
}
