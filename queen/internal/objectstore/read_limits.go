package objectstore

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"queenmq/store"
	"queenmq/store/objects"
)

// Limits on concurrent requests to a remote store. A file store has limits of its own.
const (
	readsMax          = 40
	partitionReadsMax = 32
	silentReadsMax    = 256 // besides readsMax
)

// silentAfter is how long a read may wait for its first byte before it counts as silent. A silent
// read is probably hung, so it stops counting towards the limits that all partitions share.
const silentAfter = time.Second

// partitionReads is the state of a partition that has reads in progress.
type partitionReads struct {
	id       int64
	slots    chan struct{} // semaphore
	timeouts atomic.Int64

	// Guarded by extentCache.mu.
	entries   int
	silent    int // entries whose read is silent
	slowBytes int64
}

// arrivingBytes is the partition's part of extentCache.arrivingBytes.
func (p *partitionReads) arrivingBytes() int64 {
	if p.silent > 0 {
		return 0
	}
	return p.slowBytes
}

// readLimited reads the extent that covers entries, within the limits on concurrent requests.
//
// The reads of one caller share queue, a semaphore of one. Only its holder waits for a shared slot, so callers
// take turns, and one with a thousand reads does not delay the others.
func (s *Service) readLimited(whole store.Extent, entries []*cachedExtent, queue chan struct{}) ([]byte, error) {
	if s.Local() {
		return s.readWatched(whole, entries, func() {})
	}
	p := entries[0].partition
	timeouts := p.timeouts.Load()
	acquired := s.awaitSlot(p.slots)
	if !acquired {
		return nil, objects.ErrStalled
	}
	defer func() { <-p.slots }()
	// Queued reads fail with the read ahead of them, or their timeouts would add up.
	if p.timeouts.Load() != timeouts {
		return nil, objects.ErrStalled
	}
	acquired = s.awaitSlot(queue)
	if acquired {
		acquired = s.awaitSlot(s.reads)
		<-queue
	}
	if !acquired {
		return nil, objects.ErrStalled
	}
	held := s.reads
	data, err := s.readWatched(whole, entries, func() {
		select {
		case s.silentReads <- struct{}{}:
			<-held
			held = s.silentReads
		default:
		}
	})
	<-held
	if errors.Is(err, objects.ErrStalled) {
		p.timeouts.Add(1)
	}
	return data, err
}

// awaitSlot waits for a slot as long as any read makes progress.
func (s *Service) awaitSlot(slots chan<- struct{}) bool {
	for {
		before := s.health.progress.Load()
		select {
		case slots <- struct{}{}:
			return true
		case <-time.After(s.cfg.ReadTimeout):
			if s.health.progress.Load() == before {
				return false
			}
		}
	}
}

// readWatched is read, and marks the entries while it is silent. onSilent never runs after it returns.
func (s *Service) readWatched(whole store.Extent, entries []*cachedExtent, onSilent func()) ([]byte, error) {
	marked := make(chan struct{})
	timer := time.AfterFunc(silentAfter, func() {
		s.cache.addSilent(entries, 1)
		onSilent()
		close(marked)
	})
	unmark := sync.OnceFunc(func() {
		if !timer.Stop() {
			<-marked
			s.cache.addSilent(entries, -1)
		}
	})
	defer unmark()
	return s.read(objects.OnProgress(s.cfg.Context, unmark), whole)
}

// readHealth tells a slow store from a hung one.
type readHealth struct {
	progress atomic.Int64 // grows whenever a read receives bytes
	stalled  atomic.Bool  // a read has timed out, and none has received bytes since
}

func (h *readHealth) advance() {
	h.progress.Add(1)
	h.stalled.Store(false)
}

// read reads an extent for as long as it makes progress.
func (s *Service) read(ctx context.Context, extent store.Extent) ([]byte, error) {
	ctx, cancel := objects.WithStallTimeout(ctx, s.cfg.ReadTimeout)
	defer cancel()
	began := time.Now()
	data, err := extent.Read(objects.OnProgress(ctx, s.health.advance), s.cfg.Store)
	if errors.Is(err, objects.ErrNotFound) {
		if _, markerErr := s.cfg.Store.Size(ctx, store.StoreMarker); markerErr != nil {
			err = markerErr // the whole store is away, so the object may be intact
		}
	}
	if err == nil {
		s.health.advance()
	} else if errors.Is(context.Cause(ctx), objects.ErrStalled) {
		if !errors.Is(err, objects.ErrStalled) {
			err = objects.ErrStalled
		}
		wasStalled := s.health.stalled.Swap(true)
		if !wasStalled {
			s.cfg.Log.Warn("the object store does not respond; records in it cannot be read", "object", extent.Object, "error", err)
		}
	}
	s.metrics.observe("read", began, extent.To-extent.From, err)
	return data, err
}
