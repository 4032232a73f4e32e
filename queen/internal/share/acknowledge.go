package share

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

const (
	// ackRangesMax limits the ranges in a request's acknowledgements for one partition. A range is a run of consecutive
	// offsets with the same acknowledgement type.
	ackRangesMax = 100_000
	// parallelCommits limits the partitions that one request writes to at a time.
	parallelCommits = 4
)

// encodeAcks validates batches and joins neighbouring offsets of one type.
func encodeAcks(member string, batches []queentype.ShareAckBatch, settings *queentype.GroupSettings) (*store.ShareAck, error) {
	ack := &store.ShareAck{Member: member, LockMs: settings.ShareLockDuration.Milliseconds()}
	previous, renews := int64(-1), false
	for _, b := range batches {
		if b.First <= previous || b.Last < b.First {
			return nil, fmt.Errorf("%w: offsets %d to %d; acknowledgements must ascend and must not overlap", queentype.ErrInvalidRequest, b.First, b.Last)
		}
		if len(b.Types) != 1 && int64(len(b.Types))-1 != b.Last-b.First {
			return nil, fmt.Errorf("%w: %d types for offsets %d to %d; send one, or one per offset", queentype.ErrInvalidRequest, len(b.Types), b.First, b.Last)
		}
		for i, t := range b.Types {
			first, last := b.First+int64(i), b.Last-int64(len(b.Types)-1-i)
			switch n := len(ack.Ranges); {
			case t < queentype.ShareGap || t > queentype.ShareRenew:
				return nil, fmt.Errorf("%w: acknowledgement type %d; use 0 to 4", queentype.ErrInvalidRequest, t)
			case n > 0 && previous+1 == first && ack.Ranges[n-1][2] == int64(t):
				ack.Ranges[n-1][1] = last
			case n == ackRangesMax:
				return nil, fmt.Errorf("%w: more than %d acknowledgement ranges; split the request", queentype.ErrInvalidRequest, n)
			default:
				ack.Ranges = append(ack.Ranges, [3]int64{first, last, int64(t)})
			}
			previous, renews = last, renews || t == queentype.ShareRenew
		}
	}
	if renews && !settings.ShareRenew {
		return nil, fmt.Errorf("%w for renewal: share.renew.acknowledge.enable is false", queentype.ErrRecordState)
	}
	return ack, nil
}

// acknowledge commits the fetch's acknowledgements, except those that can wait for its first acquisition.
func (f *fetch) acknowledge(ctx context.Context) {
	refs := make([]queentype.PartitionRef, len(f.Acks))
	for i, a := range f.Acks {
		refs[i] = a.Partition
	}
	logs, errs := f.svc.resolve(ctx, refs)
	f.result.AckErrs = errs
	var urgent []*carriedAck
	for i, a := range f.Acks {
		if errs[i] != nil || len(a.Batches) == 0 {
			continue
		}
		var ack *store.ShareAck
		ack, errs[i] = encodeAcks(f.Member, a.Batches, &f.settings)
		if errs[i] != nil {
			continue
		}
		carried := &carriedAck{f.svc.enter(logs[i], f.group, store.GroupShare), operation{ack: ack}}
		f.acks, f.ackErrs = append(f.acks, carried), append(f.ackErrs, &errs[i])
		// An ack can share the commit of another partition's acquisition only on the fast path.
		stranded := len(f.parts) > 1 && !carried.p.triesFastPath(false)
		if stranded || !onlyFinishes(ack) || logs[i].Queue.Desc.Load().Options.MaxLeased > 0 {
			urgent = append(urgent, carried)
		}
	}
	f.svc.sendEach(ctx, urgent)
}

func onlyFinishes(ack *store.ShareAck) bool {
	return !slices.ContainsFunc(ack.Ranges, func(r [3]int64) bool { return queentype.ShareAckType(r[2]) > queentype.ShareAccept })
}

// sendAcks commits the acknowledgements that have not shared the commit of an acquisition. It makes one call per topic
// for the acks that can take the fast path, and sends the others with the next commits of their partitions. It
// continues if ctx is canceled, because the consumer has already processed the records.
func (f *fetch) sendAcks(ctx context.Context) {
	unsent := slices.DeleteFunc(slices.Clone(f.acks), func(a *carriedAck) bool { return a.sent })
	if len(unsent) == 0 {
		return
	}
	ctx, cancel := context.WithDeadline(context.WithoutCancel(ctx), f.svc.cfg.Retrier.Deadline(ctx))
	defer cancel()
	tried := map[*group]bool{}
	for _, a := range unsent {
		if g := a.p.group; len(unsent) > 1 && !tried[g] && ctx.Err() == nil {
			tried[g] = true
			f.svc.apply(ctx, f.svc.prepareCarried(ctx, g, unsent))
		}
	}
	f.svc.sendEach(ctx, slices.DeleteFunc(unsent, func(a *carriedAck) bool { return a.sent }))
}

// endAcks sends the remaining acknowledgements, copies each one's error to the result, and leaves their partitions.
func (f *fetch) endAcks(ctx context.Context) {
	f.sendAcks(ctx)
	for i, a := range f.acks {
		*f.ackErrs[i] = a.ackErr
		f.svc.leave(a.p)
	}
}

// sendEach commits acks with the other waiting operations of their partitions.
func (svc *RecordLocks) sendEach(ctx context.Context, acks []*carriedAck) {
	if len(acks) == 0 {
		return
	}
	errs := inParallel(ctx, len(acks), func(i int) error {
		svc.run(ctx, acks[i].p, &acks[i].operation)
		return acks[i].ackErr
	})
	for i, a := range acks {
		a.sent, a.ackErr = true, errs[i]
	}
}

// CloseShareSession releases the locks that a share session holds in the partitions. It makes its own SQL calls, because a
// shared commit could not be canceled through ctx.
func (svc *RecordLocks) CloseShareSession(ctx context.Context, c queentype.ShareConsumer, refs []queentype.PartitionRef) error {
	group, err := queentype.StoredGroupName(c.Group)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, svc.cfg.Retrier.WriteTimeout)
	defer cancel()
	logs, errs := svc.resolve(ctx, refs)
	var parts []*partition
	for i, log := range logs {
		if log != nil {
			parts = append(parts, svc.enter(log, group, store.GroupShare))
		} else if errors.Is(errs[i], queentype.ErrUnavailable) {
			err = errs[i]
		}
	}
	defer svc.leave(parts...)
	if err := svc.refresh(ctx, time.Time{}, parts...); err != nil {
		return err
	}
	errs = inParallel(ctx, len(parts), func(i int) error {
		if _, s := parts[i].view(); s.Unfinished == 0 {
			return nil
		}
		defer svc.Invalidate(parts[i].ShareKey)
		call := &store.ShareCall{ShareKey: parts[i].ShareKey, Kind: store.GroupShare, Closed: []uuid.UUID{c.Session}}
		result, err := svc.db.ApplyShare(ctx, uuid.Must(uuid.NewV7()), call)
		if err == nil {
			svc.metrics.commits.Inc()
			svc.metrics.count(call, &result)
		}
		return dbcall.Wrap("close share session", err)
	})
	return cmp.Or(err, cmp.Or(errs...))
}

// inParallel calls f for 0 to n-1 and returns its results. It starts no call after ctx ends.
func inParallel(ctx context.Context, n int, f func(int) error) []error {
	errs := make([]error, n)
	var next atomic.Int64
	work := func() {
		for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
			errs[i] = queentype.ErrTimedOut
			if ctx.Err() == nil {
				errs[i] = f(i)
			}
		}
	}
	var wg sync.WaitGroup
	for range min(n, parallelCommits) - 1 {
		wg.Go(work)
	}
	work()
	wg.Wait()
	return errs
}
