//go:build long

package deliverymodel_test

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
)

// ackRequest is a request with acks for one lease.
type ackRequest struct {
	lease *lease
	acks  []ack
	plain bool // it is never part of a pop or a transaction
}

type ack struct {
	id      string
	offset  int64 // only a share member sends it
	status  queentype.AckStatus
	delayed bool
	reason  string
	result  string
	receipt bool // its attempt claims to have called complete
}

func (l *lease) acksOf(offsets []int64, status func(id string) queentype.AckStatus) (acks []ack) {
	for _, o := range offsets {
		acks = append(acks, ack{id: l.p.log[o].id, offset: o, status: status(l.p.log[o].id)})
	}
	return acks
}

// ackAny acknowledges some messages of a recent lease. They may be settled already, or not belong to it.
func (s *sequence) ackAny() {
	candidates := slices.DeleteFunc(slices.Clone(s.leases), func(l *lease) bool { return len(l.awaited()) == 0 })
	if len(candidates) == 0 || s.chance(10) {
		candidates = s.leases
	}
	if len(candidates) == 0 {
		s.popAny()
		return
	}
	l := recent(s, candidates)
	offsets := l.awaited()
	if len(offsets) == 0 || s.chance(10) {
		offsets = l.delivered
	}
	switch first := s.rand.IntN(len(offsets)); s.rand.IntN(4) {
	case 0:
		offsets = offsets[first : first+1]
	case 1, 2:
		offsets = offsets[:first+1]
	}
	if foreign := s.rand.Int64N(int64(len(l.p.log))); s.chance(15) && l.p.start == 0 && !slices.Contains(offsets, foreign) {
		offsets = pick(s, []int64{foreign}, slices.Sorted(slices.Values(append(slices.Clone(offsets), foreign))))
	}
	r := &ackRequest{lease: l}
	statuses := map[string]queentype.AckStatus{} // the acks of one id agree, because a foreign one may have the id of a leased message
	r.acks = l.acksOf(offsets, func(id string) queentype.AckStatus {
		if statuses[id] == "" {
			statuses[id] = queentype.AckCompleted
			if s.chance(40) || s.withControl && s.chance(30) {
				statuses[id] = pick(s, queentype.AckFailed, queentype.AckFailed, queentype.AckRetry, queentype.AckPostpone, queentype.AckDead, queentype.AckDead)
			}
		}
		return statuses[id]
	})
	receipts := s.withCompletions && s.chance(50)
	delayed := l.g.kind != share && s.chance(20)
	reports := s.withControl && l.g.kind != share && s.chance(70)
	for i, a := range r.acks {
		if reports && (a.status == queentype.AckFailed || a.status == queentype.AckDead) {
			r.acks[i].reason = fmt.Sprint(a.id, " in step ", s.now)
		}
		r.acks[i].receipt = receipts && a.status == queentype.AckCompleted
		if s.withControl && l.g.kind != share && a.status == queentype.AckCompleted && !receipts && s.now%3 > 0 {
			r.acks[i].result = fmt.Sprintf(`"%s in step %d"`, a.id, s.now)
		}
		r.acks[i].delayed = delayed && a.status != queentype.AckCompleted && a.status != queentype.AckDead
	}
	s.requests = append(s.requests, r)
	s.send(r)
	if s.chance(25) {
		s.run((*sequence).resendAck)
	}
}

func (s *sequence) resendAck() {
	if len(s.requests) > 0 {
		s.send(recent(s, s.requests))
	}
}

// send sends a request on its own, in a pop or in a transaction.
func (s *sequence) send(r *ackRequest) {
	l := r.lease
	s.queueName, s.groupName = l.q.name, l.g.name
	if l.g.kind == share {
		s.sendShare(r)
		return
	}
	acks := make([]queentype.Ack, len(r.acks))
	for i, a := range r.acks {
		acks[i] = queentype.Ack{TransactionID: []byte(a.id), PartitionID: l.p.id, Group: l.g.name, LeaseID: l.id, Status: a.status, Reason: a.reason, Receipt: a.receipt}
		if a.result != "" {
			acks[i].Result = []byte(a.result)
		}
		if a.delayed {
			acks[i].Delay = new(time.Hour)
		}
	}
	if s.chance(8) {
		s.sendWithoutLease(acks)
	}
	switch how := s.rand.IntN(10); {
	case (how == 0 || s.withIDs && how > 5) && !r.plain && !slices.ContainsFunc(r.acks, func(a ack) bool { return a.receipt }):
		s.transact(r, acks)
	case how <= 2 && !r.plain:
		pop := s.newPop(l.g.kind)
		pop.Acks = &queentype.PopAcks{Acks: acks}
		got, err := s.broker.Router.Pop(s.ctx, pop)
		s.acked(r, "in a pop", errorsOf(pop.Acks.Results))
		s.popped(&pop, got, err)
	default:
		s.acked(r, "alone", errorsOf(s.broker.Router.Ack(s.ctx, acks)))
	}
}

// sendWithoutLease checks that acks are refused without their lease. The later steps would notice an effect.
func (s *sequence) sendWithoutLease(acks []queentype.Ack) {
	acks = slices.Clone(acks)
	for i := range acks {
		acks[i].LeaseID = uuid.Nil
	}
	for _, got := range s.broker.Router.Ack(s.ctx, acks) {
		s.wantError(got.Err, queentype.ErrInvalidRequest)
	}
}

func errorsOf(results []queentype.Acked) (errs []error) {
	for _, a := range results {
		errs = append(errs, a.Err)
	}
	return errs
}

// transact sends acks together with a push. Both take effect, or neither.
func (s *sequence) transact(r *ackRequest, acks []queentype.Ack) {
	msgs := s.newMessages(1)
	if s.withIDs && s.chance(80) { // a recurring job
		msgs[0].ID, msgs[0].Partition = []byte(pick(s, r.acks...).id), pick(s, r.lease.p.name, msgs[0].Partition)
	}
	tx := queentype.Transaction{Operations: []queentype.Operation{enginetest.PushOp(msgs...)}}
	for i := range acks {
		tx.Operations = append(tx.Operations, queentype.Operation{Ack: &acks[i]})
	}
	got, err := s.broker.Router.Transact(s.ctx, tx)
	s.must(err)
	originals := s.originalsOf(&msgs[0])
	if got.Reason == queentype.RollbackDuplicate {
		s.logf("transaction with the acks %v and the duplicate %s to %s/%s", r.acks, msgs[0].ID, msgs[0].Queue, msgs[0].Partition)
		if q := s.queues[msgs[0].Queue]; q != nil && slices.ContainsFunc(originals, r.releases) {
			originals = append(originals, q.sharedOriginals(string(msgs[0].ID))...) // the next one takes its place
		}
		s.wantDuplicate(got.Pushed[0], slices.DeleteFunc(originals, r.releases)...)
		return
	}
	if got.Err != nil && len(originals) > 0 && !s.queues[s.queueName].options.DedupUntilCompleted {
		s.t.Fatalf("the transaction was not rolled back for its duplicate: %v", got.Err)
	}
	s.acked(r, inTransaction, slices.Repeat([]error{got.Err}, len(acks)))
	if got.Err == nil {
		s.now++ // the message is newer than anything that this step has subscribed to
		s.stored(&msgs[0], got.Pushed[0])
	}
}

// releases reports whether the request is certain to end the deduplication of a message, as the last
// group to finish it.
func (r *ackRequest) releases(at place) bool {
	l := r.lease
	targets := l.targets(r)
	i := slices.Index(targets, at.offset)
	if !l.q.options.DedupUntilCompleted || at.p != l.p || i < 0 || l.overtaken || slices.Contains(targets, noTarget) || l.canceled != nil {
		return false
	}
	waits := func(g *group) bool { return g != l.g && !l.q.progressIn(g, at.p).record(at.offset).done }
	return (r.acks[i].status == queentype.AckCompleted || r.acks[i].status == queentype.AckDead) && !slices.ContainsFunc(sorted(l.q.groups), waits) && !l.q.awaitsWorker()
}

func (s *sequence) sendShare(r *ackRequest) {
	l := r.lease
	if s.queues[l.q.name] != l.q || l.q.partitions[l.p.name] != l.p {
		return // a Kafka client names its topic by id, and its partition by number
	}
	acks := queentype.ShareAcks{Partition: enginetest.At(l.q.name, l.p.number)}
	for i, a := range r.acks {
		t := queentype.ShareRelease
		switch a.status {
		case queentype.AckCompleted:
			t = queentype.ShareAccept
		case queentype.AckDead:
			t = queentype.ShareReject
		default:
			r.acks[i].status = queentype.AckRetry
		}
		acks.Batches = append(acks.Batches, queentype.ShareAckBatch{First: a.offset, Last: a.offset, Types: []queentype.ShareAckType{t}})
	}
	got, err := s.broker.ShareFetch(s.ctx, queentype.ShareFetchRequest{
		Consumer: queentype.ShareConsumer{Group: l.g.name, Member: l.id.String(), Session: l.id}, Acks: []queentype.ShareAcks{acks},
	})
	s.must(err)
	s.acked(r, "by a share member", slices.Repeat(got.AckErrs, len(r.acks)))
}

// noTarget stands for an ack whose message does not await one.
const noTarget = -1

const inTransaction = "in a transaction"

// awaited returns the offsets for which the lease has yet to send an ack.
func (l *lease) awaited() []int64 {
	return slices.Sorted(slices.Values(slices.Concat(l.open, l.canceled)))
}

// targets returns the offset that each ack is meant for: the message with its id that awaits an ack.
func (l *lease) targets(r *ackRequest) (offsets []int64) {
	awaited := l.awaited()
	for _, a := range r.acks {
		at := slices.IndexFunc(awaited, func(o int64) bool {
			return l.p.log[o].id == a.id && !slices.Contains(offsets, o) && (l.g.kind != share || o == a.offset)
		})
		offsets = append(offsets, noTarget)
		if at >= 0 {
			offsets[len(offsets)-1] = awaited[at]
		}
	}
	return offsets
}

// acked checks the results of a request, and applies the acks that have succeeded.
func (s *sequence) acked(r *ackRequest, how string, errs []error) {
	l := r.lease
	s.logf("ack %v %s, for group %q in %s/%s %v: %v", r.acks, how, l.g.name, l.q.name, l.p.name, l.delivered, errs)
	if s.queues[l.q.name] != l.q {
		return // the rows of a deleted queue may still take acks
	}
	targets := l.targets(r)
	// A request with a stale ack may be refused whole, and so may a late one after the next lease.
	mayFail := slices.Contains(targets, noTarget) || l.overtaken
	canceled := slices.DeleteFunc(slices.Clone(targets), func(o int64) bool { return !slices.Contains(l.canceled, o) })
	if len(canceled) > 0 && (how == inTransaction || l.g.kind == share && len(canceled) == len(targets)) {
		if errs[0] == nil {
			s.t.Fatalf("canceled job: the request succeeded, although it has the acks of the offsets %v", canceled)
		}
		return
	}
	// A share member's ack is not ignored once its record has been replayed.
	mayFail = mayFail || l.g.kind == share && slices.ContainsFunc(canceled, func(o int64) bool { return !l.record(o).done })
	var settled []ack
	for i, a := range r.acks {
		switch err := errs[i]; {
		case err != nil && !errors.Is(err, queentype.ErrLeaseLost) && !errors.Is(err, queentype.ErrUnresolvable) && !errors.Is(err, queentype.ErrRecordState):
			s.t.Fatalf("the ack of %s failed: %v", a.id, err)
		case slices.Contains(canceled, targets[i]) && l.g.kind != share:
			if l.q.completed(l.g.name, place{l.p, targets[i]}) {
				if err != nil && !l.overtaken {
					s.t.Fatalf("completed job: the ack of %s at offset %d got %v", a.id, targets[i], err)
				}
			} else if err == nil || !l.overtaken && !errors.Is(err, queentype.ErrJobCanceled) {
				s.t.Fatalf("canceled job: the ack of %s at offset %d got %v", a.id, targets[i], err)
			}
			if !mayFail && len(l.open) > 0 || !slices.Contains(s.storedCanceled(l), targets[i]) {
				a.offset = targets[i]
				settled = append(settled, a)
			}
		case slices.Contains(canceled, targets[i]):
		case err != nil && !mayFail:
			s.t.Fatalf("the ack of %s was refused, although offset %d awaits it", a.id, targets[i])
		case err != nil:
		case targets[i] != noTarget:
			a.offset = targets[i]
			if a.receipt && !l.q.completed(l.g.name, place{l.p, a.offset}) {
				a.status, a.reason = queentype.AckFailed, "complete was called, but its transaction did not commit"
			}
			settled = append(settled, a)
		case how == inTransaction && !slices.ContainsFunc(settled, func(other ack) bool { return other.id == a.id }):
			s.t.Fatalf("a transaction has committed with a repeated ack of %s", a.id)
		case !l.repeats(a):
			s.t.Fatalf("ack outside its lease: the ack of %s succeeded, but the lease has no such message", a.id)
		}
	}
	l.settle(settled)
	if l.p.start > 0 {
		s.sweep(l.progress) // depth counts the retry of a deleted message until then
	}
}

// repeats reports whether an ack has nothing to settle: its lease has delivered a message with that
// id, or its ordered group has finished one.
func (l *lease) repeats(a ack) bool {
	for o, r := range l.records {
		if l.p.log[o].id == a.id && (slices.Contains(l.delivered, o) || r.done && l.g.kind == ordered) {
			return true
		}
	}
	return false
}

// settle applies the acks for open offsets of the lease.
func (l *lease) settle(acks []ack) {
	for _, o := range l.open {
		later := slices.ContainsFunc(acks, func(a ack) bool { return a.offset > o && a.status == queentype.AckCompleted })
		if later && l.g.kind != share && l.q.options.CumulativeAck && !slices.ContainsFunc(acks, func(a ack) bool { return a.offset == o }) {
			acks = append(acks, ack{offset: o, status: queentype.AckCompleted})
		}
	}
	returned := false
	for _, a := range acks {
		l.open = slices.DeleteFunc(l.open, func(o int64) bool { return o == a.offset })
		if i := slices.Index(l.canceled, a.offset); i >= 0 {
			l.canceled = slices.Delete(l.canceled, i, i+1)
			continue
		}
		r := l.record(a.offset)
		r.lastError = cmp.Or(a.reason, r.lastError)
		if l.g.kind == ordered && !l.live && r.replay == nil {
			r.deliveries++
		}
		if a.status == queentype.AckFailed {
			r.failures++
		}
		switch {
		case a.status == queentype.AckCompleted:
			l.finish(a.offset)
			l.g.setResult(place{l.p, a.offset}, a.result)
		case a.status == queentype.AckDead:
			l.deadLetter(a.offset)
		case a.status == queentype.AckFailed && (r.failures > l.q.options.RetryLimit || l.exhausted(r)):
			held := l.giveUp(a.offset)
			returned = returned || held
		default:
			returned = true
			l.giveBack(a)
		}
	}
	if returned && l.g.kind == ordered && l.live {
		l.live = false
		for _, o := range l.open {
			r := l.record(o)
			r.lease = nil
			if r.replay == nil {
				r.deliveries-- // unless a late ack returns it
			}
		}
	}
}

func (l *lease) giveBack(a ack) {
	r := l.record(a.offset)
	if a.status == queentype.AckPostpone {
		r.deliveries, r.last = r.deliveries-1, false
	}
	if l.g.kind == ordered && r.replay == nil {
		l.paused = l.paused || a.delayed
		l.dropDelay()
	} else {
		r.delayed, r.everDelayed = a.delayed, r.everDelayed || a.delayed
	}
	l.release(a.offset)
}
