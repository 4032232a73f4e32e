//go:build long

package chaos

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const limitShareGroup = "limited-share"

// deliveryLimit checks that only deliveries that a broker actually sent count towards the limit.
// Its consumers bypass the proxies and never time out, so they see every such delivery.
//
// Whether a broker sent a delivery is unknowable in two cases: the broker was killed, or it cannot
// reach PostgreSQL yet. The second case excuses one missing attempt, but never the last one.
type deliveryLimit struct {
	*scenario
	topic string
	limit int

	mu       sync.Mutex
	pushed   map[int64]time.Time // by offset: when the push began
	received map[job]int
	// attempts counts each group's deliveries, up to the limit for each message. It measures progress, which
	// the highest offset does not: after a batch's lease expires, its messages are delivered one by one.
	attempts map[string]int
	stalls   map[string][]*stall    // by group
	failures map[consumerAt][]stall // the requests that failed
}

type consumerAt struct {
	node  *Node
	group string
}

// stall is the period from a request that failed or took longer than a lease until the next prompt
// response.
type stall struct{ from, to time.Time }

func startDeliveryLimit(s *scenario, limit int) workload {
	d := &deliveryLimit{
		scenario: s, topic: fmt.Sprint("limit-", limit), limit: limit,
		pushed: map[int64]time.Time{}, received: map[job]int{}, attempts: map[string]int{"ordered": 0, "unordered": 0}, stalls: map[string][]*stall{},
		failures: map[consumerAt][]stall{},
	}
	s.createTopic(d.topic, 1, fields{"queen.dedup.window.seconds": "86400"}, fields{"maxDeliveries": d.limit})
	// A last attempt delivers a single message, so with a limit of 1 the consumers must poll
	// faster. Share groups do not allow a limit of 1.
	pushPause, pause := 300*time.Millisecond, 100*time.Millisecond
	if limit > 1 {
		pushPause, pause = 150*time.Millisecond, 700*time.Millisecond // keeps a backlog during every fault
		s.configureShareGroup(limitShareGroup, limit, time.Second)
		d.attempts[limitShareGroup] = 0
	}
	s.write(pushPause, func(*rand.Rand) error {
		began := time.Now()
		at, err := s.push(d.topic, "0", fmt.Sprintf("%0200d", len(d.pushed))) // large enough for an object
		d.mu.Lock()
		defer d.mu.Unlock()
		d.pushed[at.Offset] = began
		return err
	})
	for _, n := range s.site.Nodes {
		for group, query := range httpGroups {
			observe := d.stallObserver(n, group)
			d.consumeSlowly(pause, func() error { return d.work(n, group, query, observe) })
		}
		if limit == 1 {
			continue
		}
		member := s.newShareConsumer(limitShareGroup, "at-"+n.Name, d.topic, 1, kgo.RequestTimeoutOverhead(15*time.Minute),
			kgo.Dialer(func(ctx context.Context, _, _ string) (net.Conn, error) {
				return n.login.Dial(ctx, behind(n.Kafka))
			}))
		observe := d.stallObserver(n, limitShareGroup)
		d.consumeSlowly(pause/2, func() error {
			defer func(began time.Time) { observe(began, member.failed) }(time.Now())
			for _, j := range member.acceptAndFetch(s.ctx) {
				d.receive(j)
			}
			return nil
		})
	}
	faults := []Fault{s.loseResult("claim_", false)}
	if limit == 1 {
		faults = []Fault{s.loseResult("_confirm_", false), s.loseResult("_confirm_", true)}
	}
	return workload{check: d.check, faults: faults, progress: func() int {
		d.mu.Lock()
		defer d.mu.Unlock()
		return slices.Min(slices.Collect(maps.Values(d.attempts)))
	}}
}

// consumeSlowly pauses between steps until the input ends, and then drains the backlog.
func (d *deliveryLimit) consumeSlowly(pause time.Duration, step func() error) {
	const shortest = 25 * time.Millisecond
	d.consume(shortest, func(r *rand.Rand) error {
		wait(d.input, r, pause-shortest)
		return step()
	})
}

// loseResult drops the result of a call, and cuts its broker off from PostgreSQL for longer than
// a lease. With stop, the broker gets SIGTERM meanwhile.
func (s *scenario) loseResult(call string, stop bool) Fault {
	name := "lose the result of " + call + " and the connection"
	if stop {
		name += " during a shutdown"
	}
	return Fault{name, func(ctx context.Context, r *rand.Rand) error {
		var stopped error
		drop := func(p *Proxy, _ string) *Held { return p.DropReplyOfNext(call) }
		err := s.site.trapCalls(ctx, r, 2*s.longest, drop, func(trap context.Context, h *Held) {
			if h.Caught(trap) != nil {
				return
			}
			p := s.site.proxied(r).Database
			p.Refuse()
			var stopping sync.WaitGroup
			if stop {
				stopping.Go(func() { stopped = errors.Join(stopped, s.site.terminate(ctx, s.random())) })
			}
			select {
			case <-time.After(2 * time.Second):
			case <-ctx.Done():
			}
			p.Admit()
			stopping.Wait()
		})
		return errors.Join(err, stopped)
	}}
}

// behind returns the address that a proxy forwards to.
func behind(p *Proxy) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.target
}

func (d *deliveryLimit) receive(j job) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.received[j]++
	if d.received[j] <= d.limit {
		d.attempts[j.Group]++
	}
}

// stallObserver returns a function that one consumer calls after each request.
func (d *deliveryLimit) stallObserver(n *Node, group string) func(began time.Time, failed bool) {
	var current *stall
	return func(began time.Time, failed bool) {
		d.mu.Lock()
		defer d.mu.Unlock()
		if failed {
			d.failures[consumerAt{n, group}] = append(d.failures[consumerAt{n, group}], stall{began, time.Now()})
		}
		stalled := failed || time.Since(began) > time.Second
		if stalled && current == nil {
			current = &stall{from: began}
			d.stalls[group] = append(d.stalls[group], current)
		}
		if current != nil {
			current.to = time.Now()
		}
		if !stalled {
			current = nil
		}
	}
}

func (d *deliveryLimit) work(n *Node, group, query string, observe func(time.Time, bool)) error {
	began := time.Now()
	status, text, err := n.send(d.ctx, behind(n.HTTP), http.MethodPost, popPath(d.topic, group, query)+d.leaseParameter(time.Second), nil)
	failed := err != nil || isRetriable(status)
	observe(began, failed)
	if failed {
		return nil
	}
	var popped struct{ Messages []received }
	err = decode("pop", status, text, &popped)
	for _, m := range popped.Messages {
		d.receive(job{group, 0, m.Offset})
	}
	return errors.Join(err, d.ack("completed", popped.Messages))
}

func (d *deliveryLimit) check() (summary string, _ error) {
	var unsent []string
	err := d.eventually(func() error {
		letters, err := deadLetters[received](d.scenario, d.topic)
		d.mu.Lock()
		defer d.mu.Unlock()
		summary, unsent = fmt.Sprintf("%d messages, %d dead letters", len(d.pushed), len(letters)), nil
		dead := map[job]bool{}
		for _, m := range letters {
			j := job{m.ConsumerGroup, 0, m.Offset}
			dead[j] = true
			if d.received[j]+d.unknowable(j, m.FailedAt) < d.limit {
				unsent = append(unsent, fmt.Sprintf("%+v was dead-lettered at %s after %d deliveries", j, m.FailedAt.Format(time.StampMilli), d.received[j]))
			}
		}
		var skipped []string
		for offset := range d.pushed {
			for group := range d.attempts {
				if j := (job{group, 0, offset}); d.received[j] == 0 && !dead[j] {
					skipped = append(skipped, fmt.Sprintf("%+v was skipped", j))
				}
			}
		}
		return errors.Join(err, violations(skipped))
	})
	return summary, errors.Join(err, violations(unsent))
}

// unknowable returns how many attempts may have been in doubt when a message was dead-lettered.
func (d *deliveryLimit) unknowable(j job, dead time.Time) (attempts int) {
	if d.limit > 1 && slices.ContainsFunc(d.stalls[j.Group], func(s *stall) bool { return s.from.Before(dead) && s.to.After(dead) }) {
		attempts++
	}
	for _, n := range d.site.Nodes {
		for _, at := range n.killed {
			// A broker that is cut off from PostgreSQL delays its response, so a kill after the
			// dead letter can still lose a delivery.
			held := slices.ContainsFunc(d.failures[consumerAt{n, j.Group}], func(s stall) bool { return s.from.Before(dead) && s.to.After(at) })
			if at.After(d.pushed[j.Offset]) && (at.Before(dead) || held) {
				attempts++
			}
		}
	}
	return attempts
}
