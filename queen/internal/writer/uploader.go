package writer

import (
	"context"
	"slices"
	"sync"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store/delay"
)

const (
	uploadBytesMax = 4 << 20          // an upload takes no more segments once it has this size
	uploadLinger   = time.Millisecond // how long a small upload waits for more segments
)

// uploadQueue holds the segments that wait for an upload. They grow until they are taken.
type uploadQueue struct {
	wake chan struct{}

	mu     sync.Mutex // locked after writeState.mu
	queued []queuedUpload
}

type queuedUpload struct {
	p     *catalog.Partition
	seg   *openSegment
	bytes int // when it was queued
	since time.Time
}

// add queues a segment. The caller holds the partition's writeState.mu.
func (q *uploadQueue) add(p *catalog.Partition, s *openSegment) {
	s.stage = uploadRunning
	q.mu.Lock()
	defer q.mu.Unlock()
	q.queued = append(q.queued, queuedUpload{p, s, s.bytes, time.Now()})
	q.signal()
}

func (q *uploadQueue) signal() {
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

// take extends a group of the given size with the oldest segments.
func (q *uploadQueue) take(group []queuedUpload, bytes int) ([]queuedUpload, int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	n := 0
	for ; n < len(q.queued) && bytes < uploadBytesMax; n++ {
		group, bytes = append(group, q.queued[n]), bytes+q.queued[n].bytes
	}
	q.queued = slices.Delete(q.queued, 0, n)
	if len(q.queued) > 0 {
		q.signal()
	}
	return group, bytes
}

// runUploads groups queued segments into concurrent uploads until ctx ends.
func (w *Writer) runUploads(ctx context.Context) {
	slots, enough := make(chan struct{}, w.cfg.Objects.Concurrency()), w.cfg.Objects.DirectBytesMin()
	for {
		select {
		case <-ctx.Done():
			return
		case <-w.uploads.wake:
		}
		slots <- struct{}{} // uploads end with ctx
		group, bytes := w.uploads.take(nil, 0)
		if len(group) > 0 && bytes < enough {
			delay.Sleep(ctx, uploadLinger)
			group, bytes = w.uploads.take(group, bytes)
		}
		w.wg.Go(func() {
			if bytes >= enough {
				w.upload(ctx, group)
			}
			<-slots
			for _, q := range group {
				w.endUpload(q)
			}
		})
	}
}

// upload seals the segments and writes them to one object.
func (w *Writer) upload(ctx context.Context, group []queuedUpload) {
	var batches [][]byte
	for _, q := range group {
		u, state := &upload{at: time.Now()}, stateOf(q.p)
		state.mu.Lock()
		q.seg.upload = u
		state.mu.Unlock()
		u.batches = q.seg.expectedBatches(u.at, q.p.Queue.Desc.Load().Options.MaxMessageBytes)
		batches = append(batches, u.batches...)
	}
	refs := w.cfg.Objects.WriteDirect(ctx, batches, group[0].since.Add(w.uploadTimeout()))
	for i := 0; len(refs) > 0; i++ {
		u := group[i].seg.upload
		u.refs, refs = refs[:len(u.batches)], refs[len(u.batches):]
	}
}

// endUpload allows the segment to be flushed.
func (w *Writer) endUpload(q queuedUpload) {
	state := stateOf(q.p)
	state.mu.Lock()
	awaited := q.seg.stage == uploadAwaited
	q.seg.stage = uploadOver
	state.mu.Unlock()
	if awaited {
		w.markReady(q.p)
	}
}

// expectedBatches returns the batches that encode produces if there are no duplicates.
func (s *openSegment) expectedBatches(now time.Time, batchBytesMax int) (batches [][]byte) {
	native := make([]byte, 0, s.nativeSizeMax())
	var run []*queentype.Message
	endRun := func() {
		data, entries := segment.AppendNative(native, run, now, batchBytesMax)
		batches, native, run = appendBatches(batches, data, entries), data[len(data):], run[:0]
	}
	for _, e := range s.entries {
		for _, it := range e.items {
			if !it.settled {
				run = append(run, it.msg)
			}
		}
		if e.batch != nil && !e.done() {
			endRun()
			batches = append(batches, e.batch)
		}
	}
	endRun()
	return batches
}
