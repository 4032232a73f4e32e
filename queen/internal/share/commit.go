package share

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/model"
	"queenmq/store"
)

const (
	// Other brokers may take the proposed records first, so a proposal has spare ones. Their
	// number doubles with each lost race.
	spareRecordsMin = 32
	spareBytes      = 256 << 10
	spareDoublings  = 6
)

// operation is one request's part of a commit. It has a leaseAck, or any of an ack, a fastAck and a want.
type operation struct {
	ack       *store.ShareAck
	want      *store.ShareWant
	committed bool // acquire only committed records
	attempt   int
	leaseAck  *store.CursorAck
	fastAck   *FastAck

	// The results:
	ackErr     error // of ack or leaseAck
	leaseAcked store.Acked
	err        error     // of want
	proposed   bool      // records were read for want
	limited    bool      // the group has reached the queue's lease limit
	ripe       time.Time // see proposal.ripe
	granted
}

// acquire runs op, and repeats its acquisition while it only loses races or passes holes.
func (svc *Service) acquire(ctx context.Context, p *partition, op *operation) {
	svc.run(ctx, p, op)
	for op.err == nil && op.records == 0 && op.proposed && !op.limited && op.want.First && ctx.Err() == nil && p.hasRecords(op.want.LocksMax, op.committed) {
		*op = operation{want: op.want, committed: op.committed, attempt: op.attempt + 1, ackErr: op.ackErr}
		svc.Undos.Await(ctx, p.Group)
		svc.run(ctx, p, op)
	}
}

// run commits op with the partition's other waiting operations. It returns when that is done, even
// if ctx is canceled.
func (svc *Service) run(ctx context.Context, p *partition, op *operation) {
	p.commits.Do(context.WithoutCancel(ctx), op)
}

// commit serves operations with one SQL call, or with none if there is nothing to write.
func (svc *Service) commit(ctx context.Context, p *partition, ops []*operation) {
	svc.commitLeaseAcks(ctx, ops)
	_, before := p.view()
	call := &store.ShareCall{ShareKey: p.ShareKey, Kind: p.kind, Reset: before.Reset, Epoch: before.StoredEpoch}
	var acking, wanting []*operation
	var fastAcks []*FastAck
	for _, op := range ops {
		if op.fastAck != nil {
			fastAcks, call.Done = append(fastAcks, op.fastAck), append(call.Done, op.fastAck.RangeAck)
		}
		if op.ack != nil {
			acking, call.Acks = append(acking, op), append(call.Acks, *op.ack)
		}
		if op.want != nil {
			wanting = append(wanting, op)
		}
	}
	defer svc.trimReadAhead(p)
	offer := svc.propose(ctx, p, &before, wanting, call)
	if call.Acks == nil && call.Done == nil && call.Wants == nil {
		return
	}
	id, requested := uuid.Must(uuid.NewV7()), time.Now()
	result, err := svc.apply(ctx, p, id, call)
	settleFastAcks(fastAcks, &result, err)
	if err != nil {
		for _, op := range slices.Concat(acking, wanting) {
			op.err = err
			if op.ack != nil {
				op.ackErr = err
			}
		}
		return
	}
	for i, op := range acking {
		if !result.Acked[i] {
			op.ackErr = fmt.Errorf("%w; it has expired, or the record was already acknowledged", model.ErrRecordState)
		}
	}
	for i, grants := range result.Grants {
		op := wanting[i]
		op.limited = result.Limited
		if len(grants) > 0 {
			op.granted = offer.collect(grants, result.Expiries[i])
			op.origin, op.requested = attemptOf(id, call, i), requested
		}
	}
	refused := result.Limited || result.State.Paused // waking would only repeat the call
	if !refused && (len(result.State.Available) > 0 || len(result.State.Retries) > 0) || result.State.Unfinished < before.Unfinished {
		svc.cfg.Waiters.Wake(releaseSignal(p.Partition))
	}
}

// propose reads records for the operations and adds their wants to call, if it found any offset.
func (svc *Service) propose(ctx context.Context, p *partition, state *snapshot, wanting []*operation, call *store.ShareCall) *proposal {
	if len(wanting) == 0 || state.Kind != p.kind {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, svc.cfg.Retrier.CallTimeout)
	defer cancel()
	log, _ := p.view()
	committed := slices.ContainsFunc(wanting, func(op *operation) bool { return op.committed })
	p.readAhead.use(state.StoredEpoch, committed)
	offer := &proposal{reader: svc.cfg.Reader, db: svc.db, log: log, cache: &p.readAhead, state: state, demands: svc.demands(wanting)}
	if p.kind == store.GroupUnordered {
		options := log.Queue.Describe().Options
		offer.decode, offer.delay = true, time.Duration(options.DelaySeconds)*time.Second
		if options.CumulativeAck {
			offer.ids = map[string]bool{}
		}
	}
	end := state.Next // of the new records
	var retries [][2]int64
	if call.Acks != nil || call.Done != nil || state.Unfinished < int64(wanting[0].want.LocksMax) {
		end, retries = readableEnd(log, committed), state.Retries[:min(len(state.Retries), retriesWanted(wanting))]
	}
	// Due retries and new records take turns, so that neither can starve the other.
	p.newFirst = !p.newFirst && len(retries) > 0 && state.Next < end
	var err error
	if p.newFirst {
		err = offer.addAll(ctx, nil, end)
	}
	if !p.newFirst || len(offer.Firsts) == 0 && len(retries) > 0 {
		offer.demands, offer.ripe = svc.demands(wanting), time.Time{}
		err = offer.addAll(ctx, retries, end)
	}
	call.Proposal = offer.ShareProposal
	for _, op := range wanting {
		op.ripe, op.proposed = offer.ripe, len(offer.Firsts) > 0
		if op.proposed {
			call.Wants = append(call.Wants, *op.want)
		} else {
			op.err = err // only once the records before the failure are delivered
		}
	}
	return offer
}

// retriesWanted returns how many due retries to propose. There are no spare ones until a race is
// lost, because a proposed retry becomes available, and then goes ahead of all new records.
func retriesWanted(wanting []*operation) (n int) {
	for _, op := range wanting {
		n += min(op.want.Records, op.want.LocksMax) << min(op.attempt, spareDoublings)
	}
	return n
}

func (svc *Service) demands(wanting []*operation) (demands []demand) {
	records, attempt := 0, 0
	for _, op := range wanting {
		d := demand{min(op.want.Records, op.want.LocksMax), op.want.Bytes}
		demands, records, attempt = append(demands, d), records+d.records, max(attempt, op.attempt)
	}
	if n := min(attempt, spareDoublings); n > 0 || !svc.cfg.Brokers.Alone() {
		demands = append(demands, demand{max(records, spareRecordsMin) << n, spareBytes << n})
	}
	return demands
}

// apply runs the call until its outcome is known, then stores the dead letters that it caused.
func (svc *Service) apply(ctx context.Context, p *partition, id uuid.UUID, call *store.ShareCall) (result store.ShareResult, err error) {
	requested, unknown := time.Now(), false
	err = svc.cfg.Retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
		result, err = svc.db.ApplyShare(ctx, id, call)
		unknown = unknown || errors.Is(err, store.ErrOutcomeUnknown)
		return err
	})
	for i := range call.Wants {
		if unknown && (err != nil || len(result.Grants[i]) == 0) { // a retry omits expired grants
			svc.Undos.Add(p.Group, svc.undoCall(attemptOf(id, call, i)))
		}
	}
	if err != nil {
		svc.Invalidate(p.ShareKey)
		return result, dbcall.Wrap("acquire or acknowledge records", err)
	}
	svc.metrics.count(call, &result)
	log, _ := p.view()
	svc.cfg.OnConsume(log)
	svc.observe(p, result.State, requested)
	if result.Rejected {
		if err := svc.sweep(ctx, p.ShareKey); err != nil {
			svc.cfg.Log.Debug("storing rejected records failed; the sweep will retry", "error", err)
		}
	}
	return result, nil
}

func (svc *Service) trimReadAhead(p *partition) {
	_, s := p.view()
	lowest := s.Next
	if len(s.Available) > 0 {
		lowest = s.Available[0][0]
	}
	for _, r := range s.Retries {
		lowest = min(lowest, r[0])
	}
	p.readAhead.trim(lowest, &svc.readAheadBytes)
}
