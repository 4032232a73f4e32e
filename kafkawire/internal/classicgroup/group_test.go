package classicgroup

import (
	"bytes"
	"flag"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/transcript"
)

var update = flag.Bool("update", false, "rewrite the transcripts")

func TestGroupTranscripts(t *testing.T) {
	t.Parallel()
	transcript.Run(t, *update, func(tr *transcript.Transcript) func([]string) {
		s := &script{Transcript: tr, ids: map[string]string{}, minted: map[string]int{}, callers: map[Ticket]string{}}
		s.limits = Limits{MembersMax: 100, PendingMax: 100, BytesMax: 1 << 20, NewMemberTimeout: 5 * time.Minute}
		return s.do
	})
}

// script runs the commands of a transcript on one group. A label such as a is a
// client; it remembers the member id it was last told.
type script struct {
	*transcript.Transcript
	limits  Limits
	g       *Group
	ids     map[string]string
	minted  map[string]int
	tickets Ticket
	callers map[Ticket]string
}

func (s *script) caller(label, what string) Ticket {
	s.tickets++
	s.callers[s.tickets] = label + " " + what
	return s.tickets
}

func (s *script) do(words []string) {
	s.T.Helper()
	command, words := words[0], words[1:]
	label := ""
	if command != "tick" && command != "limits" {
		label, words = words[0], words[1:]
	}
	o := s.ParseOptions(words)
	if command == "limits" {
		s.limits.MembersMax = o.Number("members", s.limits.MembersMax)
		s.limits.PendingMax = o.Number("pending", s.limits.PendingMax)
		s.limits.BytesMax = o.Number("bytes", s.limits.BytesMax)
		s.limits.InitialDelay = o.Duration("delay", 0)
		return
	}
	if s.g == nil {
		s.g = New(s.limits)
	}
	id := o.Text("id", s.ids[label])
	if o.Has("new") {
		id = ""
	}
	gen := int32(o.Number("gen", int(s.g.generation)))
	switch command {
	case "join":
		s.minted[label]++
		r := JoinRequest{
			MemberID: id, NewMemberID: label + strconv.Itoa(s.minted[label]), InstanceID: o.Text("instance", ""),
			ClientID: label, ProtocolType: o.Text("type", "consumer"),
			SessionTimeout: o.Duration("session", 10*time.Second), RebalanceTimeout: o.Duration("rebalance", 30*time.Second),
			RequireKnownID: o.Has("twosteps"), SupportsSkipAssignment: o.Has("knowsskip"),
		}
		for p := range strings.SplitSeq(o.Text("protocols", "range:x"), ",") {
			name, metadata, _ := strings.Cut(p, ":")
			r.Protocols = append(r.Protocols, Protocol{name, []byte(metadata)})
		}
		s.deliver(s.g.Join(s.Now(), s.caller(label, "join"), r))
	case "sync":
		r := SyncRequest{MemberID: id, InstanceID: o.Text("instance", ""), Generation: gen, Assignments: map[string][]byte{}}
		if o.Has("protocol") {
			p := o.Text("protocol", "")
			r.Protocol = &p
		}
		if o.Has("type") {
			p := o.Text("type", "")
			r.ProtocolType = &p
		}
		for a := range strings.SplitSeq(o.Text("assign", ""), ",") {
			if who, what, ok := strings.Cut(a, ":"); ok {
				r.Assignments[who] = []byte(what)
			}
		}
		s.deliver(s.g.Sync(s.Now(), s.caller(label, "sync"), r))
	case "beat":
		s.Printf("  %s beat: %d\n", label, s.g.Heartbeat(s.Now(), id, o.Text("instance", ""), gen))
	case "commit":
		s.Printf("  %s commit: %d\n", label, s.g.ValidateCommit(s.Now(), id, o.Text("instance", ""), gen))
	case "leave":
		codes, responses := s.g.Leave(s.Now(), []MemberRef{{id, o.Text("instance", "")}})
		s.Printf("  %s leave: %d\n", label, codes[0])
		s.deliver(responses)
	case "tick":
		end := s.Elapsed + o.Duration("for", 0)
		for {
			next := s.g.NextDeadline()
			if next.IsZero() || next.After(time.Unix(1_000_000, 0).Add(end)) {
				break
			}
			s.Elapsed = max(s.Elapsed, next.Sub(time.Unix(1_000_000, 0)))
			s.Printf("  at %v\n", s.Elapsed)
			s.deliver(s.g.Tick(s.Now()))
		}
		s.Elapsed = end
	default:
		s.T.Fatalf("unknown command %q", command)
	}
	s.Printf("  = %s\n", s.state())
	if problem := inconsistency(s.g); problem != "" {
		s.T.Errorf("after %s %s: %s", command, label, problem)
	}
}

func (s *script) deliver(responses []Response) {
	s.T.Helper()
	for _, a := range responses {
		who, ok := s.callers[a.Ticket]
		if !ok {
			s.T.Errorf("ticket %d is answered twice or was never given", a.Ticket)
		}
		delete(s.callers, a.Ticket)
		label, what, _ := strings.Cut(who, " ")
		s.Printf("  %s: %d", who, a.Code)
		if a.Code == 0 || a.Code == errcode.MemberIDRequired {
			s.ids[label] = a.MemberID
			s.Printf(" id=%s", a.MemberID)
		}
		if a.Code == 0 && what == "join" {
			s.Printf(" generation=%d leader=%s protocol=%s/%s", a.Generation, a.Leader, a.ProtocolType, a.Protocol)
			for _, m := range a.Members {
				s.Printf(" %s(%s)", m.ID, m.Metadata(a.Protocol))
			}
			if a.SkipAssignment {
				s.Printf(" skip")
			}
		}
		if what == "sync" {
			if a.Assignment == nil {
				s.T.Errorf("%s got a null assignment", who)
			}
			s.Printf(" assignment=%q", a.Assignment)
		}
		s.Printf("\n")
	}
}

func (s *script) state() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%v %d", s.g.state, s.g.generation)
	for _, m := range s.g.Members() {
		fmt.Fprintf(&b, " %s", m.ID)
		if m.ID == s.g.leader {
			b.WriteByte('*')
		}
		if m.joinTicket != 0 {
			b.WriteString("(joining)")
		}
		if m.syncTicket != 0 {
			b.WriteString("(syncing)")
		}
	}
	if ids := slices.Sorted(maps.Keys(s.g.pending)); len(ids) > 0 {
		fmt.Fprintf(&b, " pending %s", strings.Join(ids, ","))
	}
	if s.g.Removable() {
		b.WriteString(" forgettable")
	}
	return b.String()
}

// inconsistency describes a violated invariant of g, or returns "".
func inconsistency(g *Group) string {
	size, static := 0, 0
	for id := range g.pending {
		size += pendingSize(id)
	}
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
		if m.joinTicket != 0 && g.state != PreparingRebalance {
			return fmt.Sprintf("%q waits for a join phase in %v", id, g.state)
		}
		if m.syncTicket != 0 && g.state != CompletingRebalance {
			return fmt.Sprintf("%q waits for assignments in %v", id, g.state)
		}
		if _, ok := g.pending[id]; ok {
			return fmt.Sprintf("%q is a member and pending", id)
		}
	}
	switch {
	case size != g.bytes:
		return fmt.Sprintf("counts %d bytes, holds %d", g.bytes, size)
	case static != len(g.static):
		return fmt.Sprintf("%d static members, %d instances", static, len(g.static))
	case len(g.members) > 0 && g.members[g.leader] == nil:
		return fmt.Sprintf("leader %q is no member", g.leader)
	case len(g.members) == 0 && g.leader != "":
		return fmt.Sprintf("nobody is left, but %q leads", g.leader)
	case len(g.members) > 0 && g.state == Empty:
		return "empty with members"
	case len(g.responses) > 0:
		return "answers were left behind"
	}
	return ""
}

// Pending member ids count against the byte limit until they expire.
func TestPendingIDsCountAgainstTheByteLimit(t *testing.T) {
	t.Parallel()
	const bytesMax = 10_000
	g := New(Limits{MembersMax: 9, PendingMax: 1 << 30, BytesMax: bytesMax, NewMemberTimeout: time.Minute})
	now := time.Unix(0, 0)
	given := 0
	for {
		r := JoinRequest{
			NewMemberID: fmt.Sprintf("%0200d", given), RequireKnownID: true, ProtocolType: "consumer",
			Protocols: []Protocol{{"range", nil}}, SessionTimeout: time.Minute, RebalanceTimeout: time.Minute,
		}
		a := g.Join(now, 1, r)[0]
		if a.Code == errcode.GroupMaxSizeReached {
			break
		}
		if a.Code != errcode.MemberIDRequired {
			t.Fatalf("join %d is answered %d", given, a.Code)
		}
		given++
		if given*200 > bytesMax {
			t.Fatalf("%d ids of 200 bytes were issued, the limit is %d bytes", given, bytesMax)
		}
	}
	if why := inconsistency(g); given == 0 || why != "" {
		t.Fatalf("%d ids were given out: %s", given, why)
	}
	g.Tick(now.Add(time.Minute))
	if g.bytes != 0 || !g.Removable() {
		t.Fatalf("%d bytes are held after the ids were forgotten", g.bytes)
	}
}

func TestAssignmentIsNotShared(t *testing.T) {
	t.Parallel()
	g := New(Limits{MembersMax: 9, PendingMax: 9, BytesMax: 1 << 20, NewMemberTimeout: time.Minute})
	now := time.Unix(0, 0)
	g.Join(now, 1, JoinRequest{NewMemberID: "a", ProtocolType: "consumer", Protocols: []Protocol{{"range", nil}}, SessionTimeout: time.Minute, RebalanceTimeout: time.Minute})
	buf := []byte("mine")
	responses := g.Sync(now, 2, SyncRequest{MemberID: "a", Generation: 1, Assignments: map[string][]byte{"a": buf}})
	copy(buf, "????") // the frame is reused
	responses[0].Assignment[0] = '!'
	again := g.Sync(now, 3, SyncRequest{MemberID: "a", Generation: 1})
	if !bytes.Equal(again[0].Assignment, []byte("mine")) {
		t.Fatalf("assignment is now %q", again[0].Assignment)
	}
}
