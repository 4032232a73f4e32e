//go:build long

package deliverymodel_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"queenmq/queen"
	"queenmq/queen/queentype"
)

// Each sequence is one of those that the other tests run, with the job commands mixed in.
func TestJobCommandsFollowTheModel(t *testing.T) {
	t.Parallel()
	c := openCluster(t, func(*queen.Config) {}, func(*queen.Config) {})
	rapid.Check(t, func(t *rapid.T) {
		s := c.newSequence(t, []kind{ordered, unordered, share})
		defer s.cleanUp()
		s.drawChoices(t)
		s.withControl = true
		variant := pick(s, "plain", "plain", "plain", "plain", "application", "orders", "ids", "topic")
		s.kinds = pick(s, s.kinds, []kind{ordered}, []kind{unordered}, []kind{share, share, unordered})
		t.Logf("%s, with groups that are %v", variant, s.kinds)
		s.withApplication, s.withOrders, s.withIDs = variant == "application", variant == "orders", variant == "ids"
		if variant == "topic" {
			runTopic(s)
			return
		}
		s.runDelivery()
	})
}

// controlOperations are mixed with the operations of delivery.
var controlOperations = []operation[*sequence]{
	{12, (*sequence).cancelAny},
	{4, (*sequence).retryAny},
	{3, func(s *sequence) { s.run((*sequence).failNext); s.changeAll(queentype.JobRetrying) }},
	{2, func(s *sequence) { s.changeAll(pick(s, "", "", queentype.JobWaiting, queentype.JobRunning)) }},
	{3, (*sequence).pauseOrResume},
	{4, (*sequence).limitAndPop},
	{3, (*sequence).popUnderRates},
	{6, (*sequence).failNext},
	{2, (*sequence).extendAny},
	{2, (*sequence).popUnsent},
	{2, (*sequence).purgeLetters},
	{6, (*sequence).push},
	{6, (*sequence).popAny},
	{4, (*sequence).ackAny},
}

// jobGroup returns the current group for a job command, or nil if the command must be refused. In a
// queue without groups, the default group stands for the future workers.
func (s *sequence) jobGroup(q *queue) *group {
	committed := q.kafka != nil && slices.ContainsFunc(sorted(q.partitions), q.kafka.hasCommitted)
	if q.groups[""] == nil && s.groupName == "" && (len(q.groups)+len(q.options.WorkerGroups) == 0 && !committed || slices.Contains(q.options.WorkerGroups, "")) {
		return &group{kind: q.defaultKind(), byKey: q.options.Order == queentype.OrderKey, unused: true, progress: map[*partition]*progress{}}
	}
	return q.groups[s.groupName]
}

// createJobGroup stores a group of jobGroup that did not exist.
func (s *sequence) createJobGroup(q *queue, g *group) {
	if q.groups[g.name] == nil {
		s.subscribe(q, g.name, g.kind, 0)
		q.groups[g.name] = g
	}
}

// pickJob mostly picks a job in one of the preferred states. It returns nil if there is none to name.
func (s *sequence) pickJob(preferred ...queentype.JobState) (*progress, int64) {
	q := s.queues[s.queueName]
	if q == nil {
		return nil, 0
	}
	g := s.jobGroup(q)
	if g == nil && slices.Contains(q.options.WorkerGroups, s.groupName) { // its jobs can be seen, but not changed
		return nil, 0
	}
	if g == nil {
		_, err := s.broker.CancelJob(s.ctx, queentype.JobRef{Queue: q.name, Group: s.groupName, ID: []byte("x")})
		s.wantError(err, queentype.ErrUnknownGroup)
		return nil, 0
	}
	var all, best []place
	for _, pr := range q.progressOf(g) {
		for o := range int64(len(pr.p.log)) {
			if pr.knows(o) {
				all = append(all, place{pr.p, o})
				if slices.Contains(preferred, pr.job(o).State) {
					best = append(best, place{pr.p, o})
				}
			}
		}
	}
	if best != nil && s.chance(85) {
		all = best
	}
	if all == nil {
		return nil, 0
	}
	at := pick(s, all...)
	return q.progressIn(g, at.p), at.offset
}

func (pr *progress) ref(offset int64) queentype.JobRef {
	return queentype.JobRef{Queue: pr.q.name, Group: pr.g.name, ID: []byte(pr.p.log[offset].id), Partition: pr.p.name, Offset: &offset}
}

func (s *sequence) cancelAny() {
	if pr, offset := s.pickJob(pick(s, queentype.JobWaiting, queentype.JobRunning, queentype.JobRunning, queentype.JobRetrying), queentype.JobHeld); pr != nil {
		got, err := s.broker.CancelJob(s.ctx, pr.ref(offset))
		s.canceled(pr, offset, got, err)
	}
}

// canceled checks the result of a cancellation, and applies it to the model.
func (s *sequence) canceled(pr *progress, offset int64, got queentype.JobChange, err error) {
	s.logf("cancel %s/%s %d for group %q: was %s, %v", pr.q.name, pr.p.name, offset, pr.g.name, got.Was, err)
	s.must(err)
	was := pr.job(offset).State
	if got.Was != was || got.Changed != unfinished(was) {
		s.t.Fatalf("wrong job: changed %t, but it was %s", got.Changed, was)
	}
	if got.Changed {
		s.createJobGroup(pr.q, pr.g)
		pr.cancel(offset, s.leases)
	}
	s.wantJob(pr, offset, &got.Job)
}

// purgeLetters deletes all dead letters of one message.
func (s *sequence) purgeLetters() {
	q := s.queues[s.queueName]
	if q == nil || len(q.letters) == 0 {
		return
	}
	l, query := pick(s, q.letters...), queentype.DeadQuery{Queue: q.name}
	for _, stored := range s.storedLetters(q) {
		if stored.Message.PartitionID == l.p.id && stored.Message.Offset == l.offset {
			query.IDs = append(query.IDs, stored.ID)
		}
	}
	if query.IDs != nil {
		s.logf("purge the dead letters of %s/%s %d", q.name, l.p.name, l.offset)
		_, err := s.broker.PurgeDeadLetters(s.ctx, query)
		s.must(err)
		q.deleteLetters(place{l.p, l.offset}, "discarded")
	}
}

func (s *sequence) retryAny() {
	pr, offset := s.pickJob(queentype.JobRetrying, queentype.JobHeld)
	if pr == nil {
		return
	}
	s.retry(pr, offset)
	if s.chance(60) {
		s.run((*sequence).popAny)
	}
}

func (s *sequence) retry(pr *progress, offset int64) {
	got, err := s.broker.RetryJob(s.ctx, pr.ref(offset))
	s.logf("retry %s/%s %d for group %q: was %s, %v", pr.q.name, pr.p.name, offset, pr.g.name, got.Was, err)
	s.must(err)
	if was := pr.job(offset).State; got.Was != was || got.Changed != (was == queentype.JobRetrying || was == queentype.JobHeld) {
		s.t.Fatalf("wrong job: changed %t, but it was %s", got.Changed, was)
	}
	if got.Changed {
		pr.retry(offset)
	}
	s.wantJob(pr, offset, &got.Job)
}

func (s *sequence) pauseOrResume() {
	q := s.queues[s.queueName]
	if q == nil {
		return
	}
	g := s.jobGroup(q)
	if g == nil {
		_, err := s.broker.PauseGroup(s.ctx, s.groupName, q.name, true)
		s.wantError(err, queentype.ErrUnknownGroup)
		return
	}
	if q.groups[g.name] == g && s.chance(60) { // so that a broker remembers available messages
		s.run((*sequence).push)
		s.run((*sequence).popAny)
	}
	s.setPaused(q, g, g.paused == s.chance(15))
	for range s.rand.IntN(4) {
		s.run((*sequence).popAny)
	}
	if g.paused && q.groups[g.name] == g && s.chance(60) { // a long pause would leave the other steps little to do
		s.setPaused(q, g, false)
	}
}

func (s *sequence) setPaused(q *queue, g *group, paused bool) {
	changed, err := s.broker.PauseGroup(s.ctx, g.name, q.name, paused)
	s.logf("group %q in %s is paused %t: changed %t, %v", g.name, q.name, paused, changed, err)
	s.must(err)
	if changed != (g.paused != paused) {
		s.t.Fatalf("wrong result: it was paused %t", g.paused)
	}
	if paused {
		s.createJobGroup(q, g)
	}
	g.paused = paused
}

// failNext lets the next jobs fail with an error, and mostly retries one.
func (s *sequence) failNext() {
	before := len(s.leases)
	s.popAny()
	if len(s.leases) == before || s.leases[before].g.kind == share {
		return
	}
	l, delayed := s.leases[before], s.chance(50)
	r := &ackRequest{lease: l, acks: l.acksOf(l.open, func(string) queentype.AckStatus { return queentype.AckFailed })}
	for i := range r.acks {
		r.acks[i].delayed, r.acks[i].reason = delayed, fmt.Sprint("failed in step ", s.now)
	}
	s.send(r)
	if s.chance(70) {
		s.run((*sequence).retryAny)
	}
}

// extendAny extends a recent lease, which must last in the partitions where it still holds a message.
func (s *sequence) extendAny() {
	if len(s.leases) == 0 {
		return
	}
	extended, want := recent(s, s.leases), 0
	for _, l := range s.leases {
		if l.id != extended.id {
			continue
		}
		if l.g.kind == share || s.queues[l.q.name] != l.q {
			return
		}
		if l.live && slices.ContainsFunc(l.open, func(o int64) bool { return l.record(o).lease == l }) {
			want++
		}
	}
	got, err := s.broker.Extend(s.ctx, extended.id, time.Hour)
	s.logf("extend the lease of group %q on %s/%s %v: %d partitions, %v", extended.g.name, extended.q.name, extended.p.name, extended.delivered, got.Partitions, err)
	s.must(err)
	if got.Partitions != want {
		s.t.Fatalf("wrong extension, want %d partitions", want)
	}
}

// popUnsent undoes a pop whose response could not be sent, often after one of its jobs was canceled. The
// deliveries do not count.
func (s *sequence) popUnsent() {
	k, before := s.usualKind(), len(s.leases)
	if k == share {
		return
	}
	s.pop(s.newPop(k))
	unsent := slices.Clone(s.leases[before:])
	if len(unsent) == 0 {
		return
	}
	if l := unsent[0]; s.chance(70) {
		offset := pick(s, l.open...)
		got, err := s.broker.CancelJob(s.ctx, l.ref(offset))
		s.canceled(l.progress, offset, got, err)
	}
	s.logf("the response is not sent")
	s.broker.Router.Release(s.ctx, unsent[0].id)
	for _, l := range unsent {
		for _, o := range l.open {
			r := l.record(o)
			r.lease, r.last, r.deliveries = nil, false, r.deliveries-1
		}
	}
	s.leases = s.leases[:before]
}

// storedCanceled returns the offsets that an extension of the lease lists as canceled.
func (s *sequence) storedCanceled(l *lease) (offsets []int64) {
	jobs, err := s.broker.CanceledJobs(s.ctx, l.id)
	s.must(err)
	for _, j := range jobs {
		if j.PartitionID == l.p.id {
			offsets = append(offsets, j.Offset)
			if j.Completed != l.q.completed(l.g.name, place{l.p, j.Offset}) {
				s.t.Fatalf("wrong extension: offset %d of %s/%s is completed %t", j.Offset, l.q.name, l.p.name, j.Completed)
			}
		}
	}
	return offsets
}

// wantJob fails unless the broker describes a job as the model does.
func (s *sequence) wantJob(pr *progress, offset int64, j *queentype.Job) {
	s.t.Helper()
	got, want := job{j.Offset, j.State, j.Attempts, j.Failures, j.LastError, j.Outcome, !j.NextRun.IsZero(), !j.LeaseEnd.IsZero()}, pr.job(offset)
	if got.State == queentype.JobDead && want.State == queentype.JobDead {
		if strings.HasPrefix(got.LastError, "not completed after ") || strings.HasPrefix(got.LastError, "held until ") || got.LastError == "rejected by the consumer" {
			_, got.LastError, _ = strings.Cut(got.LastError, "; last error: ")
		}
		if want.Failures == uncounted {
			got.Failures = want.Failures
		}
	}
	if reported, expired := withoutExpiry(got.LastError); expired {
		if got.State != queentype.JobDead && !pr.record(offset).everExpired {
			s.t.Fatalf("job %s shows %q, but no lease of it has expired", j.ID, j.LastError)
		}
		got.LastError = reported
		if got.State == queentype.JobHeld && reported == "" {
			got.LastError = fmt.Sprintf("not completed after %d deliveries", got.Attempts)
		}
	}
	if got != want || string(j.ID) != pr.p.log[offset].id || j.Partition != pr.p.name || j.Paused != pr.g.paused {
		s.t.Fatalf("wrong job %s of group %q in %s/%s, paused %t:\n got %+v\nwant %+v", j.ID, pr.g.name, pr.q.name, j.Partition, j.Paused, got, want)
	}
}

// checkJobs compares the current group's unfinished jobs, and one more job, with the model.
func (s *sequence) checkJobs(q *queue) {
	g := s.jobGroup(q)
	if g == nil {
		return
	}
	s.checkList(q, g, queentype.JobWaiting)
	s.checkList(q, g, queentype.JobRunning)
	s.checkList(q, g, queentype.JobRetrying)
	if s.withKeys {
		s.checkList(q, g, queentype.JobHeld)
	}
	if pr, offset := s.pickJob(pick(s, queentype.JobWaiting, queentype.JobDead)); pr != nil {
		s.checkGet(pr, offset)
	}
	for _, l := range s.leases {
		if l.g == g && l.g.kind != share && l.live && len(l.open) > 0 && l.canceled != nil {
			if got := s.storedCanceled(l); !slices.Equal(got, slices.Sorted(slices.Values(l.canceled))) {
				s.t.Fatalf("wrong canceled jobs %v in the lease on %s %v, want %v", got, l.p.name, l.delivered, l.canceled)
			}
		}
	}
}

func (s *sequence) checkList(q *queue, g *group, state queentype.JobState) {
	var want []place
	for _, pr := range q.progressOf(g) {
		for o := range int64(len(pr.p.log)) {
			if pr.job(o).State == state {
				want = append(want, place{pr.p, o})
			}
		}
	}
	slices.SortStableFunc(want, func(a, b place) int { return cmp.Compare(a.p.id, b.p.id) })
	if state == queentype.JobWaiting {
		slices.SortStableFunc(want, func(a, b place) int { return cmp.Compare(a.p.number, b.p.number) })
	}
	var got []queentype.Job
	for query := (queentype.JobQuery{Queue: q.name, Group: g.name, State: state, Limit: pick(s, 0, 0, 2)}); ; {
		page, err := s.broker.Jobs(s.ctx, query)
		s.must(err)
		got, query.Cursor = append(got, page.Jobs...), page.Next
		if page.Next == "" {
			break
		}
	}
	// A list leaves out a running job whose message was deleted.
	want = slices.DeleteFunc(want, func(at place) bool { return at.deleted() && q.progressIn(g, at.p).record(at.offset).replay == nil })
	if len(got) != len(want) {
		s.t.Fatalf("wrong jobs: group %q has %d %s in %s, want %v: %+v", g.name, len(got), state, q.name, want, got)
	}
	for i, at := range want {
		s.wantJob(q.progressIn(g, at.p), at.offset, &got[i])
	}
}

// checkGet finds a job by its offset or by its id, which stands for its unfinished copy or else its latest.
func (s *sequence) checkGet(pr *progress, offset int64) {
	ref, refusal := pr.ref(offset), error(nil)
	if s.chance(60) {
		ref.Offset = nil
		copies := pr.p.copiesOf(string(ref.ID))
		open := slices.DeleteFunc(slices.Clone(copies), func(at place) bool { return !unfinished(pr.job(at.offset).State) })
		offset = append(open, copies[len(copies)-1])[0].offset
		elsewhere := slices.ContainsFunc(sorted(pr.q.partitions), func(p *partition) bool { return p != pr.p && p.copies(string(ref.ID)) > 0 })
		if s.chance(50) && !(elsewhere && pr.q.wide()) {
			ref.Partition = ""
		}
		if len(open) > 1 || elsewhere && ref.Partition == "" {
			refusal = queentype.ErrInvalidRequest
		} else if !pr.knows(offset) {
			return
		}
	}
	got, err := s.broker.Job(s.ctx, ref)
	s.logf("  get %s in %q, by offset %t", ref.ID, ref.Partition, ref.Offset != nil)
	if s.wantError(err, refusal) {
		s.wantJob(pr, offset, &got)
		s.wantBlocker(pr, &got)
		if want := map[bool]string{true: pr.result(offset)}[got.State == queentype.JobFinished]; string(got.Result) != want {
			s.t.Fatalf("wrong result %s of job %s, want %s", got.Result, got.ID, want)
		}
	}
}
