package share

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/model"
	"queenmq/queen/queentype"
	"queenmq/store"
)

const (
	// ackRangesMax limits the runs of one type in a partition's acknowledgements.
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
			return nil, fmt.Errorf("%w: offsets %d to %d; acknowledgements must ascend and must not overlap", model.ErrInvalidRequest, b.First, b.Last)
		}
		if len(b.Types) != 1 && int64(len(b.Types))-1 != b.Last-b.First {
			return nil, fmt.Errorf("%w: %d types for offsets %d to %d; send one, or one per offset", model.ErrInvalidRequest, len(b.Types), b.First, b.Last)
		}
		for i, t := range b.Types {
			first, last := b.First+int64(i), b.Last-int64(len(b.Types)-1-i)
			switch n := len(ack.Ranges); {
			case t < queentype.ShareGap || t > queentype.ShareRenew:
				return nil, fmt.Errorf("%w: acknowledgement type %d; use 0 to 4", model.ErrInvalidRequest, t)
			case n > 0 && previous+1 == first && ack.Ranges[n-1][2] == int64(t):
				ack.Ranges[n-1][1] = last
			case n == ackRangesMax:
				return nil, fmt.Errorf("%w: more than %d acknowledgement ranges; split the request", model.ErrInvalidRequest, n)
			default:
				ack.Ranges = append(ack.Ranges, [3]int64{first, last, int64(t)})
			}
			previous, renews = last, renews || t == queentype.ShareRenew
		}
	}
	if renews && !settings.ShareRenew {
		return nil, fmt.Errorf("%w for renewal: share.renew.acknowledge.enable is false", model.ErrRecordState)
	}
	return ack, nil
}

// CloseSession releases the locks that a share session holds in the partitions. It bypasses
// the shared commit, so that it ends with ctx.
func (svc *Service) CloseSession(ctx context.Context, c queentype.ShareConsumer, refs []queentype.PartitionRef) error {
	group, err := model.StoredGroupName(c.Group)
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
		} else if errors.Is(errs[i], model.ErrUnavailable) {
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
			errs[i] = model.ErrTimedOut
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
