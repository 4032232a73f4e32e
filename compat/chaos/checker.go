package chaos

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"
)

// Violation describes one broken guarantee.
type Violation string

// Check compares the clients' history with the final logs, which hold each partition from offset 0.
// An empty result means that:
//
//   - no acknowledged message is lost, and no message is stored twice;
//   - no offset is missing or has two values;
//   - messages are in order;
//   - all responses about an id agree;
//   - no log end offset decreased, except where [History.AllowLag] permits it.
func Check(h *History, logs map[string][]Entry) []Violation {
	c := &checker{logs: logs}
	c.dense()
	ms := c.messages(h.Writes)
	c.writes(ms)
	c.names(ms)
	c.order(ms)
	c.register(ms)
	c.ends(h)
	c.reads(h.Reads)
	return c.found
}

type checker struct {
	logs  map[string][]Entry
	found []Violation
}

func (c *checker) violation(format string, args ...any) {
	c.found = append(c.found, Violation(fmt.Sprintf(format, args...)))
}

// dense checks that offsets count up from 0 without gaps or repeats.
func (c *checker) dense() {
	for _, p := range slices.Sorted(maps.Keys(c.logs)) {
		for i, e := range c.logs[p] {
			if e.Offset != int64(i) {
				c.violation("gap: partition %s has offset %d where %d is expected", p, e.Offset, i)
				break
			}
		}
	}
}

// message holds all write attempts and stored copies of one id in one partition.
type message struct {
	partition, id string
	attempts      []Write // in history order
	at            []int64 // its offsets in the final log
	// The message entered the log between begun, the start of its first attempt, and done, the
	// first response that gave its offset.
	begun, done time.Duration
}

func (m *message) String() string { return m.partition + " " + m.id }

// never is later than any time in a history.
const never = time.Duration(1<<63 - 1)

// messages groups the write attempts and the log entries by partition and id.
func (c *checker) messages(all []Write) []*message {
	byKey := make(map[[2]string]*message)
	var ms []*message
	get := func(partition, id string) *message {
		key := [2]string{partition, id}
		m := byKey[key]
		if m == nil {
			m = &message{partition: partition, id: id, begun: never, done: never}
			byKey[key] = m
			ms = append(ms, m)
		}
		return m
	}
	for _, w := range all {
		m := get(w.Partition, w.ID)
		m.attempts = append(m.attempts, w)
		m.begun = min(m.begun, w.Start)
		if w.Outcome == Stored || w.Outcome == Duplicate {
			m.done = min(m.done, w.End)
		}
	}
	for p, es := range c.logs {
		for _, e := range es {
			m := get(p, e.ID)
			m.at = append(m.at, e.Offset)
		}
	}
	slices.SortFunc(ms, func(a, b *message) int {
		return cmp.Or(cmp.Compare(a.partition, b.partition), cmp.Compare(a.id, b.id))
	})
	return ms
}

// writes checks that every id is stored at most once, at the offset that its responses gave.
func (c *checker) writes(ms []*message) {
	for _, m := range ms {
		if len(m.at) > 1 {
			c.violation("twice: %s is stored at %v", m, m.at)
		}
		if m.attempts == nil {
			c.violation("phantom: %s at %v was never written", m, m.at)
			continue
		}
		c.oneMessage(m)
	}
}

func (c *checker) oneMessage(m *message) {
	stored, unknown, told := 0, false, false
	for i, w := range m.attempts {
		switch w.Outcome {
		case Stored, Duplicate:
			told = true
			if w.Outcome == Stored {
				stored++
				if i > 0 && m.attempts[i-1].Outcome == Duplicate && m.attempts[i-1].Client == w.Client && m.attempts[i-1].Start == w.Start {
					c.violation("last wins: %s is a duplicate of a later message in its request", m)
				}
			}
			if len(m.at) == 0 {
				c.violation("lost: %s was %s at %d", m, w.Outcome, w.Offset)
				return
			}
			if !slices.Contains(m.at, w.Offset) {
				c.violation("elsewhere: %s was %s at %d, it is at %v", m, w.Outcome, w.Offset, m.at)
			}
		case Unknown:
			unknown = true
		case Failed:
		}
	}
	if stored > 1 {
		c.violation("stored twice: %d attempts of %s were reported as stored", stored, m)
	}
	if !told && !unknown && len(m.at) > 0 {
		c.violation("undead: every attempt of %s failed, it is at %v", m, m.at)
	}
	if told && stored == 0 && !unknown {
		c.violation("no original: %s is only ever a duplicate", m)
	}
}

// names checks that all responses about a message give the same message id, and that no two
// messages share a message id.
func (c *checker) names(ms []*message) {
	owner := make(map[string]*message)
	for _, m := range ms {
		for _, w := range m.attempts {
			if w.Message == "" || w.Outcome != Stored && w.Outcome != Duplicate {
				continue
			}
			if o := owner[w.Message]; o != nil && o != m {
				c.violation("one name: %s and %s are both message %s", o, m, w.Message)
				break
			}
			owner[w.Message] = m
			if first := slices.IndexFunc(m.attempts, func(w Write) bool { return w.Message != "" }); m.attempts[first].Message != w.Message {
				c.violation("two names: %s is message %s and message %s", m, m.attempts[first].Message, w.Message)
				break
			}
		}
	}
}

// order checks two rules. If message A was acknowledged before the first attempt of B began, A
// precedes B in the log, even if that attempt was delayed or its response lost. A producer's
// messages are in the order in which it sent them.
func (c *checker) order(ms []*message) {
	byPartition := make(map[string][]*message)
	for _, m := range ms {
		if len(m.at) > 0 && m.attempts != nil {
			byPartition[m.partition] = append(byPartition[m.partition], m)
		}
	}
	for _, p := range slices.Sorted(maps.Keys(byPartition)) {
		dones := byPartition[p]
		starts := slices.Clone(dones)
		slices.SortFunc(starts, func(a, b *message) int { return cmp.Compare(a.begun, b.begun) })
		slices.SortFunc(dones, func(a, b *message) int { return cmp.Compare(a.done, b.done) })
		// Visit the messages by start time. before is the message with the highest offset that had
		// been acknowledged by then.
		var before *message
		next := 0
		for _, m := range starts {
			for ; next < len(dones) && dones[next].done < m.begun; next++ {
				if before == nil || dones[next].at[0] > before.at[0] {
					before = dones[next]
				}
			}
			if before != nil && m.at[0] < before.at[0] {
				c.violation("reorder: %s at %d was begun at %s, after %s at %d was known at %s",
					m, m.at[0], m.begun, before.id, before.at[0], before.done)
			}
		}
	}
	for _, p := range slices.Sorted(maps.Keys(c.logs)) {
		last := make(map[string]Entry)
		for _, e := range c.logs[p] {
			if e.Seq < 0 {
				continue
			}
			if l, ok := last[e.Client]; ok && e.Seq <= l.Seq {
				c.violation("reorder: partition %s has message %d of %s at %d behind message %d at %d",
					p, e.Seq, e.Client, e.Offset, l.Seq, l.Offset)
			}
			last[e.Client] = e
		}
	}
}

// ends checks that a log end offset never decreases, and that it covers every write acknowledged
// before the lookup began.
func (c *checker) ends(h *History) {
	byPartition := make(map[string][]End)
	for _, e := range h.Ends {
		byPartition[e.Partition] = append(byPartition[e.Partition], e)
	}
	for _, p := range slices.Sorted(maps.Keys(byPartition)) {
		// A floor is a lower bound for lookups that start after since. Each acknowledged write and
		// each observed end offset sets one.
		type floor struct {
			since  time.Duration
			offset int64
			why    string
		}
		var floors []floor
		for _, w := range h.Writes {
			if w.Partition == p && (w.Outcome == Stored || w.Outcome == Duplicate) {
				floors = append(floors, floor{w.End, w.Offset + 1, w.ID + " was acknowledged"})
			}
		}
		for _, e := range byPartition[p] {
			floors = append(floors, floor{e.End, e.Offset, e.Client + " saw the end"})
		}
		slices.SortFunc(floors, func(a, b floor) int { return cmp.Compare(a.since, b.since) })
		looks := byPartition[p]
		slices.SortFunc(looks, func(a, b End) int { return cmp.Compare(a.Start, b.Start) })
		var must floor
		next := 0
		for _, e := range looks {
			for ; next < len(floors) && floors[next].since < e.Start; next++ {
				if floors[next].offset > must.offset {
					must = floors[next]
				}
			}
			if e.Offset < must.offset && !h.mayLag(e) {
				c.violation("end went back: %s saw %s end at %d at %s, but %s at %d by %s",
					e.Client, p, e.Offset, e.Start, must.why, must.offset, must.since)
			}
		}
		if n := int64(len(c.logs[p])); len(looks) > 0 && slices.MaxFunc(looks, func(a, b End) int { return cmp.Compare(a.Offset, b.Offset) }).Offset > n {
			c.violation("end beyond the log: partition %s has %d messages, but more were acknowledged or reported", p, n)
		}
	}
}

// reads checks that each reader received a contiguous range of the final log. No message was
// skipped, and no message that it received has since vanished or changed.
func (c *checker) reads(reads map[string]map[string][]Entry) {
	for _, reader := range slices.Sorted(maps.Keys(reads)) {
		for _, p := range slices.Sorted(maps.Keys(reads[reader])) {
			log := c.logs[p]
			due := int64(-1)
			for _, e := range reads[reader][p] {
				if due >= 0 && e.Offset != due {
					c.violation("skipped: reader %s was given %s/%d where %d was expected", reader, p, e.Offset, due)
					break
				}
				if e.Offset >= int64(len(log)) || log[e.Offset] != e {
					c.violation("changed: reader %s was given %s at %s/%d, which is missing from the final log", reader, e.ID, p, e.Offset)
					break
				}
				due = e.Offset + 1
			}
		}
	}
}
