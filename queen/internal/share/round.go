package share

import (
	"context"
	"errors"
	"math"
	"slices"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// round is one pass of a fetch over its partitions.
type round struct {
	*fetch
	want        store.ShareWant // Records and Bytes shrink as records are granted
	served      int             // partitions with records or an error
	limited     map[int64]bool  // the queues whose lease limit or rate is reached
	admitted    map[int64]bool  // the queues whose rate the fetch may try
	keySearches int             // partitions that the round has left after keySearchMax
	done        bool
}

// run tries each partition once, several at a time where it can. Partitions with a commit in flight come last, because
// the fetch would have to wait for that commit.
func (r *round) run(ctx context.Context) {
	var order, busy []int
	for i, p := range r.parts {
		if p.commits.Idle() {
			order = append(order, i)
		} else {
			busy = append(busy, i)
		}
	}
	order = append(order, busy...)
	parts := make([]*partition, len(order))
	for n, i := range order {
		parts[n] = r.parts[i]
	}
	for n := 0; n < len(parts) && !r.done; {
		r.checkLimits(parts[n])
		var ops []*operation
		if ctx.Err() == nil && !r.limited[parts[n].group.queue] && parts[n].hasRecords(r.want.LocksMax, r.settings.ShareReadCommitted) {
			ops = r.svc.acquireMany(ctx, parts[n:], r.request(), fetchPartitionsMax-r.served)
		}
		if len(ops) == 0 {
			ops = []*operation{r.fromOne(ctx, parts[n])}
		}
		for _, op := range ops {
			r.record(order[n], op)
			n++
		}
	}
}

// checkLimits notes when the fetch may try a partition again, if a limit keeps it from that partition's records.
func (r *round) checkLimits(p *partition) {
	queue := p.group.queue
	if r.limited[queue] || !p.hasBacklog(r.want.LocksMax, r.settings.ShareReadCommitted) {
		return
	}
	limit, wait := p.limitWait()
	if wait == 0 && !r.admitted[queue] {
		wait = p.group.rate.admit()
		r.admitted[queue] = wait == 0
	}
	if wait > 0 {
		r.limited[queue] = limit == queentype.LimitRate
		r.waitFor(limit, wait)
	}
}

func (r *round) request() operation {
	return operation{want: &r.want, committed: r.settings.ShareReadCommitted, carried: r.acks}
}

// fromOne acquires records with the partition's next commit. If the partition has records, the fetch's ack for it joins
// that commit even off the fast path, because the ack may free the locks that the acquisition needs.
func (r *round) fromOne(ctx context.Context, p *partition) *operation {
	op := r.request()
	if r.limited[p.group.queue] {
		return &op
	}
	if !p.hasRecords(math.MaxInt, op.committed) {
		r.acquireInTurn(ctx, p, &op)
		return &op
	}
	own := &carriedAck{}
	if i := slices.IndexFunc(r.acks, func(a *carriedAck) bool { return a.p == p && !a.sent }); i >= 0 {
		own = r.acks[i]
	}
	op.ack, own.sent = own.ack, true
	// share_apply may wait for a lock, so the acks for other partitions are committed first.
	if !p.triesFastPath(true) {
		r.sendAcks(ctx)
	}
	r.acquireInTurn(ctx, p, &op)
	own.ackErr = op.ackErr
	return &op
}

// record stores the result of the partition with the index i.
func (r *round) record(i int, op *operation) {
	log, state := r.parts[i].view()
	if op.records == 0 && (state.Gone || log.Queue.Deleted.Load()) {
		op.err = catalog.UnknownQueueError(queentype.QueueRef{TopicID: log.Queue.Topic})
	}
	if op.blockedByKeys {
		r.svc.cfg.Waiters.Wake(releaseSignal(log.ID)) // the next round continues at once
		r.keySearches++
		r.done = r.done || r.keySearches >= keySearchesPerRound
	}
	if errors.Is(op.err, queentype.ErrLoading) {
		op.err, r.loading = nil, true
	}
	*r.results[i] = queentype.ShareFetched{Err: op.err, Batches: op.batches, Acquired: op.ranges}
	if op.err == nil && op.records == 0 {
		if op.limited {
			r.limited[log.Queue.ID] = true
			r.waitFor(queentype.LimitLeased, pollEvery)
		} else if op.tried {
			r.checkLimits(r.parts[i])
		}
		return
	}
	if op.records > 0 {
		r.grants[i] = &op.granted
	}
	r.svc.cfg.ResponseBudget.Adjust(r.Room, 0, op.bytes)
	r.served++
	more := op.deductFrom(&r.want)
	r.done = r.done || !more || r.served >= fetchPartitionsMax || databaseFailed(op.err)
}
