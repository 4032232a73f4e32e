package reader

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/model"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// The special timestamps of OffsetQuery (Kafka's ListOffsets).
const (
	AtEnd          int64 = -1 // the high watermark
	AtStart        int64 = -2 // the log start offset
	AtMaxTimestamp int64 = -3 // the record with the highest timestamp (KIP-734)
)

// Offsets looks up offsets in PostgreSQL, with one result per query.
func (rd *Reader) Offsets(ctx context.Context, qs []queentype.OffsetQuery) ([]queentype.OffsetAnswer, error) {
	rd.syncEpoch()
	out := make([]queentype.OffsetAnswer, len(qs))
	parts := make([]*catalog.Partition, len(qs))
	var lookups timeLookups
	resolver := rd.catalog.Resolver(len(qs), func(i int) queentype.QueueRef { return qs[i].Partition.Queue })
	for i, q := range qs {
		out[i] = noOffset
		p, err := resolver.Partition(ctx, q.Partition)
		if err == nil {
			err = rd.checkEpoch(q.CurrentEpoch)
		}
		if err != nil {
			out[i].Err = err
			continue
		}
		parts[i] = p
		at := q.Timestamp
		if at < 0 { // needs no segment
			at = math.MaxInt64
		}
		lookups.partitions, lookups.times = append(lookups.partitions, p.ID), append(lookups.times, at)
	}
	if len(lookups.partitions) == 0 {
		return out, nil
	}
	watermarks, err := rd.db.Marks(ctx, lookups.partitions)
	if err != nil {
		return nil, dbcall.Wrap("list offsets", err)
	}
	k, storeFailed := -1, false
	for i, p := range parts {
		if p == nil {
			continue
		}
		k++
		m := watermarks[k]
		if !m.Found {
			out[i].Err = rd.catalog.ExplainMissing(ctx, p)
			continue
		}
		p.Observe(m.Incarnation, m.LogStart, m.NextOffset, m.Txn)
		lookup := ctx
		if storeFailed { // do not wait for one timeout per partition
			lookup = model.WithLoadWait(ctx)
		}
		if qs[i].Timestamp < 0 {
			out[i], err = rd.specialOffset(lookup, p, qs[i].Timestamp, m)
		} else {
			out[i], err = rd.atTime(lookup, &lookups, k, m)
		}
		storeFailed = storeFailed || errors.Is(err, model.ErrObjectStore)
		switch {
		case model.IsUnreadable(err):
			rd.LogUnreadable(p, err)
			out[i] = noOffset
			out[i].Err = err
		case err != nil:
			return nil, err
		case !qs[i].ReadCommitted || qs[i].Timestamp == AtStart:
		case qs[i].Timestamp == AtEnd:
			out[i].Offset = m.LastStable()
		case out[i].Offset >= m.LastStable():
			out[i] = noOffset
		}
	}
	return out, nil
}

// specialOffset resolves a negative timestamp in a partition with watermarks m.
func (rd *Reader) specialOffset(ctx context.Context, p *catalog.Partition, at int64, m store.Mark) (queentype.OffsetAnswer, error) {
	a := noOffset
	epoch := rd.db.Incarnation().Epoch
	switch at {
	case AtEnd:
		a.Offset, a.Epoch = m.NextOffset, epoch
		return a, nil
	case AtStart:
		// The epoch stays unknown if the first record may be from an earlier one. Tools commit this
		// result, and librdkafka then commits no offset whose epoch is lower.
		a.Offset = m.LogStart
		if epoch == 1 || m.LogStart == m.NextOffset {
			a.Epoch = epoch
		}
		return a, nil
	case AtMaxTimestamp:
		return rd.atNewest(ctx, p, m)
	}
	a.Err = fmt.Errorf("%w: timestamp %d is not supported; use Unix milliseconds, -1 (latest), -2 (earliest) or -3 (max timestamp)", model.ErrInvalidRequest, at)
	return a, nil
}

// EpochEnds looks up the end offsets of leader epochs in PostgreSQL, with one result per
// query.
func (rd *Reader) EpochEnds(ctx context.Context, qs []queentype.EpochQuery) ([]queentype.EpochAnswer, error) {
	rd.syncEpoch()
	out, current := make([]queentype.EpochAnswer, len(qs)), rd.db.Incarnation().Epoch
	confirm := sync.OnceValue(func() error { return rd.confirmPrimary(ctx, current) })
	resolver := rd.catalog.Resolver(len(qs), func(i int) queentype.QueueRef { return qs[i].Partition.Queue })
	for i, q := range qs {
		out[i].End = queentype.EpochEnd{Epoch: -1, EndOffset: -1}
		p, err := resolver.Partition(ctx, q.Partition)
		if err == nil {
			err = rd.checkEpoch(q.CurrentEpoch)
		}
		if err != nil {
			out[i].Err = err
			continue
		}
		if q.Epoch > current {
			out[i].Err = confirm()
		}
		if q.Epoch < 0 || q.Epoch > current {
			continue // an unknown epoch yields -1, as in Kafka
		}
		end, ok, err := rd.epochEnd(ctx, p, q.Epoch)
		if err != nil {
			return nil, err
		}
		if ok {
			out[i].End = end
		}
	}
	return out, nil
}

// epochEnd is the largest epoch of the log at or below the one asked, and
// where it ended. The current epoch ends at the log's end, also while empty.
//
// So does epoch 0. No record has it, since database epochs start at 1. Clients send it
// because every Kafka topic starts there, so it is no evidence that the log was truncated.
func (rd *Reader) epochEnd(ctx context.Context, p *catalog.Partition, epoch int32) (queentype.EpochEnd, bool, error) {
	if epoch != 0 && epoch != rd.db.Incarnation().Epoch {
		found, end, ok, err := rd.db.EpochEnd(ctx, p.ID, epoch)
		if err != nil {
			return queentype.EpochEnd{}, false, dbcall.Wrap("find the end of an epoch", err)
		}
		if ok {
			return queentype.EpochEnd{Epoch: found, EndOffset: end}, true, nil
		}
	}
	ms, err := rd.db.Marks(ctx, []int64{p.ID})
	if err != nil {
		return queentype.EpochEnd{}, false, dbcall.Wrap("read the log's end", err)
	}
	return queentype.EpochEnd{Epoch: epoch, EndOffset: ms[0].NextOffset}, ms[0].Found, nil
}
