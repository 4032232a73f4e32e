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

// Leased is the result for one partition.
type Leased struct {
	Messages     []queentype.StoredMessage
	Counted      bool                // Messages is a last attempt that has been counted; see MaySend
	Uncounted    *store.ShareAttempt // with Forwarded: Messages is this last attempt; see ConfirmLast
	Err          error               // of reading this partition
	Unsubscribed bool                // the group was deleted, or has another kind or order
	Passing      bool                // it has more messages, but those so far wait for their keys
	Together     bool                // it has a backlog, and waiting records keep it off the fast path
	Paused       bool                // the group gets nothing from the queue
	Limited      bool                // the group has reached the queue's lease limit, perhaps with Messages
	Drained      bool                // PostgreSQL confirmed that no further message is available
	Due          time.Duration       // with Drained: when a lease or delay ends; 0 if there is none
}

// Lease locks messages without waiting. It returns a result for each partition that it tried,
// in order. After an error, the caller must release the lease.
func (svc *Service) Lease(ctx context.Context, r LeaseRequest) (out []Leased, err error) {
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
	svc     *Service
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
		l.want.DeliveriesMax, l.want.DeadLetter = options.MaxDeliveries, !options.DLQDisabled || !options.DLQAfterRetriesDisabled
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
	}
	return nil
}

// fromMany tries to lease from several partitions with one fast-path call. It returns an operation for each of the
// leading partitions that it has dealt with, including empty ones; see acquireMany.
func (l *leasing) fromMany(ctx context.Context, parts []*partition) ([]*operation, error) {
	if len(parts) == 1 {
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
		if op.err != nil || op.records > 0 || op.limited || op.passing || op.proposed && (!l.want.First || ctx.Err() != nil) {
			break
		}
	}
	return op
}

// record adds the result of a partition.
func (l *leasing) record(p *partition, op *operation) {
	out := Leased{Messages: op.messages, Err: op.err, Limited: op.limited, Passing: op.passing}
	log, s := p.view()
	out.Together = s.KeyOrder && op.records > 0 && (s.Waiting > 0 || len(s.Available) > 0) && readableEnd(log, true)-s.Next >= int64(togetherBatches*l.Batch)
	current := s.requested.After(l.began)
	switch {
	case op.err != nil || op.limited || !current || op.proposed && p.hasRecords(l.want.LocksMax, true):
	case s.Kind != p.kind || !s.hasOrder(l.Order) || s.Gone:
		out.Unsubscribed, out.Drained = !s.Gone, s.Gone
	case s.Paused:
		out.Paused = true
	default:
		out.Drained, out.Due = true, s.nextDue(op.ripe, l.want.LocksMax)
	}
	l.svc.cfg.ResponseBudget.Adjust(l.Room, 0, responseSizeFactor*op.bytes)
	l.results, l.grants = append(l.results, out), append(l.grants, op.granted)
	more := op.deductFrom(&l.want)
	l.done = l.done || out.Passing                        // the pop must check its deadline
	l.done = l.done || !more || out.Paused || out.Limited // the other partitions are probably of the same queue
}

// nextDue returns the time until a lock or a delay ends in a drained partition, which may make a message available
// without a new write. It returns 0 if there is none. ripe is proposal.ripe of the latest proposal.
func (s *snapshot) nextDue(ripe time.Time, locksMax int) (wait time.Duration) {
	due := s.Due
	if due.IsZero() || !ripe.IsZero() && ripe.Before(due) {
		due = ripe
	}
	if !due.IsZero() {
		wait = max(s.until(due), time.Millisecond)
	}
	// A message may have become due since the attempt, so the next attempt must come soon.
	if len(s.Available) > 0 || len(s.Retries) > 0 && s.Unfinished < int64(locksMax) {
		wait = min(cmp.Or(wait, pollEvery), pollEvery)
	}
	return wait
}
