package reader

import (
	"context"
	"errors"
	"math"
	"slices"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/delay"
)

// Limits of one query for segment headers.
const (
	headersBytesMax = 256 << 10
	headersRowsMax  = 2000
)

// noOffset is the result when no record matches.
var noOffset = queentype.OffsetAnswer{Offset: -1, Timestamp: -1, Epoch: -1}

// timeLookupsAtOnce limits the partitions of one query, and so the objects that are requested together.
const timeLookupsAtOnce = 1000

// timeLookup finds the first retained record of a partition that is not older than a time, or
// the first record with the highest timestamp.
//
// Segments store a running maximum timestamp, so the first segment to reach the time normally
// holds the record. If the record that set the maximum was deleted, the headers of later
// segments are scanned instead.
type timeLookup struct {
	partition, at int64
	newest        bool // at is the highest timestamp, once that is known

	offset int64 // the next segment to read; -1 when the lookup has ended
	size   int   // of that segment
	answer queentype.OffsetAnswer
}

// OffsetsAtTime returns, for each partition, the first retained offset with a timestamp of at
// least at, in milliseconds. It is -1 if there is none.
func (rd *Reader) OffsetsAtTime(ctx context.Context, partitions []int64, at int64) ([]int64, error) {
	lookups := make([]*timeLookup, len(partitions))
	for i, id := range partitions {
		lookups[i] = &timeLookup{partition: id, at: at}
	}
	if err := rd.lookUpTimes(ctx, lookups); err != nil {
		return nil, err
	}
	offsets := make([]int64, len(partitions))
	for i, l := range lookups {
		if l.answer.Err != nil {
			return nil, l.answer.Err
		}
		offsets[i] = l.answer.Offset
	}
	return offsets, nil
}

// lookUpTimes sets the answers of lookups. An answer has an error if its segment is unreadable.
func (rd *Reader) lookUpTimes(ctx context.Context, lookups []*timeLookup) error {
	for chunk := range slices.Chunk(lookups, timeLookupsAtOnce) {
		pending, err := rd.locateTimes(ctx, chunk)
		if err != nil {
			return dbcall.Wrap("find a timestamp", err)
		}
		for len(pending) > 0 {
			if err := rd.readTimes(ctx, pending); err != nil {
				return err
			}
			if slices.ContainsFunc(pending, func(l *timeLookup) bool { return errors.Is(l.answer.Err, queentype.ErrObjectStore) }) {
				ctx = queentype.WithLoadWait(ctx) // do not wait for one timeout per read
			}
			pending = slices.DeleteFunc(pending, func(l *timeLookup) bool { return l.offset < 0 })
			delay.ReportProgress(ctx)
		}
	}
	return nil
}

// locateTimes finds the segment at which each lookup starts, and returns the lookups that have one.
func (rd *Reader) locateTimes(ctx context.Context, lookups []*timeLookup) (pending []*timeLookup, err error) {
	partitions, times := make([]int64, len(lookups)), make([]int64, len(lookups))
	for i, l := range lookups {
		partitions[i], times[i], l.answer = l.partition, l.at, noOffset
	}
	if slices.ContainsFunc(lookups, func(l *timeLookup) bool { return l.newest }) {
		newest, err := rd.db.NewestTimestamps(ctx, partitions)
		if err != nil {
			return nil, err
		}
		for i, l := range lookups {
			if l.newest {
				l.at, times[i] = newest[i], newest[i]
			}
		}
	}
	rows, err := rd.db.SegmentsAtTime(ctx, partitions, times, 0)
	for i, row := range rows {
		if row.Partition != 0 {
			lookups[i].offset, lookups[i].size, pending = row.Base, row.Size, append(pending, lookups[i])
		}
	}
	return pending, err
}

// readTimes reads a segment for as many lookups as fit one response. It reads as a fetch does: with
// one query, within the response budget, and all objects at once.
func (rd *Reader) readTimes(ctx context.Context, lookups []*timeLookup) error {
	spans, size := make([]store.ReadSpan, len(lookups)), 0
	for i, l := range lookups {
		spans[i], size = store.ReadSpan{Partition: l.partition, Offset: l.offset, MaxBytes: 1, NoReadAhead: true}, size+l.size
	}
	var held queentype.AnswerRoom // no more than is needed, because it is held while the store is slow
	defer held.Release()
	bytesMax, err := rd.responseBudget.Reserve(ctx, &held, min(size, rd.cfg.ReadBytesMax))
	if err != nil {
		return err
	}
	reads, errs, err := rd.readSpans(ctx, spans, bytesMax, false)
	if err != nil {
		return err
	}
	crowded := anySegments(reads)
	for i, l := range lookups {
		var err error
		switch read := &reads[i]; {
		case errs != nil && errs[i] != nil:
			err = errs[i]
		case len(read.Segments) > 0:
			err = rd.searchSegment(ctx, l, read.Segments[0], read.LogStart)
		case l.offset < read.LogStart:
			l.offset = read.LogStart
		case !crowded:
			l.offset = -1 // deleted meanwhile
		}
		if queentype.IsUnreadable(err) {
			l.offset, l.answer.Err = -1, err
		} else if err != nil {
			return dbcall.Wrap("find a timestamp", err)
		}
	}
	return nil
}

// searchSegment ends a lookup at a record of the segment, or moves it to the next segment to read.
func (rd *Reader) searchSegment(ctx context.Context, l *timeLookup, row store.SegmentRow, logStart int64) error {
	seg, err := segment.LoadRow(row)
	if err != nil {
		return err
	}
	a, found := queentype.OffsetAnswer{Epoch: seg.Epoch}, seg.NewestTimestamp() >= l.at
	if l.newest {
		a.Offset, a.Timestamp, err = seg.MaxTimestamp()
	} else {
		a.Offset, a.Timestamp, found, err = seg.FindTimestamp(l.at, logStart)
	}
	switch {
	case err != nil:
	case found:
		l.offset, l.answer = -1, a
	case l.newest:
		best := int64(math.MinInt64)
		err = rd.scanHeaders(ctx, l, logStart, func(newest int64) (match, last bool) {
			match, best = newest > best, max(best, newest)
			return match, false
		})
		l.at = math.MinInt64 // accept that segment, so that the lookup ends
	default:
		err = rd.scanHeaders(ctx, l, seg.End+1, func(newest int64) (match, last bool) { return newest >= l.at, newest >= l.at })
	}
	return err
}

// scanHeaders calls f with the highest timestamp of each segment from an offset on, until
// f returns last. It moves the lookup to the last segment that matched, or ends it if none did.
func (rd *Reader) scanHeaders(ctx context.Context, l *timeLookup, from int64, f func(newest int64) (match, last bool)) error {
	l.offset = -1
	for last := false; !last; {
		rows, err := rd.db.SegmentHeaders(ctx, l.partition, from, headersBytesMax, headersRowsMax)
		if err != nil {
			return err
		}
		last = len(rows) == 0
		for i := 0; i < len(rows) && !last; i++ {
			h, err := segment.DecodeHeader(rows[i].Header)
			if err != nil {
				return segment.DecodeError(rows[i].End, err)
			}
			newest, size := int64(math.MinInt64), 0
			for _, m := range h.Entries {
				newest, size = max(newest, m.MaxTimestamp), size+int(m.Length)
			}
			var match bool
			match, last = f(newest)
			if match {
				l.offset, l.size = rows[i].End, size
			}
			from = rows[i].End + 1
		}
	}
	return nil
}
