package consumergroup

import (
	"fmt"
	"slices"
	"time"

	"pgregory.net/rapid"

	"queenmq/kafkawire/internal/errcode"
)

// subscriber is a simulated client that follows its assignments.
type subscriber struct {
	id, instance string
	names        []string
	regex        *string
	epoch        int32
	in           bool // believes it is a member
	owns         PartitionSet
	given        PartitionSet // last assignment received
	said         PartitionSet // last owned partitions reported
	beatAt       time.Time
	wakeAt       time.Time // slow to react until then
	lostAnswer   bool      // the next response is lost
	full         bool      // the next heartbeat carries all fields
}

// simulation is a consumer group with its clients and topics.
type simulation struct {
	t          *rapid.T
	g          *Group
	now        time.Time
	minted     int
	partitions map[string]int
	image      *TopicImage
	clients    []*subscriber
	epochs     map[string]int32 // highest epoch sent to each member id
}

var modelLimits = Limits{MembersMax: 100, BytesMax: 1 << 20, RegexesMax: 10, SessionTimeout: 45 * time.Second, EmptyRetention: time.Minute}

func (w *simulation) publishTopics() {
	w.image = imageOf(w.partitions)
}

// disturb applies one random event to a client or topic.
func (w *simulation) disturb() {
	t := w.t
	var c *subscriber
	if len(w.clients) > 0 {
		c = w.clients[rapid.IntRange(0, len(w.clients)-1).Draw(t, "client")]
	}
	switch what := rapid.IntRange(0, 11).Draw(t, "what"); {
	case what <= 2 || c == nil:
		if len(w.clients) >= 6 {
			return
		}
		w.minted++
		c = &subscriber{id: fmt.Sprint("m", w.minted)}
		w.subscribe(c)
		if rapid.IntRange(0, 2).Draw(t, "static") == 0 {
			c.instance = rapid.SampledFrom([]string{"i1", "i2"}).Draw(t, "instance")
			for _, other := range w.clients {
				if other.instance == c.instance {
					c.instance = ""
				}
			}
		}
		w.clients = append(w.clients, c)
	case what == 3: // crashes
		w.clients = slices.DeleteFunc(w.clients, func(o *subscriber) bool { return o == c })
	case what == 4: // leaves
		w.leave(c, EpochLeave)
		w.clients = slices.DeleteFunc(w.clients, func(o *subscriber) bool { return o == c })
	case what == 5: // a static one is restarted
		if c.instance == "" {
			return
		}
		w.leave(c, EpochStaticLeave)
		w.minted++
		*c = subscriber{id: fmt.Sprint("m", w.minted), instance: c.instance, names: c.names, regex: c.regex, beatAt: w.now}
	case what == 6:
		w.subscribe(c)
		c.full, c.beatAt = true, w.now
	case what == 7:
		c.lostAnswer = true
	case what == 8: // is busy, perhaps for too long
		c.wakeAt = w.now.Add(time.Duration(rapid.IntRange(0, 90).Draw(t, "busy")) * time.Second)
	case what == 9: // an impostor
		w.g.Heartbeat(w.now, &HeartbeatRequest{MemberID: c.id, Epoch: w.g.epoch + 1, RebalanceTimeout: -1, HasOwned: true}, w.image)
	default:
		name := rapid.SampledFrom([]string{"a", "b", "c"}).Draw(t, "topic")
		switch {
		case rapid.Bool().Draw(t, "goes"):
			delete(w.partitions, name)
		default:
			w.partitions[name] += rapid.IntRange(1, 3).Draw(t, "more")
		}
		w.publishTopics()
	}
	w.check()
}

func (w *simulation) subscribe(c *subscriber) {
	c.names = rapid.SampledFrom([][]string{{}, {"a"}, {"a", "b"}, {"b", "c"}}).Draw(w.t, "names")
	regex := rapid.SampledFrom([]string{"", "", "[bc]", "."}).Draw(w.t, "regex")
	c.regex = &regex
}

func (w *simulation) leave(c *subscriber, epoch int32) {
	if c.in {
		w.g.Leave(w.now, c.id, c.instance, epoch)
	}
	c.owns = nil
}

// advance lets time go by in steps of at most half a second.
func (w *simulation) advance(d time.Duration) {
	for end := w.now.Add(d); ; {
		for _, c := range w.clients {
			w.act(c)
			w.check()
		}
		if !w.now.Before(end) {
			return
		}
		w.now = w.now.Add(min(end.Sub(w.now), 500*time.Millisecond))
		if next := w.g.NextDeadline(); !next.IsZero() && !w.now.Before(next) {
			w.g.Tick(w.now)
			if again := w.g.NextDeadline(); !w.g.Removable() && !w.now.Before(again) {
				w.t.Fatalf("tick left work due at %v undone", again)
			}
		}
		w.check()
	}
}

// act is one step of a well-behaved client.
func (w *simulation) act(c *subscriber) {
	if w.now.Before(c.wakeAt) {
		return
	}
	if c.in && !slices.Equal(c.owns, c.given) {
		// Apply the new assignment and acknowledge it immediately.
		c.owns = c.given
		c.beatAt = w.now
	}
	if w.now.Before(c.beatAt) {
		return
	}
	c.beatAt = w.now.Add(5 * time.Second)
	r := &HeartbeatRequest{MemberID: c.id, InstanceID: c.instance, Epoch: c.epoch, RebalanceTimeout: -1, ClientID: "same"}
	if !c.in {
		r.Epoch = 0
	}
	if !c.in || c.full {
		r.RebalanceTimeout, r.TopicNames, r.Regex, r.HasOwned, r.Owned = time.Minute, c.names, c.regex, true, c.owns
	} else if !slices.Equal(c.said, c.owns) {
		r.HasOwned, r.Owned = true, c.owns
	}
	c.said = c.owns
	a := w.heartbeat(r)
	w.check()
	if a.Code == 0 && a.MemberID != c.id {
		w.t.Fatalf("%s is told of %s", c.id, a.MemberID)
	}
	if c.lostAnswer {
		c.lostAnswer, c.full = false, true
		return
	}
	c.full = false
	switch a.Code {
	case errcode.None:
		if a.Epoch < w.epochs[c.id] {
			w.t.Fatalf("%s was at epoch %d and is at %d", c.id, w.epochs[c.id], a.Epoch)
		}
		w.epochs[c.id] = a.Epoch
		c.in, c.epoch = true, a.Epoch
		if a.SendAssignment {
			c.given = a.Assignment
		} else if r.full() || r.Epoch == 0 {
			w.t.Fatalf("%s told everything and was told nothing", c.id)
		}
	case errcode.UnknownMemberID, errcode.FencedMemberEpoch: // gives up everything and joins again
		c.in, c.epoch, c.owns, c.given, c.said = false, 0, nil, nil, nil
	case errcode.UnreleasedInstanceID:
		if c.in || c.instance == "" {
			w.t.Fatalf("%s is told that its instance is another's", c.id)
		}
	default:
		w.t.Fatalf("%s got %d: %s", c.id, a.Code, a.Message)
	}
}

// check verifies the group's invariants, and that the group knows every partition a member
// consumes. Removed members are ignored.
func (w *simulation) check() {
	if problem := w.g.inconsistency(); problem != "" {
		w.t.Fatal(problem)
	}
	for _, c := range w.clients {
		m := w.g.members[c.id]
		if m == nil {
			continue
		}
		for _, p := range c.owns {
			if o := w.g.owners[p]; o.member != m {
				w.t.Fatalf("%s owns %c%d, which the group may give or has given away", c.id, p.Topic[0], p.Number)
			}
		}
	}
}

// checkConverged verifies the final state after the random events have stopped.
func (w *simulation) checkConverged() {
	want := "Stable"
	if len(w.clients) == 0 {
		want = "Empty"
	}
	if w.g.State() != want || len(w.g.members) != len(w.clients) {
		w.t.Fatalf("the group is %s with %d members for %d clients", w.g.State(), len(w.g.members), len(w.clients))
	}
	owner := map[TopicPartition]string{}
	for _, c := range w.clients {
		m := w.g.members[c.id]
		if m == nil || c.epoch != w.g.epoch || !slices.Equal(m.Assigned, c.owns) {
			w.t.Fatalf("%s at epoch %d owns %v, the group says %+v at %d", c.id, c.epoch, c.owns, m, w.g.epoch)
		}
		for _, p := range c.owns {
			owner[p] = c.id
		}
	}
	for name, n := range w.partitions {
		wanted := func(c *subscriber) bool {
			return slices.Contains(c.names, name) || *c.regex == "." || *c.regex == "[bc]" && name != "a"
		}
		somebody := slices.ContainsFunc(w.clients, wanted)
		for _, p := range partitionsOf(idOf(name), int32(n)) {
			if (owner[p] != "") != somebody {
				w.t.Fatalf("%s%d is owned by %q; is it subscribed to: %v", name, p.Number, owner[p], somebody)
			}
			at := slices.IndexFunc(w.clients, func(c *subscriber) bool { return c.id == owner[p] })
			if somebody && !wanted(w.clients[at]) {
				w.t.Fatalf("%s%d is owned by %q, which does not subscribe", name, p.Number, owner[p])
			}
			delete(owner, p)
		}
	}
	if len(owner) > 0 {
		w.t.Fatalf("owned, and not there: %v", owner)
	}
}
