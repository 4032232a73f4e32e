package objectstore

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"queenmq/store"
	"queenmq/store/objects"
)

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
