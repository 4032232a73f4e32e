package objectstore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/objects"
)

// Limits of reads from a remote store.
const (
	rangeBytesMax  = 2 << 20  // adjacent segments share a request up to this size
	readAheadsMax  = 2        // concurrent queries for the next segments
	readAheadBytes = 12 << 20 // shared by the partitions of a read
	readAheadRows  = 64       // per partition
)

// readRow resolves the references of a row without the cache.
func (s *Service) readRow(ctx context.Context, row []byte) ([]byte, error) {
	refs, err := store.DecodeReferences(row)
	if err != nil {
		return nil, err
	}
	data, err := s.read(ctx, refs.Extent())
	if err != nil {
		return nil, err
	}
	return refs.Extract(data)
}

// setLoaded stores the result of a read. The text of its error is safe to show to clients.
func setLoaded(row *store.SegmentRow, data []byte, err error) {
	switch {
	case err == nil:
		row.Data, row.Loaded = data, true
	case errors.Is(err, store.ErrObjectDamaged):
		row.LoadErr = err
	default:
		row.LoadErr = &dbcall.Error{Op: fmt.Sprintf("offset %d", row.Base), Kind: queentype.ErrObjectStore, Cause: err}
	}
}

// load implements store.ObjectLoader. It reads rows concurrently, and reads ahead of them in a
// remote store.
func (s *Service) load(ctx context.Context, all []*store.SegmentRow) {
	if s.health.stalled.Load() { // background work must not wait for one timeout per partition
		ctx = queentype.WithLoadWait(ctx)
	}
	var rows []*store.SegmentRow
	var refs []store.References
	var extents []partitionExtent
	for _, row := range all {
		var r store.References
		r, row.LoadErr = store.DecodeReferences(row.Data)
		if row.LoadErr == nil {
			rows, refs, extents = append(rows, row), append(refs, r), append(extents, partitionExtent{r.Extent(), row.Partition})
		}
	}
	_, polls := queentype.LoadDeadline(ctx, time.Time{})
	ends := map[int64]int64{} // of the partitions whose readers have advanced
	complete := true
	for i, e := range s.fetch(extents, polls) {
		data, err := s.cache.await(ctx, e)
		if err == nil {
			data, err = refs[i].Extract(data)
			if err != nil {
				s.cache.remove(e)
			}
		}
		setLoaded(rows[i], data, err)
		complete = complete && err == nil
		if !complete || s.Local() || rows[i].NoReadAhead {
			continue
		}
		wasUsed := e.used.Swap(true)
		if !wasUsed {
			ends[rows[i].Partition] = rows[i].End
		}
	}
	if complete && len(ends) > 0 { // otherwise it would compete with reads that are needed now
		s.readAhead(ends)
	}
}

// fetch is extentCache.get, and starts reading the missing entries.
func (s *Service) fetch(extents []partitionExtent, optional bool) []*cachedExtent {
	entries, missing := s.cache.get(extents, optional)
	queue := make(chan struct{}, 1)
	for len(missing) > 0 {
		whole, n := missing[0].Extent, 1
		for ; !s.Local() && n < len(missing) && missing[n].Object == whole.Object && missing[n].From == whole.To && missing[n].To-whole.From <= rangeBytesMax; n++ {
			whole.To = missing[n].To
		}
		go s.fill(whole, missing[:n], queue)
		missing = missing[n:]
	}
	return entries
}

// fill reads adjacent entries with one request. Several readers may wait for it, so it does not
// end with any of them.
func (s *Service) fill(whole store.Extent, entries []*cachedExtent, queue chan struct{}) {
	data, err := s.readLimited(whole, entries, queue)
	for i, e := range entries {
		switch {
		case errors.Is(err, objects.ErrTruncated) && len(entries) > 1:
			s.fill(e.Extent, entries[i:i+1], queue) // the earlier segments may be intact
		case err != nil:
			s.cache.finish(e, nil, err, false)
		default:
			s.cache.finish(e, data[e.From-whole.From:e.To-whole.From], nil, !s.Local()) // files have the page cache
		}
	}
}

// readAhead starts to cache the segments after an offset of each partition, unless it is busy.
func (s *Service) readAhead(ends map[int64]int64) {
	select {
	case s.readAheads <- struct{}{}:
	default:
		return
	}
	go func() {
		defer func() { <-s.readAheads }()
		for partition, end := range ends {
			rows, err := s.db.ReferencesAfter(s.cfg.Context, partition, end, readAheadRows)
			if err != nil {
				return
			}
			var extents []partitionExtent
			left := int64(readAheadBytes / len(ends))
			for _, data := range rows {
				if refs, err := store.DecodeReferences(data); err == nil {
					e := refs.Extent()
					left -= e.To - e.From
					if left >= 0 {
						extents = append(extents, partitionExtent{e, partition})
					}
				}
			}
			s.fetch(extents, true)
		}
	}()
}
