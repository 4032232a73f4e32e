package share

import (
	"context"
	"slices"
	"time"

	"github.com/google/uuid"

	"queenmq/store"
)

const (
	// A proposal includes spare records, because another broker may acquire the proposed records first, or they may
	// have to wait for their keys. The spare amount doubles with each attempt that acquires nothing, at most
	// spareDoublings times.
	spareRecordsMin = 32
	spareBytes      = 256 << 10
	spareDoublings  = 6
)

// operation is one request's part of a commit. It has a leaseAck, or any of an ack, a fastAck and a want.
type operation struct {
	ack       *store.ShareAck
	want      *store.ShareWant
	committed bool   // acquire only committed records
	order     string // acquire only if the group has this order; see hasOrder
	attempt   int
	leaseAck  *store.CursorAck
	fastAck   *FastAck
	carried   []*carriedAck

	// The commit sets the remaining fields.
	sent          bool  // a SQL call has decided the operation, so it must not be sent again
	ackErr        error // the error of ack or leaseAck
	leaseAcked    store.Acked
	err           error     // the error of the acquisition
	busy          bool      // the operation was skipped, because the partition had a commit in flight
	tried         bool      // the operation was part of a write
	proposed      bool      // records were read for want
	blockedByKeys bool      // all records so far wait for their keys, and time ran out before the rest were tried
	limited       bool      // the group has reached the queue's lease limit
	delayEnd      time.Time // see proposal.delayEnd
	granted
}

// carriedAck is an ack that waits to share the commit of an acquisition, possibly in another partition. That happens
// only if both take the fast path. Otherwise the ack stays unsent, and its request must send it separately.
type carriedAck struct {
	p *partition
	operation
}

// write combines operations in one partition into the arguments and the result of one call of share_apply. The fast
// path commits several writes at once.
type write struct {
	p        *partition
	id       uuid.UUID
	call     store.ShareCall
	before   snapshot
	ops      []*operation
	wanting  []*operation // the operation of each element of call.Wants, unless that is empty
	offer    *proposal
	plan     *plan // nil if the write cannot take the fast path
	grantMax int   // the result of that function
	optional bool  // if the fast path skips the write, it is not sent to share_apply

	applied          bool
	fast             bool  // the fast path has applied it
	unknown          bool  // the response of an attempt was lost
	fastErr          error // the error of the fast-path call
	result           store.ShareResult
	unfinishedBefore int64 // an upper bound on the records that were unfinished before the commit
}

// acquire runs op, and repeats its acquisition while nothing is granted although the partition has more records. That
// happens when another broker was faster, or when the proposal had only holes and records that wait for their keys.
func (svc *RecordLocks) acquire(ctx context.Context, p *partition, op *operation) {
	began := time.Now()
	svc.run(ctx, p, op)
	for op.shouldRetry(ctx, p) {
		if _, s := p.view(); s.KeyOrder && op.attempt > spareDoublings && time.Since(began) > keySearchMax {
			op.blockedByKeys = true
			return
		}
		*op = operation{want: op.want, committed: op.committed, order: op.order, attempt: op.attempt + 1, carried: op.carried, ackErr: op.ackErr}
		svc.Undos.Await(ctx, p.Group)
		svc.run(ctx, p, op)
	}
}

// shouldRetry reports whether acquire should propose further records after op has run.
func (op *operation) shouldRetry(ctx context.Context, p *partition) bool {
	switch {
	case op.err != nil, op.records > 0:
		// The operation has a result.
		return false
	case !op.proposed, op.limited:
		// There was nothing to propose, or the lease limit refuses any record. A retry would end the same way.
		return false
	case !op.want.First:
		// The response has records from another partition, which a retry would delay.
		return false
	default:
		return ctx.Err() == nil && p.hasRecords(op.want.LocksMax, op.committed)
	}
}

// run commits op with the partition's other waiting operations. It returns when that is done, even
// if ctx is canceled. An extra operation is skipped if the partition has a commit in flight, which may wait for a lock.
func (svc *RecordLocks) run(ctx context.Context, p *partition, op *operation) {
	ctx = context.WithoutCancel(ctx)
	if !op.isExtra() {
		p.commits.Do(ctx, op)
		return
	}
	op.busy = !p.commits.TryLock()
	if !op.busy {
		defer p.commits.Unlock()
		svc.commit(ctx, p, []*operation{op})
	}
}

// isExtra reports whether op only adds records to a response that has some already. It must not wait for a lock, because
// the locks on those records are running out.
func (op *operation) isExtra() bool {
	return op.want != nil && !op.want.First && op.ack == nil && op.fastAck == nil
}

// commit serves a partition's waiting operations. It makes no SQL call if there is nothing to write.
func (svc *RecordLocks) commit(ctx context.Context, p *partition, ops []*operation) {
	svc.commitLeaseAcks(ctx, ops)
	defer svc.trimReadAhead(p)
	w := svc.prepare(ctx, p, ops...)
	if w.call.Acks == nil && w.call.Done == nil && w.call.Wants == nil {
		return
	}
	var carried []*write
	for _, op := range ops {
		carried = append(carried, svc.prepareCarried(ctx, p.group, op.carried)...)
	}
	// share_apply may wait for a lock, so the carried acks are committed first.
	if w.plan == nil {
		svc.apply(ctx, carried)
		carried = nil
	}
	svc.apply(ctx, append([]*write{w}, carried...))
}

// prepare builds the write for ops. If any of them has a want, the caller must be running the partition's commit or
// have locked p.commits, because a proposal uses p.readAhead and p.newFirst.
func (svc *RecordLocks) prepare(ctx context.Context, p *partition, ops ...*operation) *write {
	w := &write{p: p, id: uuid.Must(uuid.NewV7()), ops: ops}
	log, before := p.view()
	w.before = before
	w.call = store.ShareCall{ShareKey: p.ShareKey, Kind: p.kind, Reset: w.before.Reset, Epoch: w.before.StoredEpoch}
	for _, op := range ops {
		op.tried = true
		if op.fastAck != nil {
			w.call.Done = append(append(w.call.Done, op.fastAck.RangeAck), op.fastAck.more...)
		}
		if op.ack != nil {
			w.call.Acks = append(w.call.Acks, *op.ack)
		}
		if op.want != nil && w.before.hasOrder(op.order) {
			w.wanting = append(w.wanting, op)
		}
	}
	w.grantMax = grantMax(&log.Queue.Desc.Load().Options, &w.before, &w.call)
	w.offer = svc.propose(ctx, w)
	if p.triesFastPath(len(w.call.Wants) > 0) {
		w.plan = planOf(&w.call, w.before.Unfinished)
	}
	return w
}

// prepareCarried returns the writes of the unsent acks that can take the fast path of g.
func (svc *RecordLocks) prepareCarried(ctx context.Context, g *group, acks []*carriedAck) (writes []*write) {
	for _, a := range acks {
		if a.sent || a.p.group != g {
			continue
		}
		w := svc.prepare(ctx, a.p, &a.operation)
		if w.plan != nil {
			w.optional, writes = true, append(writes, w)
		}
	}
	return writes
}

// propose reads records for the operations of w. If it finds any offset to propose, it adds their wants to the call.
func (svc *RecordLocks) propose(ctx context.Context, w *write) *proposal {
	p, state, wanting, call := w.p, &w.before, w.wanting, &w.call
	if len(wanting) == 0 || state.Kind != p.kind {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, svc.cfg.Retrier.CallTimeout)
	defer cancel()
	log, _ := p.view()
	committed := slices.ContainsFunc(wanting, func(op *operation) bool { return op.committed })
	p.readAhead.use(state.StoredEpoch, committed)
	offer := &proposal{reader: svc.cfg.Reader, db: svc.db, log: log, cache: &p.readAhead, state: state, demands: svc.demands(w)}
	if state.KeyOrder {
		offer.keys, offer.Offsets, offer.Keys = map[int64]bool{}, []int64{}, []int64{}
		_, offer.cacheLimit = p.readAhead.limits(&svc.readAheadBytes)
	}
	if p.kind == store.GroupUnordered {
		options := log.Queue.Describe().Options
		offer.decode, offer.delay = true, time.Duration(options.DelaySeconds)*time.Second
	}
	end := state.Next // new records are proposed below this offset
	var retries [][2]int64
	mayFreeLocks := call.Acks != nil || call.Done != nil
	if mayFreeLocks || state.Unfinished < int64(wanting[0].want.LocksMax) {
		end, retries = readableEnd(log, committed), state.Retries[:min(len(state.Retries), retriesWanted(w))]
	}
	// Due retries and new records take turns, so that neither can starve the other.
	p.newFirst = !p.newFirst && len(retries) > 0 && state.Next < end
	var err error
	if p.newFirst {
		err = offer.addAll(ctx, nil, end)
	}
	if !p.newFirst || len(offer.Firsts) == 0 && len(retries) > 0 {
		offer.demands, offer.delayEnd = svc.demands(w), time.Time{}
		err = offer.addAll(ctx, retries, end)
	}
	call.Proposal = offer.ShareProposal
	for _, op := range wanting {
		op.delayEnd, op.proposed = offer.delayEnd, len(offer.Firsts) > 0
		if op.proposed {
			call.Wants = append(call.Wants, w.cut(op.want))
		} else {
			op.err = err // a read error is reported only once the records before it have been delivered
		}
	}
	return offer
}

// retriesWanted returns how many due retries to propose. The first attempt proposes no spare retries, because a
// proposed retry becomes available even if it is not granted, and then goes ahead of all new records.
func retriesWanted(w *write) (n int) {
	for _, op := range w.wanting {
		n += min(op.want.Records, op.want.LocksMax, w.grantMax) << min(op.attempt, spareDoublings)
	}
	return n
}

// cut returns a want that asks for no more than the partition's limits probably allow.
func (w *write) cut(want *store.ShareWant) store.ShareWant {
	own := *want
	if own.Records >= w.grantMax {
		own.Records, own.Exact = w.grantMax, true
	}
	return own
}

func (svc *RecordLocks) demands(w *write) (demands []demand) {
	state, records, attempt := &w.before, 0, 0
	for _, op := range w.wanting {
		d := demand{records: min(op.want.Records, op.want.LocksMax, w.grantMax), bytes: op.want.Bytes}
		demands, records, attempt = append(demands, d), records+d.records, max(attempt, op.attempt)
	}
	// Spare records cost more with order by key, because SQL looks up the key of each one.
	if state.KeyOrder && attempt == 0 {
		records /= 3
	}
	if n := min(attempt, spareDoublings); n > 0 || !svc.cfg.Brokers.Alone() || state.KeyOrder && state.Waiting > 0 {
		demands = append(demands, demand{max(records, spareRecordsMin) << n, spareBytes << n, true})
	}
	return demands
}

func (svc *RecordLocks) trimReadAhead(p *partition) {
	_, s := p.view()
	p.readAhead.trim(&s, &svc.readAheadBytes)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.trimmedAt = time.Now()
}
