//go:build long

package health

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

// The times within which the simulation expects a broker's state to follow the facts.
const (
	// shedWithin applies if the failing broker hears the one that commits.
	shedWithin = 3 * ReconnectGrace
	// shedUnheardWithin applies if it does not, and so cannot tell that one from a dead broker.
	shedUnheardWithin = unconfirmedOutageMax + ReconnectGrace + time.Second
	serveWithin       = 3 * ReconnectGrace
)

// node is a broker with the heartbeats of package cluster and the membership of PostgreSQL. Its first fields are its faults.
type node struct {
	noDatabase, frozen bool
	commitTime         time.Duration
	unheard            map[int]bool // the brokers whose reports do not reach it

	Facts
	machine Machine
	status  Status
	members []int     // as last read
	stored  time.Time // its heartbeat in PostgreSQL
	began   time.Time // of its heartbeat in flight, or zero
	next    time.Time // of its next heartbeat
	since   map[condition]time.Time
	wasShed bool
}

// condition names something that a node must not keep up, in comparison with another node.
type condition struct {
	name  string
	other int
}

type simulation struct {
	*rand.Rand
	now   time.Time
	nodes []*node
	log   []string
}

func newSimulation(seed uint64, size int) *simulation {
	s := &simulation{Rand: rand.New(rand.NewPCG(seed, 0)), now: time.Unix(0, 0)}
	for range size {
		s.nodes = append(s.nodes, &node{
			Facts: Facts{Renewed: s.now}, status: Status{Report: Report{State: Serving}}, stored: s.now,
			next: s.now.Add(time.Duration(s.IntN(4)) * tick), unheard: map[int]bool{}, since: map[condition]time.Time{},
		})
	}
	for range 8 {
		s.tick()
	}
	return s
}

func (s *simulation) note(format string, args ...any) {
	s.log = append(s.log, fmt.Sprintf("%.2f ", float64(s.now.UnixMilli())/1000)+fmt.Sprintf(format, args...))
}

func (s *simulation) tick() {
	s.now = s.now.Add(tick)
	for i, n := range s.nodes {
		if n.frozen {
			continue
		}
		s.step(i)
		switch {
		case n.began.IsZero() && s.now.Before(n.next):
		case n.noDatabase || n.status.StayOut:
			n.Failed, n.began, n.next = true, time.Time{}, s.now.Add(time.Second)
		case n.began.IsZero():
			n.began, n.next = s.now, s.now.Add(time.Second)
		case s.now.Sub(n.began) > n.commitTime:
			n.stored, n.Renewed, n.CommitTime, n.Failed, n.began = s.now, s.now, s.now.Sub(n.began), false, time.Time{}
			n.members = nil
			for j, other := range s.nodes {
				if j != i && s.now.Sub(other.stored) < DroppedAfter {
					n.members = append(n.members, j)
				}
			}
		}
		s.step(i)
	}
}

func (s *simulation) step(i int) {
	n := s.nodes[i]
	n.Peers = map[int32]Peer{}
	for j, other := range s.nodes {
		p := Peer{Reached: true, Dropped: !slices.Contains(n.members, j)}
		if !other.frozen && !n.unheard[j] {
			p.Report = other.status.Report
		}
		if j != i {
			n.Peers[int32(j)] = p
		}
	}
	was := n.status.State
	n.status = n.machine.Step(s.now, &n.Facts)
	if n.status.State != was {
		s.note("broker %d is %s", i, n.status.State)
	}
	n.wasShed = n.wasShed || n.status.State == CutOff
}

// change starts or ends a fault.
func (s *simulation) change() {
	i, j := s.IntN(len(s.nodes)), s.IntN(len(s.nodes))
	n := s.nodes[i]
	switch s.IntN(8) {
	case 0, 1, 2:
		n.noDatabase = !n.noDatabase
	case 3:
		n.frozen = !n.frozen
	case 4:
		n.unheard[j] = !n.unheard[j]
		s.nodes[j].unheard[i] = n.unheard[j]
	case 5:
		n.commitTime = time.Duration(s.IntN(4*7)) * tick
	case 6:
		for _, all := range s.nodes {
			all.noDatabase = !n.noDatabase || all == n
		}
	default:
		n.noDatabase, n.frozen, n.commitTime = false, false, 0
	}
	for i, n := range s.nodes {
		s.note("  broker %d: no database %t, frozen %t, commits take %v, unheard %v", i, n.noDatabase, n.frozen, n.commitTime, n.unheard)
	}
}

// lasts reports whether a condition has held for limit.
func (s *simulation) lasts(n *node, name condition, holds bool, limit time.Duration) bool {
	if !holds || n.since[name].IsZero() {
		n.since[name] = s.now
	}
	return s.now.Sub(n.since[name]) > limit
}

// violation returns what is wrong with the state of broker i, or "".
func (s *simulation) violation(i int) string {
	n := s.nodes[i]
	holdsClients := !n.frozen && n.status.State != CutOff
	best := !n.frozen && !n.noDatabase
	for j, other := range s.nodes {
		commits := j != i && !other.frozen && !other.noDatabase
		stuck := commits && n.noDatabase && holdsClients
		// A broker cannot know anything of a dropped broker that it does not hear.
		if s.lasts(n, condition{"heard", j}, stuck && !n.unheard[j], shedWithin) ||
			s.lasts(n, condition{"unheard", j}, stuck && n.unheard[j] && slices.Contains(n.members, j), shedUnheardWithin) {
			return fmt.Sprintf("broker %d keeps its clients, although only broker %d can commit", i, j)
		}
	}
	if s.lasts(n, condition{"fit", i}, best && n.commitTime < time.Second && n.status.State != Serving, serveWithin) {
		return fmt.Sprintf("broker %d can commit, but does not serve", i)
	}
	return ""
}

func TestNoClientStaysAtABrokerThatCannotCommitWhileAnotherCan(t *testing.T) {
	t.Parallel()
	for seed := range uint64(60) {
		s := newSimulation(seed, 2+int(seed%2))
		for range 20 {
			s.change()
			for range 1 + s.IntN([]int{8, 40, 400}[s.IntN(3)]) {
				s.tick()
				for i := range s.nodes {
					if wrong := s.violation(i); wrong != "" {
						t.Fatalf("seed %d: %s\n%s", seed, wrong, strings.Join(s.log[max(0, len(s.log)-30):], "\n"))
					}
				}
			}
		}
	}
}

func TestSlowCommitsThatAllBrokersShareCutOffNone(t *testing.T) {
	t.Parallel()
	for seed := range uint64(40) {
		s := newSimulation(seed, 2+int(seed%2))
		commitTime := time.Duration(s.IntN(4*14)) * tick
		for _, n := range s.nodes {
			n.commitTime = commitTime
		}
		for range 4 * 120 {
			s.tick()
		}
		if slices.ContainsFunc(s.nodes, func(n *node) bool { return n.wasShed }) {
			t.Fatalf("seed %d: commits take %v\n%s", seed, commitTime, strings.Join(s.log, "\n"))
		}
	}
}
