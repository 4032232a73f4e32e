package reader

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// attemptBudget is the memory for one readOnce. It is reserved lazily, so idle fetches use
// none.
type attemptBudget struct {
	held       *queentype.AnswerRoom
	pool       *ResponseBudget
	bytesMax   int // limit on batch bytes; lowered if the grant is smaller
	sizeFactor int // bytes reserved per batch byte
	granted    int
}

func (l *attemptBudget) reserve(ctx context.Context) error {
	if l.granted > 0 {
		return nil
	}
	n, err := l.pool.Reserve(ctx, l.held, l.sizeFactor*max(l.bytesMax, 1))
	l.granted, l.bytesMax = n, min(l.bytesMax, n/l.sizeFactor)
	return err
}

// settle adjusts the reservation to the actual size of the results.
func (l *attemptBudget) settle(items []readState) {
	if l.granted == 0 {
		return
	}
	used := 0
	for i := range items {
		a := &items[i].result
		rows := 0
		if buffers := a.Buffers; buffers != nil {
			for _, r := range buffers.Rows {
				rows += len(r)
			}
		}
		used += max(sizeOf(a.Batches), rows)
	}
	l.pool.Adjust(l.held, l.granted, l.sizeFactor*used)
}

// readOnce reads every item without waiting for writes. Cache misses share one query. It
// returns the bytes found and whether any item failed.
func (rd *Reader) readOnce(ctx context.Context, items []readState, minBytes int, budget *attemptBudget) (n int, failed bool, err error) {
	epoch, now, alone := rd.db.Incarnation().Epoch, time.Now(), rd.brokers.Alone()
	var spans []store.ReadSpan
	var misses []*readState
	for i := range items {
		s := &items[i]
		if s.p == nil {
			failed = true
			continue
		}
		s.result.Release() // from the previous attempt
		s.result, s.segs, s.loading = queentype.ReadAnswer{}, nil, nil
		if s.p.Queue.Deleted.Load() {
			s.result, failed = errorResult(s.p.GoneError(s.item.Partition.Queue)), true
			continue
		}
		if last := s.item.LastFetchedEpoch; last >= 0 && last < epoch && !pollStateOf(s.p).epochChecked.Load().covers(epoch, s.item) {
			d, err := rd.diverging(ctx, s, epoch)
			if err != nil {
				return 0, false, err
			}
			if d != nil {
				s.result = rd.empty(s.p)
				s.result.Diverging = d
				failed = true
				continue
			}
		}
		limit := min(s.item.MaxBytes, budget.bytesMax-n)
		m := s.p.Watermarks()
		current := m.Known && m.Epoch == epoch
		// The caches do not know which transactions were aborted.
		cacheFrom, end := m.LogStart, m.Next
		if s.committed {
			cacheFrom, end = max(m.LogStart, m.Txn.AbortEnd), m.LastStable()
		}
		if n > 0 && limit <= 0 && current {
			s.result = rd.empty(s.p)
			continue
		}
		useCache := current && s.item.Offset >= cacheFrom && s.item.Offset < end
		if useCache && !alone { // a single broker always knows the log start
			useCache = rd.watchLogStart(s.p, now)
		}
		switch {
		case useCache:
			if err := budget.reserve(ctx); err != nil {
				return 0, false, err
			}
			limit = min(limit, budget.bytesMax-n)
			// The cache ends below the high watermark if another broker wrote last. It may then have
			// less than minBytes although the log has more.
			if segs, cachedTo, ok := rd.logCache.Segments(s.p.ID, epoch, s.item.Offset, limit); ok && len(segs) > 0 && (cachedTo >= end || minBytes <= 1) {
				s.result = s.cacheResult(m)
				n += s.appendBatches(segs, limit, n == 0)
				rd.Metrics.tailReads.Inc()
				continue
			}
			if segs := rd.readDisk(s, m, limit); len(segs) > 0 {
				n += s.appendBatches(segs, limit, n == 0)
				continue
			}
		case current && s.item.Offset >= end && s.item.Offset <= m.Next && rd.watched(s.p, now):
			s.result = rd.empty(s.p)
			continue
		}
		if err := budget.reserve(ctx); err != nil {
			return 0, false, err
		}
		limit = min(limit, budget.bytesMax-n)
		spans = append(spans, store.ReadSpan{Partition: s.p.ID, Offset: s.item.Offset, MaxBytes: limit, NoReadAhead: s.noReadAhead})
		misses = append(misses, s)
	}
	if len(spans) == 0 {
		return n, failed, nil
	}
	n, err = rd.readMisses(queentype.WithLoadWait(ctx), misses, spans, n, budget.bytesMax)
	return n, failed || slices.ContainsFunc(misses, func(s *readState) bool { return s.result.Err != nil }), err
}

// readMisses reads items from PostgreSQL, and adds their bytes to n. Unreadable segments count
// against the query's byte limit, so it asks again for the items that they have crowded out.
func (rd *Reader) readMisses(ctx context.Context, misses []*readState, spans []store.ReadSpan, n, bytesMax int) (int, error) {
	now := time.Now()
	rows, errs, err := rd.readSpans(ctx, spans, max(bytesMax-n, 1), misses[0].committed)
	if err != nil {
		return 0, err
	}
	rd.Metrics.StoreReads.Add(float64(len(spans)))
	var rest []*readState
	var restSpans []store.ReadSpan
	wasted := false
	for k, s := range misses {
		if errs != nil && errs[k] != nil {
			rd.LogUnreadable(s.p, errs[k])
			s.result = rd.empty(s.p)
			s.result.Err = errs[k]
			continue
		}
		pollStateOf(s.p).queriedAt.Store(now.UnixNano())
		n += rd.applySpan(s, rows[k], min(s.item.MaxBytes, bytesMax-n), n == 0, now)
		switch {
		case s.loading != nil || s.result.Err != nil:
			wasted = wasted || len(rows[k].Segments) > 0
		case wasted && len(rows[k].Segments) == 0 && s.item.Offset < rows[k].NextOffset:
			rest, restSpans = append(rest, s), append(restSpans, spans[k])
		}
	}
	rd.confirmEnds(ctx, misses, rows)
	if n >= max(bytesMax, 1) || rest == nil {
		return n, nil
	}
	return rd.readMisses(ctx, rest, restSpans, n, bytesMax)
}

// readSpans reads all spans in one query. If PostgreSQL reports corruption, it reads them
// separately and returns each span's error in errs. Otherwise errs is nil.
func (rd *Reader) readSpans(ctx context.Context, spans []store.ReadSpan, bytesMax int, committed bool) (reads []store.SpanRead, errs []error, err error) {
	reads, err = rd.db.Read(ctx, spans, bytesMax, committed)
	if err == nil {
		return reads, nil, nil
	}
	if !errors.Is(err, store.ErrCorrupted) {
		return nil, nil, dbcall.Wrap("read", err)
	}
	if len(spans) == 1 {
		return make([]store.SpanRead, 1), []error{dbcall.Wrap("read", err)}, nil
	}
	reads, errs = make([]store.SpanRead, len(spans)), make([]error, len(spans))
	for i := range spans {
		one, oneErrs, err := rd.readSpans(ctx, spans[i:i+1], max(bytesMax, 1), committed)
		if err != nil {
			return nil, nil, err
		}
		reads[i] = one[0]
		if oneErrs != nil {
			errs[i] = oneErrs[0]
			continue
		}
		for _, seg := range reads[i].Segments {
			bytesMax -= len(seg.Data)
		}
	}
	return reads, errs, nil
}

// readDisk returns an item's segments from the disk cache and, on a hit, initializes its
// result.
func (rd *Reader) readDisk(s *readState, m catalog.Watermarks, limit int) []*segment.Segment {
	segs, rows, err := rd.logCache.Disk.Segments(s.p.ID, m.Epoch, s.item.Offset, limit)
	if err != nil {
		rd.log.Warn("disk cache read failed; reading from PostgreSQL instead", "error", err)
	}
	if len(segs) == 0 {
		return nil
	}
	s.result = s.cacheResult(m)
	if s.recycle {
		s.result.Buffers = &queentype.PooledBuffers{Rows: rows}
	}
	rd.Metrics.spillReads.Inc()
	return segs
}

// empty returns a result with the cached watermarks and no batches.
func (rd *Reader) empty(p *catalog.Partition) queentype.ReadAnswer { return resultAt(p.Watermarks()) }

// cacheResult starts the result of a cache hit. A read-committed result must use the
// watermarks m that ruled out aborts. Otherwise it needs the newest ones, because the
// cache may have grown since.
func (s *readState) cacheResult(m catalog.Watermarks) queentype.ReadAnswer {
	if !s.committed {
		m = s.p.Watermarks()
	}
	return resultAt(m)
}

func resultAt(m catalog.Watermarks) queentype.ReadAnswer {
	if !m.Known {
		return queentype.ReadAnswer{LogStart: -1, HighWatermark: -1, LastStable: -1}
	}
	return queentype.ReadAnswer{LogStart: m.LogStart, HighWatermark: m.Next, LastStable: m.LastStable()}
}

// applySpan builds an item's result from a database read and returns its size. An
// unreadable segment is an error only if no readable segment precedes it.
func (rd *Reader) applySpan(s *readState, r store.SpanRead, limit int, first bool, requested time.Time) int {
	if !r.Found {
		rd.catalog.Invalidate(s.p.Queue)
		s.result = errorResult(catalog.UnknownQueueError(s.item.Partition.Queue))
		return 0
	}
	s.p.Observe(r.Incarnation, r.LogStart, r.NextOffset, r.Txn)
	s.result = queentype.ReadAnswer{LogStart: r.LogStart, HighWatermark: r.NextOffset, LastStable: r.LastStable, Aborted: r.Aborted}
	if s.item.Offset < r.LogStart || s.item.Offset > r.NextOffset {
		s.result.Err = fmt.Errorf("%w: offset %d is outside the log's range, %d to %d", queentype.ErrOffsetOutOfRange, s.item.Offset, r.LogStart, r.NextOffset)
		return 0
	}
	segs := make([]*segment.Segment, 0, len(r.Segments))
	buffers := &queentype.PooledBuffers{}
	for _, row := range r.Segments {
		seg, err := segment.LoadRow(row)
		if err != nil {
			rd.LogUnreadable(s.p, err)
			if len(segs) == 0 && errors.Is(err, queentype.ErrLoading) {
				s.loading = err
			} else if len(segs) == 0 {
				s.result.Err = err
			}
			break
		}
		segs = append(segs, seg)
		if seg.End == r.NextOffset-1 {
			rd.logCache.AddAsOf(s.p.ID, r.Incarnation, seg, requested) // cache the newest segment for other caught-up readers
		} else {
			buffers.Rows = append(buffers.Rows, seg.Data)
		}
	}
	if s.recycle {
		s.result.Buffers = buffers
	}
	return s.appendBatches(segs, limit, first)
}

// anySegments reports whether a query has returned a segment. If so, a span without one may only have
// been crowded out by the query's byte limit.
func anySegments(reads []store.SpanRead) bool {
	return slices.ContainsFunc(reads, func(r store.SpanRead) bool { return len(r.Segments) > 0 })
}
