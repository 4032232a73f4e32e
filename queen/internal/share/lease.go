package share

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// responseSizeFactor is the memory per byte of a message: the message and its JSON encoding.
const responseSizeFactor = 2

// LeaseRequest asks for messages for an unordered HTTP group.
type LeaseRequest struct {
	Group           string // the group's name as stored in PostgreSQL
	Order           string // the order that the group must have; empty accepts any
	Lease           uuid.UUID
	Duration        time.Duration // 0: each queue's lease time
	Partitions      []*catalog.Partition
	Batch, MaxBytes int // limits for all partitions together
	Room            *queentype.AnswerRoom
	Ack             *FastAck // an optional ack of the same group; sent only if there is a commit to share
	Forwarded       bool     // the client is at another broker, which will count a last attempt
}

// PartitionState says whether a group can lease more from a partition after a call of Lease, and if not, why.
// It does not say whether that call got messages: it may have taken the last ones, or reached the limit with them.
type PartitionState uint8

const (
	// MayHaveMore means that nothing is known to prevent another lease. Either messages are left, or the
	// cached state is too old to tell, or the attempt failed.
	MayHaveMore PartitionState = iota
	// Drained means that PostgreSQL has confirmed that no further message is available, or that the queue is deleted.
	Drained
	// Limited means that the group has messages left, but has reached Leased.Limit.
	Limited
	// Paused means that the group is paused in the queue.
	Paused
	// Unsubscribed means that the group was deleted, or has another kind or order than the request needs.
	Unsubscribed
)

// Leased is the result of Lease for one partition.
type Leased struct {
	Messages []queentype.StoredMessage
	Err      error // why this partition could not be read

	State PartitionState
	Limit queentype.Limit // set if State is Limited
	// Due is the time until that limit ends, or in a drained partition until a lease or delay does. It is 0 if there is no such time.
	Due time.Duration

	// If Messages is a last attempt, one of these two is set.
	Counted   bool                // the attempt has been counted; see MaySend
	Uncounted *store.ShareAttempt // the request is Forwarded, and the client's broker must call ConfirmLast

	// BlockedByKeys means that every message tried so far waits for its key, and that time ran out before the
	// rest were tried. It is independent of State, because another request may drain the partition meanwhile.
	BlockedByKeys bool
	// PopTogether means that concurrent pops should share this partition instead of spreading over others.
	PopTogether bool
}

// Lease locks messages without waiting. It returns a result for each partition that it tried,
// in order. After an error, the caller must release the lease.
func (svc *RecordLocks) Lease(ctx context.Context, r LeaseRequest) (out []Leased, err error) {
	limit, err := svc.responseLimit(ctx, r.Room, responseSizeFactor*r.MaxBytes)
	if err != nil {
		return nil, err
	}
	want := store.ShareWant{
		Member: r.Lease.String(), Records: r.Batch, Exact: true, Bytes: limit / responseSizeFactor, First: true, LocksMax: store.AckedMax,
		Confirm: true,
	}
	l := &leasing{svc: svc, LeaseRequest: &r, began: time.Now(), want: want}
	if r.Ack != nil {
		p := svc.enterCached(store.ShareKey{Partition: r.Ack.Partition, Group: r.Group})
		if p != nil {
			defer svc.leave(p)
			l.carried = []*carriedAck{{p, operation{fastAck: r.Ack}}}
		}
	}
	if err := l.run(ctx); err != nil {
		return nil, err
	}
	out, grants := l.results, l.grants
	for i := range grants {
		if grants[i].records == 0 {
			continue
		}
		if r.Forwarded && grants[i].lastAttempt {
			svc.Undos.Await(ctx, r.Group)
			out[i].Uncounted = grants[i].origin
			continue
		}
		send, err := svc.confirm(ctx, &grants[i])
		if err != nil {
			return nil, err
		}
		if send {
			out[i].Counted = grants[i].counted
		} else {
			out[i].Messages = nil
		}
	}
	return out, nil
}

// leasing is the state of one call of Lease.
type leasing struct {
	*LeaseRequest
	svc     *RecordLocks
	began   time.Time
	want    store.ShareWant // Records and Bytes shrink as messages are granted
	carried []*carriedAck   // Ack, while it may share the commit of another partition

	// results and grants have an entry for each partition tried so far.
	results []Leased
	grants  []granted
	done    bool
}

// run tries the partitions in order, several at a time where it can.
func (l *leasing) run(ctx context.Context) error {
	for !l.done && len(l.results) < len(l.Partitions) {
		rest := l.Partitions[len(l.results):]
		options := rest[0].Queue.Describe().Options
		l.want.LockMs = cmp.Or(l.Duration, time.Duration(options.LeaseSeconds)*time.Second).Milliseconds()
		l.want.DeliveriesMax, l.want.DeadLetter = options.MaxDeliveries, true
		var parts []*partition
		// Each partition probably has a message, so more partitions than wanted messages would be of no use.
		for _, log := range rest[:min(len(rest), l.want.Records, fastWritesMax)] {
			if log.Queue != rest[0].Queue {
				break
			}
			parts = append(parts, l.svc.enter(log, l.Group, store.GroupUnordered))
		}
		ops, err := l.fromMany(ctx, parts)
		if len(ops) == 0 && err == nil {
			ops = []*operation{l.fromOne(ctx, parts[0])}
		}
		for i, op := range ops {
			if databaseFailed(op.err) {
				err = op.err
			}
			l.record(parts[i], op)
		}
		l.svc.leave(parts...)
		if err != nil {
			return err
		}
		if options.HasRates() && !l.want.First { // the jobs count as started, so they must not wait for many more commits
			l.done = l.done || time.Since(l.began) > options.StartWithin()/8
		}
	}
	return nil
}

// fromMany tries to lease from several partitions with one fast-path call. It returns an operation for each of the
// leading partitions that it has dealt with, including empty ones; see acquireMany.
func (l *leasing) fromMany(ctx context.Context, parts []*partition) ([]*operation, error) {
	if _, atRate := parts[0].group.rate.wait(); len(parts) == 1 || atRate {
		return nil, nil
	}
	if err := l.svc.refresh(ctx, time.Time{}, parts...); err != nil {
		return nil, err
	}
	empty := slices.DeleteFunc(slices.Clone(parts), func(p *partition) bool { return p.hasRecords(l.want.LocksMax, true) })
	if err := l.svc.refresh(ctx, l.began, empty...); err != nil {
		return nil, err
	}
	return l.svc.acquireMany(ctx, parts, operation{want: &l.want, committed: true, order: l.Order, carried: l.carried}, len(parts)), nil
}

// fromOne leases from one partition. It uses the cached state first. If that yields nothing, it tries again with a
// state that was read after the request began.
func (l *leasing) fromOne(ctx context.Context, p *partition) (op *operation) {
	for _, since := range [...]time.Time{{}, l.began} {
		op = &operation{want: &l.want, committed: true, order: l.Order, carried: l.carried}
		if l.Ack != nil && l.Ack.Partition == p.Partition {
			op.carried, l.carried = nil, nil
			if !l.Ack.Sent {
				op.fastAck = l.Ack
			}
		}
		op.err = l.svc.refresh(ctx, since, p)
		if op.err == nil && p.hasRecords(l.want.LocksMax, true) {
			l.svc.acquire(ctx, p, op)
		}
		if !l.needsFreshState(ctx, op) {
			break
		}
	}
	return op
}

// needsFreshState reports whether op may have found nothing only because the cached state was out of date.
func (l *leasing) needsFreshState(ctx context.Context, op *operation) bool {
	switch {
	case op.err != nil, op.records > 0:
		// The operation has a result.
		return false
	case op.limited:
		// PostgreSQL itself has refused the lease.
		return false
	case op.busy:
		// The partition is left for a later request.
		return false
	case op.blockedByKeys:
		// The request has used up its time in this partition.
		return false
	case op.proposed:
		// SQL granted none of the proposed messages. Another attempt is worthwhile only while the
		// response is empty and the client still waits.
		return l.want.First && ctx.Err() == nil
	default:
		// The cached state showed nothing to propose.
		return true
	}
}

// record adds the result of a partition, and decides whether to try further partitions.
func (l *leasing) record(p *partition, op *operation) {
	log, s := p.view()
	out := Leased{Messages: op.messages, Err: op.err, BlockedByKeys: op.blockedByKeys}
	out.PopTogether = op.records > 0 && l.shouldPopTogether(log, &s)
	out.Limit, out.Due = l.limitAfter(p, op, &s)
	if out.Limit != "" {
		out.State = Limited
		l.svc.CountWait(out.Limit)
	} else {
		out.State, out.Due = l.stateAfter(p, op, &s)
	}
	l.svc.cfg.ResponseBudget.Adjust(l.Room, 0, responseSizeFactor*op.bytes)
	l.results, l.grants = append(l.results, out), append(l.grants, op.granted)
	more := op.deductFrom(&l.want)
	l.done = l.done || !more || out.endsRequest()
}

// shouldPopTogether reports whether a partition has a backlog for many pops, while order by key keeps it off the
// fast path. It then cannot share a commit with other partitions, but the pops that choose it can share one.
func (l *leasing) shouldPopTogether(log *catalog.Partition, s *snapshot) bool {
	offFastPath := s.KeyOrder && (s.Waiting > 0 || len(s.Available) > 0)
	return offFastPath && readableEnd(log, true)-s.Next >= int64(togetherBatches*l.Batch)
}

// limitAfter returns Leased.Limit and Leased.Due for a partition whose cached state after op is s, or nothing if no limit
// is reached. Like a drained partition, a limit needs a state that was read after the request began.
func (l *leasing) limitAfter(p *partition, op *operation, s *snapshot) (queentype.Limit, time.Duration) {
	if op.limited {
		return queentype.LimitLeased, 0
	}
	if op.err != nil || op.busy || !s.requested.After(l.began) || !s.hasOrder(l.Order) || !p.hasBacklog(l.want.LocksMax, true) {
		return "", 0
	}
	// The limits that s shows count even if they have just ended. Otherwise the partition would pass for drained.
	limit, wait := p.limitWait()
	switch {
	case wait > 0:
		return limit, wait
	case s.Limits.Partition != "":
		return queentype.Limit(s.Limits.Partition), 0
	case !s.Limits.QueueUntil.IsZero():
		return queentype.LimitRate, 0
	}
	return "", 0
}

// stateAfter returns Leased.State and Leased.Due for a partition without a limit that is reached.
func (l *leasing) stateAfter(p *partition, op *operation, s *snapshot) (state PartitionState, due time.Duration) {
	switch {
	case op.err != nil, op.busy:
		// A failed or skipped attempt shows nothing about the partition.
		return MayHaveMore, 0
	case !s.requested.After(l.began):
		// A state from before the request may lack messages that the client knows to be committed.
		return MayHaveMore, 0
	case s.Gone:
		// The queue is deleted, so nothing will become due.
		return Drained, 0
	case s.Kind != p.kind || !s.hasOrder(l.Order):
		return Unsubscribed, 0
	case (op.proposed || !op.tried) && p.hasBacklog(l.want.LocksMax, true):
		// Records are left. They do not count if none could be proposed, for example because they are delayed.
		// They do if a limit, which has ended since, kept the partition from being tried.
		return MayHaveMore, 0
	case s.Paused:
		return Paused, 0
	default:
		return Drained, s.nextDue(op.delayEnd, l.want.LocksMax)
	}
}

// endsRequest reports whether Lease should stop after this partition, even if the response is not full.
func (l *Leased) endsRequest() bool {
	switch {
	case l.BlockedByKeys:
		// The partition has taken long, so the pop must check its deadline.
		return true
	case l.State == Paused, l.Limit == queentype.LimitLeased, l.Limit == queentype.LimitRate:
		// The remaining partitions are probably in the same queue, and would be refused too.
		return true
	default:
		return false
	}
}

// nextDue returns the time until a lock or a delay ends in a drained partition, which may make a message available
// without a new write. It returns 0 if there is none. delayEnd is proposal.delayEnd of the latest proposal.
func (s *snapshot) nextDue(delayEnd time.Time, locksMax int) (wait time.Duration) {
	due := s.Due
	if due.IsZero() || !delayEnd.IsZero() && delayEnd.Before(due) {
		due = delayEnd
	}
	if !due.IsZero() {
		wait = max(s.until(due), time.Millisecond)
	}
	// A message may have become due since the attempt, so the next attempt must come soon.
	if s.hasRedeliveries(locksMax) {
		wait = min(cmp.Or(wait, pollEvery), pollEvery)
	}
	return wait
}
