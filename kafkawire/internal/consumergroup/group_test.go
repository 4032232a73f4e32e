package consumergroup

import (
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"queenmq/kafkawire/internal/transcript"
)

var update = flag.Bool("update", false, "rewrite the transcripts")

func TestConsumerGroupTranscripts(t *testing.T) {
	t.Parallel()
	transcript.Run(t, *update, func(tr *transcript.Transcript) func([]string) {
		s := &consumerScript{Transcript: tr, topics: map[string]int{}, epochs: map[string]int32{}, has: map[string]PartitionSet{}}
		s.limits = Limits{MembersMax: 100, BytesMax: 1 << 20, RegexesMax: 3, SessionTimeout: 45 * time.Second, EmptyRetention: 10 * time.Minute}
		s.g = New(s.limits)
		return s.do
	})
}

// consumerScript runs the commands of a transcript. A label such as a names a client and is
// its default member id. By default, a client sends the epoch and assignment it last
// received.
type consumerScript struct {
	*transcript.Transcript
	limits Limits
	g      *Group
	image  *TopicImage
	topics map[string]int
	epochs map[string]int32
	has    map[string]PartitionSet
}

// idOf makes the id of topic a, b, … of one letter.
func idOf(name string) [16]byte { return [16]byte{0: name[0], 15: 1} }

// imageOf builds an image from partition counts. A count of 0 omits the topic.
func imageOf(partitions map[string]int) *TopicImage {
	topics := map[string]Topic{}
	for name, n := range partitions {
		if n > 0 {
			topics[name] = Topic{idOf(name), int32(n)}
		}
	}
	return NewTopicImage(topics)
}

// parse reads a0,a1,b2.
func (s *consumerScript) parse(text string) PartitionSet {
	var ps []TopicPartition
	for p := range strings.SplitSeq(text, ",") {
		if p == "" {
			continue
		}
		n, err := strconv.Atoi(p[1:])
		if err != nil {
			s.T.Fatal(err)
		}
		ps = append(ps, TopicPartition{idOf(p), int32(n)})
	}
	return NewPartitionSet(ps)
}

func show(ps PartitionSet) string {
	var b strings.Builder
	for i, p := range ps {
		if i > 0 {
			b.WriteByte(',')
		}
		fmt.Fprintf(&b, "%c%d", p.Topic[0], p.Number)
	}
	return b.String()
}

func (s *consumerScript) do(words []string) {
	s.T.Helper()
	command, words := words[0], words[1:]
	label := ""
	if command != "tick" && command != "limits" && command != "topics" {
		label, words = words[0], words[1:]
	}
	o := s.ParseOptions(words)
	id := o.Text("id", label)
	epoch := int32(o.Number("epoch", int(s.epochs[label])))
	switch command {
	case "limits":
		s.limits.MembersMax = o.Number("members", s.limits.MembersMax)
		s.limits.BytesMax = o.Number("bytes", s.limits.BytesMax)
		s.limits.RegexesMax = o.Number("regexes", s.limits.RegexesMax)
		s.g = New(s.limits)
		return
	case "topics": // name=partitions, 0 for gone
		for name := range o.Values {
			s.topics[name] = o.Number(name, 0)
		}
		s.image = imageOf(s.topics)
		return
	case "join", "beat":
		r := &HeartbeatRequest{MemberID: id, InstanceID: o.Text("instance", ""), Epoch: epoch, RebalanceTimeout: -1, ClientID: label, ClientHost: "h"}
		if command == "join" {
			r.Epoch, r.RebalanceTimeout, r.HasOwned, r.TopicNames = 0, o.Duration("rebalance", time.Minute), true, []string{}
		}
		if o.Has("topics") {
			r.TopicNames = strings.Split(o.Text("topics", ""), ",")
			slices.Sort(r.TopicNames)
		}
		if o.Has("regex") {
			regex := o.Text("regex", "")
			r.Regex = &regex
		}
		if o.Has("assignor") {
			name := o.Text("assignor", "")
			r.Assignor = &name
		}
		if command == "beat" && !o.Has("short") {
			r.HasOwned, r.Owned = true, s.has[label]
			if o.Has("owns") {
				r.Owned = s.parse(o.Text("owns", ""))
			}
		}
		if o.Has("full") {
			r.RebalanceTimeout = time.Minute
		}
		a := s.g.Heartbeat(s.Now(), r, s.image)
		s.Printf("  %s: %d", label, a.Code)
		if a.Code == 0 {
			s.epochs[label] = a.Epoch
			s.Printf(" epoch=%d", a.Epoch)
			if a.SendAssignment {
				s.has[label] = a.Assignment
				s.Printf(" assignment=%s", show(a.Assignment))
			}
		}
		s.Printf("\n")
	case "leave", "away":
		e := EpochLeave
		if command == "away" {
			e = EpochStaticLeave
		}
		a := s.g.Leave(s.Now(), id, o.Text("instance", ""), e)
		s.Printf("  %s: %d\n", label, a.Code)
	case "evict":
		s.Printf("  %s: %d\n", label, s.g.Evict(s.Now(), o.Text("id", label), o.Text("instance", "")))
	case "commit":
		code := s.g.ValidateCommit(id, epoch, int16(o.Number("version", 9)), func() []TopicPartition { return s.parse(o.Text("of", "a0")) })
		s.Printf("  %s: %d\n", label, code)
	case "fetch":
		who := &id
		if o.Has("nobody") {
			who = nil
		}
		s.Printf("  %s: %d\n", label, s.g.ValidateOffsetFetch(who, epoch))
	case "tick":
		end := s.Elapsed + o.Duration("for", 0)
		for !s.g.Removable() {
			next := s.g.NextDeadline()
			if next.After(time.Unix(1_000_000, 0).Add(end)) {
				break
			}
			s.Elapsed = max(s.Elapsed, next.Sub(time.Unix(1_000_000, 0)))
			s.Printf("  at %v\n", s.Elapsed)
			s.g.Tick(s.Now())
		}
		s.Elapsed = end
	default:
		s.T.Fatalf("unknown command %q", command)
	}
	s.Printf("  = %s\n", s.state())
	if problem := s.g.inconsistency(); problem != "" {
		s.T.Errorf("after %s %s: %s", command, label, problem)
	}
}

func (s *consumerScript) state() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s %d/%d", s.g.State(), s.g.epoch, s.g.assignmentEpoch)
	for _, m := range s.g.Members() {
		fmt.Fprintf(&b, " %s@%d(%s", m.ID, m.Epoch, show(m.Assigned))
		if len(m.revoking) > 0 {
			fmt.Fprintf(&b, " -%s", show(m.revoking))
		}
		if more := m.Target.minus(m.Assigned); len(more) > 0 {
			fmt.Fprintf(&b, " +%s", show(more))
		}
		b.WriteByte(')')
	}
	if s.g.Removable() {
		b.WriteString(" forgettable")
	}
	return b.String()
}

// inconsistency describes a violated invariant of g, or returns "".
func (g *Group) inconsistency() string {
	size, static, owned := 0, 0, 0
	names, regexes := map[string]int{}, map[string]int{}
	for id, m := range g.members {
		size += m.size()
		if m.ID != id {
			return fmt.Sprintf("member %q is indexed under %q", m.ID, id)
		}
		if m.InstanceID != "" {
			static++
			if g.static[m.InstanceID] != id {
				return fmt.Sprintf("instance %q names %q, not %q", m.InstanceID, g.static[m.InstanceID], id)
			}
		}
		for _, p := range m.Assigned.union(m.revoking) {
			owned++
			if o := g.owners[p]; o.member != m {
				return fmt.Sprintf("%q has %v, which is another's", id, p)
			}
		}
		for _, name := range m.TopicNames {
			names[name]++
		}
		if m.Regex != "" {
			regexes[m.Regex]++
		}
		switch {
		case m.Assigned.overlaps(m.revoking):
			return fmt.Sprintf("%q has a partition both assigned and revoking", id)
		case (m.state == stateUnrevoked) != (len(m.revoking) > 0):
			return fmt.Sprintf("%q is in state %d and is revoking %v", id, m.state, m.revoking)
		case (m.state == stateUnrevoked) != !m.revokeDeadline.IsZero():
			return fmt.Sprintf("%q is in state %d until %v", id, m.state, m.revokeDeadline)
		case m.Epoch > g.assignmentEpoch:
			return fmt.Sprintf("%q is at epoch %d, the targets at %d", id, m.Epoch, g.assignmentEpoch)
		case m.deadline.IsZero():
			return fmt.Sprintf("%q lives for ever", id)
		}
	}
	for name, n := range names {
		if g.names[name] != n {
			return fmt.Sprintf("%d members subscribe to %q, counted %d", n, name, g.names[name])
		}
	}
	for regex, n := range regexes {
		if g.regexes[regex] == nil || g.regexes[regex].members != n {
			return fmt.Sprintf("%d members subscribe to %q, counted otherwise", n, regex)
		}
		s := g.regexes[regex]
		size += s.bytes
		all := regexSubscription{re: s.re}
		all.resolve(nil, g.image)
		if !slices.Equal(s.topics, all.topics) {
			return fmt.Sprintf("%q is known to match %v, and matches %v", regex, s.topics, all.topics)
		}
	}
	switch {
	case size != g.bytes:
		return fmt.Sprintf("counts %d bytes, holds %d", g.bytes, size)
	case static != len(g.static):
		return fmt.Sprintf("%d static members, %d instances", static, len(g.static))
	case owned != len(g.owners):
		return fmt.Sprintf("%d partitions are held, %d have owners", owned, len(g.owners))
	case len(names) != len(g.names) || len(regexes) != len(g.regexes):
		return "subscriptions without members are left"
	case g.assignmentEpoch > g.epoch:
		return fmt.Sprintf("targets of epoch %d in epoch %d", g.assignmentEpoch, g.epoch)
	}
	return ""
}
