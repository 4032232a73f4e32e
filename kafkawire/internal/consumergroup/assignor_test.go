package consumergroup

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/google/uuid"
	"pgregory.net/rapid"
)

// plan is the input of an assignor.
type plan struct {
	members []assignee
	topics  map[uuid.UUID]int32
}

func topicNumber(n int) uuid.UUID { return uuid.UUID{13: 7, 14: byte(n >> 8), 15: byte(n)} }

// drawPlan generates members with equal or differing subscriptions and arbitrary current
// assignments.
func drawPlan(t *rapid.T, same bool) plan {
	p := plan{topics: map[uuid.UUID]int32{}}
	var all []uuid.UUID
	for i := range rapid.IntRange(0, 5).Draw(t, "topics") {
		all = append(all, topicNumber(i))
		p.topics[topicNumber(i)] = rapid.Int32Range(1, 12).Draw(t, "partitions")
	}
	free := []TopicPartition{{topicNumber(9), 0}} // of a topic that is gone
	for topic, n := range p.topics {
		free = append(free, partitionsOf(topic, n+2)...) // some are gone
	}
	slices.SortFunc(free, TopicPartition.compare)
	free = rapid.Permutation(free).Draw(t, "held")
	subscribed := map[uuid.UUID]bool{}
	for i := range rapid.IntRange(1, 7).Draw(t, "members") {
		m := assignee{id: fmt.Sprint("m", i), topics: all}
		if !same {
			m.topics = slices.DeleteFunc(slices.Clone(all), func(uuid.UUID) bool { return rapid.Bool().Draw(t, "unsubscribed") })
		}
		for _, id := range m.topics {
			subscribed[id] = true
		}
		n := rapid.IntRange(0, len(free)).Draw(t, "holds")
		m.current, free = NewPartitionSet(slices.Clone(free[:n])), free[n:]
		p.members = append(p.members, m)
	}
	for id := range p.topics {
		if !subscribed[id] {
			delete(p.topics, id)
		}
	}
	return p
}

// check verifies the guarantees that all assignors share.
func (p plan) check(t *rapid.T, out []PartitionSet) {
	if len(out) != len(p.members) {
		t.Fatalf("%d sets for %d members", len(out), len(p.members))
	}
	owner := map[TopicPartition]string{}
	for i, s := range out {
		if !slices.IsSortedFunc(s, TopicPartition.compare) {
			t.Fatalf("%v is not ordered", s)
		}
		for _, q := range s {
			if was := owner[q]; was != "" {
				t.Fatalf("%v goes to %s and %s", q, was, p.members[i].id)
			}
			if !slices.Contains(p.members[i].topics, q.Topic) {
				t.Fatalf("%v goes to %s, which does not subscribe", q, p.members[i].id)
			}
			owner[q] = p.members[i].id
		}
	}
	for topic, n := range p.topics {
		for _, q := range partitionsOf(topic, n) {
			if owner[q] == "" {
				t.Fatalf("nobody gets %v", q)
			}
			delete(owner, q)
		}
	}
	if len(owner) > 0 {
		t.Fatalf("given away, and not there: %v", owner)
	}
}

// again returns the plan in which out is the current assignment.
func (p plan) again(out []PartitionSet) plan {
	next := plan{members: slices.Clone(p.members), topics: p.topics}
	for i := range next.members {
		next.members[i].current = out[i]
	}
	return next
}

func (p plan) same(t *rapid.T, f assignor, out []PartitionSet) {
	again := f(p.again(out).members, p.topics)
	if !slices.EqualFunc(out, again, func(a, b PartitionSet) bool { return slices.Equal(a, b) }) {
		t.Fatalf("%v, then %v, although nothing has changed", out, again)
	}
}

func spread(out []PartitionSet) (least, most, all int) {
	least = len(out[0])
	for _, s := range out {
		least, most, all = min(least, len(s)), max(most, len(s)), all+len(s)
	}
	return least, most, all
}

func TestUniformIsEvenAndMovesLittle(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		p := drawPlan(t, true)
		out := assignUniform(p.members, p.topics)
		p.check(t, out)
		least, most, all := spread(out)
		if most > least+1 {
			t.Fatalf("one has %d, another %d", least, most)
		}
		// A member keeps at most its quota. Only the remainder allows some to keep one more.
		quota, more := all/len(out), all%len(out)
		kept, could := 0, 0
		for i, m := range p.members {
			held := m.current.filter(func(q TopicPartition) bool { return q.Number < p.topics[q.Topic] })
			kept += len(held.intersect(out[i]))
			could += min(len(held), quota)
			if len(held) > quota && more > 0 {
				could++
				more--
			}
		}
		if kept != could {
			t.Fatalf("%d partitions stay where they are, %d could", kept, could)
		}
		p.same(t, assignUniform, out)
	})
}

func TestUniformWithDifferentSubscriptions(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		p := drawPlan(t, false)
		out := assignUniform(p.members, p.topics)
		p.check(t, out)
		for i, s := range out {
			for _, q := range s {
				for j, m := range p.members {
					if slices.Contains(m.topics, q.Topic) && len(s) > len(out[j])+1 {
						t.Fatalf("%v should go from %s, which has %d, to %s, which has %d", q, p.members[i].id, len(s), m.id, len(out[j]))
					}
				}
			}
		}
		p.same(t, assignUniform, out)
	})
}

func TestRangeBalancesEachTopic(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		p := drawPlan(t, rapid.Bool().Draw(t, "same"))
		out := assignRange(p.members, p.topics)
		p.check(t, out)
		for topic := range p.topics {
			var ofTopic []PartitionSet
			for i, m := range p.members {
				if slices.Contains(m.topics, topic) {
					ofTopic = append(ofTopic, out[i].filter(func(q TopicPartition) bool { return q.Topic == topic }))
				}
			}
			if least, most, _ := spread(ofTopic); most > least+1 {
				t.Fatalf("of %v one has %d, another %d", topic, least, most)
			}
		}
		p.same(t, assignRange, out)
	})
}

// A member's 100,000 partitions must not be scanned once for each of its 10,000 topics. The time per
// partition should be about the same at both sizes.
func BenchmarkRangeOfManyTopics(b *testing.B) {
	for _, n := range []int{100, 10_000} {
		b.Run(fmt.Sprint("topics=", n), func(b *testing.B) {
			topics := map[uuid.UUID]int32{}
			for i := range n {
				topics[topicNumber(i)] = 10
			}
			members := []assignee{{id: "a", topics: slices.SortedFunc(maps.Keys(topics), compareIDs)}}
			members[0].current = assignRange(members, topics)[0]
			for b.Loop() {
				if again := assignRange(members, topics)[0]; len(again) != 10*n {
					b.Fatalf("it has %d partitions, want %d", len(again), 10*n)
				}
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N*10*n), "ns/partition")
		})
	}
}

// Equally sized topics are split at the same partition numbers, as joins require.
func TestRangeCopartitionsNewMembers(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.Int32Range(1, 12).Draw(t, "partitions")
		a, b := topicNumber(1), topicNumber(2)
		topics := map[uuid.UUID]int32{a: n, b: n}
		members := make([]assignee, rapid.IntRange(1, 8).Draw(t, "members"))
		for i := range members {
			members[i] = assignee{id: fmt.Sprint(i), topics: []uuid.UUID{a, b}}
		}
		next := int32(0)
		for _, s := range assignRange(members, topics) {
			ofA := Numbers(s.filter(func(q TopicPartition) bool { return q.Topic == a }))
			ofB := Numbers(s.filter(func(q TopicPartition) bool { return q.Topic == b }))
			if !slices.Equal(ofA, ofB) {
				t.Fatalf("%v of one topic, %v of the other", ofA, ofB)
			}
			for _, number := range ofA {
				if number != next {
					t.Fatalf("%v does not go on at %d", ofA, next)
				}
				next++
			}
		}
	})
}
