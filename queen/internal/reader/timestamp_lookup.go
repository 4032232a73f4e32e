package reader

import (
	"context"
	"errors"
	"math"
	"slices"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/model"
	"queenmq/queen/internal/progress"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Limits of one query for segment headers.
const (
	headersBytesMax = 256 << 10
	headersRowsMax  = 2000
)

// noOffset is the result when no record matches.
var noOffset = queentype.OffsetAnswer{Offset: -1, Timestamp: -1, Epoch: -1}

// Limits of one query for the segments at given times.
const (
	timeLookupsPerQuery = 500
	timeLookupBytesMax  = 16 << 10 // a larger segment is read on its own
)

// timeLookups finds the segment at a time in each of many partitions, with few queries.
type timeLookups struct {
	partitions, times []int64

	from int // the index of rows[0]
	rows []store.SegmentRow
}

// segment is store.SegmentAtTime for lookup i. Calls must come in ascending order of i.
func (l *timeLookups) segment(ctx context.Context, db *store.DB, i int) (_ store.SegmentRow, err error) {
	if len(l.partitions) == 1 {
		return db.SegmentAtTime(ctx, l.partitions[i], l.times[i])
	}
	if i >= l.from+len(l.rows) {
		end := min(i+timeLookupsPerQuery, len(l.partitions))
		l.from = i
		l.rows, err = db.SegmentsAtTime(ctx, l.partitions[i:end], l.times[i:end], timeLookupBytesMax)
		if err != nil {
			return store.SegmentRow{}, err
		}
	}
	row := l.rows[i-l.from]
	switch {
	case row.Partition == 0:
		return row, store.ErrNotFound
	case row.Header == nil:
		return db.SegmentAtTime(ctx, l.partitions[i], l.times[i])
	}
	return row, nil
}

// OffsetsAtTime returns, for each partition and its watermarks, the first retained offset with a
// timestamp of at least at, in milliseconds. It is -1 if there is none.
func (rd *Reader) OffsetsAtTime(ctx context.Context, partitions []int64, marks []store.Mark, at int64) ([]int64, error) {
	lookups := &timeLookups{partitions: partitions, times: slices.Repeat([]int64{at}, len(partitions))}
	offsets := make([]int64, len(partitions))
	for i, m := range marks {
		a, err := rd.atTime(ctx, lookups, i, m)
		if err != nil {
			return nil, err
		}
		offsets[i] = a.Offset
		progress.Report(ctx)
	}
	return offsets, nil
}

// atTime finds the first retained record that is not older than the time of lookup i.
//
// Segments store a running maximum timestamp, so the first segment to reach at normally
// holds the record. If the record that set the maximum was deleted, the headers of later
// segments are scanned instead.
func (rd *Reader) atTime(ctx context.Context, lookups *timeLookups, i int, m store.Mark) (queentype.OffsetAnswer, error) {
	a, partition, at := noOffset, lookups.partitions[i], lookups.times[i]
	row, err := lookups.segment(ctx, rd.db, i)
	for err == nil {
		var seg *segment.Segment
		seg, err = segment.LoadRow(row)
		if err != nil {
			break
		}
		var found bool
		a.Offset, a.Timestamp, found, err = seg.FindTimestamp(at, m.LogStart)
		if found || err != nil {
			a.Epoch = seg.Epoch
			break
		}
		row, err = rd.scanHeaders(ctx, partition, seg.End+1, func(newest int64) (match, last bool) { return newest >= at, newest >= at })
	}
	return lookupResult(a, err, "find a timestamp")
}

// atNewest finds the first record with the highest timestamp.
func (rd *Reader) atNewest(ctx context.Context, p *catalog.Partition, m store.Mark) (queentype.OffsetAnswer, error) {
	row, err := rd.db.MaxTimestampSegment(ctx, p.ID)
	var seg *segment.Segment
	if err == nil {
		seg, err = segment.LoadRow(row)
	}
	if err == nil && seg.NewestTimestamp() < row.MaxTimestamp {
		// The record that set the maximum was deleted.
		best := int64(math.MinInt64)
		row, err = rd.scanHeaders(ctx, p.ID, m.LogStart, func(newest int64) (match, last bool) {
			match, best = newest > best, max(best, newest)
			return match, false
		})
		if err == nil {
			seg, err = segment.LoadRow(row)
		}
	}
	a := noOffset
	if err == nil {
		a.Epoch = seg.Epoch
		a.Offset, a.Timestamp, err = seg.MaxTimestamp()
	}
	return lookupResult(a, err, "find the newest timestamp")
}

// lookupResult maps a lookup's error. Finding no record is not an error.
func lookupResult(a queentype.OffsetAnswer, err error, op string) (queentype.OffsetAnswer, error) {
	switch {
	case errors.Is(err, store.ErrNotFound):
		return noOffset, nil
	case model.IsUnreadable(err):
		return noOffset, err
	case err != nil:
		return noOffset, dbcall.Wrap(op, err)
	}
	return a, nil
}

// scanHeaders calls f with the highest timestamp of each segment from an offset on, until
// f returns last. It returns the last segment that matched, or store.ErrNotFound.
func (rd *Reader) scanHeaders(ctx context.Context, partition, from int64, f func(newest int64) (match, last bool)) (store.SegmentRow, error) {
	found := int64(-1)
	for last := false; !last; {
		rows, err := rd.db.SegmentHeaders(ctx, partition, from, headersBytesMax, headersRowsMax)
		if err != nil {
			return store.SegmentRow{}, err
		}
		last = len(rows) == 0
		for i := 0; i < len(rows) && !last; i++ {
			h, err := segment.DecodeHeader(rows[i].Header)
			if err != nil {
				return store.SegmentRow{}, segment.DecodeError(rows[i].End, err)
			}
			newest := h.Entries[0].MaxTimestamp
			for _, m := range h.Entries[1:] {
				newest = max(newest, m.MaxTimestamp)
			}
			var match bool
			match, last = f(newest)
			if match {
				found = rows[i].End
			}
			from = rows[i].End + 1
		}
	}
	if found < 0 {
		return store.SegmentRow{}, store.ErrNotFound
	}
	reads, err := rd.db.Read(ctx, []store.ReadSpan{{Partition: partition, Offset: found, MaxBytes: 1}}, 1)
	if err != nil {
		return store.SegmentRow{}, err
	}
	if len(reads[0].Segments) == 0 {
		return store.SegmentRow{}, store.ErrNotFound // deleted since the scan
	}
	return reads[0].Segments[0], nil
}
