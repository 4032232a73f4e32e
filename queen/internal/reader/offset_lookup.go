package reader

import (
	"context"
	"fmt"
	"sync"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Offsets looks up offsets in PostgreSQL, with one result per query.
func (rd *Reader) Offsets(ctx context.Context, qs []queentype.OffsetQuery) ([]queentype.OffsetAnswer, error) {
	rd.syncEpoch()
	out := make([]queentype.OffsetAnswer, len(qs))
	parts := make([]*catalog.Partition, len(qs))
	var ids []int64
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
		parts[i], ids = p, append(ids, p.ID)
	}
	if len(ids) == 0 {
		return out, nil
	}
	watermarks, err := rd.db.Marks(ctx, ids)
	if err != nil {
		return nil, dbcall.Wrap("list offsets", err)
	}
	var lookups []*timeLookup
	var timed []timedQuery
	for i, p := range parts {
		if p == nil {
			continue
		}
		q, m := qs[i], watermarks[0]
		watermarks = watermarks[1:]
		if !m.Found {
			out[i].Err = rd.catalog.ExplainMissing(ctx, p)
			continue
		}
		p.Observe(m.Incarnation, m.LogStart, m.NextOffset, m.Txn)
		if q.Timestamp < 0 && q.Timestamp != queentype.AtMaxTimestamp {
			out[i] = rd.specialOffset(q, m)
			continue
		}
		lookups = append(lookups, &timeLookup{partition: p.ID, at: q.Timestamp, newest: q.Timestamp == queentype.AtMaxTimestamp})
		timed = append(timed, timedQuery{i, m.LastStable()})
	}
	if err := rd.lookUpTimes(ctx, lookups); err != nil {
		return nil, err
	}
	for k, q := range timed {
		a := lookups[k].answer
		if a.Err != nil {
			rd.LogUnreadable(parts[q.index], a.Err)
		}
		if !qs[q.index].ReadCommitted || a.Offset < q.lastStable {
			out[q.index] = a
		}
	}
	return out, nil
}

// timedQuery is a query of Offsets that needs a timeLookup.
type timedQuery struct {
	index      int
	lastStable int64
}

// specialOffset resolves a negative timestamp from the watermarks m.
func (rd *Reader) specialOffset(q queentype.OffsetQuery, m store.Mark) queentype.OffsetAnswer {
	a := noOffset
	epoch := rd.db.Incarnation().Epoch
	switch q.Timestamp {
	case queentype.AtEnd:
		a.Offset, a.Epoch = m.NextOffset, epoch
		if q.ReadCommitted {
			a.Offset = m.LastStable()
		}
	case queentype.AtStart:
		// The epoch stays unknown if the first record may be from an earlier one. Tools commit this
		// result, and librdkafka then commits no offset whose epoch is lower.
		a.Offset = m.LogStart
		if epoch == 1 || m.LogStart == m.NextOffset {
			a.Epoch = epoch
		}
	default:
		a.Err = fmt.Errorf("%w: timestamp %d is not supported; use Unix milliseconds, -1 (latest), -2 (earliest) or -3 (max timestamp)", queentype.ErrInvalidRequest, q.Timestamp)
	}
	return a
}

// EpochEnds looks up the end offsets of leader epochs in PostgreSQL, with one result per
// query.
func (rd *Reader) EpochEnds(ctx context.Context, qs []queentype.EpochQuery) ([]queentype.EpochAnswer, error) {
	rd.syncEpoch()
	out, current := make([]queentype.EpochAnswer, len(qs)), rd.db.Incarnation().Epoch
	var open []int // the queries for an epoch that ends at the log's end
	var ids []int64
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
		if rd.endsWithLog(q.Epoch) {
			open, ids = append(open, i), append(ids, p.ID)
			continue
		}
		end, ok, err := rd.epochEnd(ctx, p, q.Epoch)
		if err != nil {
			return nil, err
		}
		if ok {
			out[i].End = end
		}
	}
	if len(ids) == 0 {
		return out, nil
	}
	watermarks, err := rd.db.Marks(ctx, ids)
	if err != nil {
		return nil, dbcall.Wrap("read the log's end", err)
	}
	for k, i := range open {
		if m := watermarks[k]; m.Found {
			out[i].End = queentype.EpochEnd{Epoch: qs[i].Epoch, EndOffset: m.NextOffset}
		}
	}
	return out, nil
}

// endsWithLog reports whether an epoch ends at the log's end. The current epoch does, also while empty.
//
// So does epoch 0. No record has it, since database epochs start at 1. Clients send it
// because every Kafka topic starts there, so it is no evidence that the log was truncated.
func (rd *Reader) endsWithLog(epoch int32) bool {
	return epoch == 0 || epoch == rd.db.Incarnation().Epoch
}

// epochEnd is the largest epoch of the log at or below the one asked, and where it ended.
func (rd *Reader) epochEnd(ctx context.Context, p *catalog.Partition, epoch int32) (queentype.EpochEnd, bool, error) {
	if !rd.endsWithLog(epoch) {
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

// checkEpoch compares a client's leader epoch with the database epoch. -1 skips the check.
func (rd *Reader) checkEpoch(epoch int32) error {
	now := rd.db.Incarnation().Epoch
	switch {
	case epoch < 0 || epoch == now:
		return nil
	case epoch < now:
		return fmt.Errorf("%w: %d, the log is at %d; refresh metadata", queentype.ErrFencedEpoch, epoch, now)
	default:
		return fmt.Errorf("%w: %d, this broker knows %d", queentype.ErrUnknownEpoch, epoch, now)
	}
}

// epochCheck records that readers from a leader epoch have not diverged up to an offset.
// It holds for one database epoch, and saves an idle reader a query per fetch.
type epochCheck struct {
	databaseEpoch, leaderEpoch int32
	end                        int64
}

func (c *epochCheck) covers(databaseEpoch int32, it queentype.ReadItem) bool {
	return c != nil && c.databaseEpoch == databaseEpoch && c.leaderEpoch == it.LastFetchedEpoch && it.Offset <= c.end
}

// diverging returns the point where the client's log diverged, or nil (KIP-595). It has
// diverged if the epoch of its last record ended below the fetch offset. An epoch without
// records proves nothing, because compaction may have removed them.
func (rd *Reader) diverging(ctx context.Context, s *readState, epoch int32) (*queentype.EpochEnd, error) {
	end, ok, err := rd.epochEnd(ctx, s.p, s.item.LastFetchedEpoch)
	if err != nil {
		return nil, err
	}
	if ok && end.EndOffset < s.item.Offset {
		return &end, nil
	}
	pollStateOf(s.p).epochChecked.Store(&epochCheck{epoch, s.item.LastFetchedEpoch, end.EndOffset})
	return nil, nil //nolint:nilnil // nil means no divergence
}
