package objectstore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/store"
	"queenmq/store/objects"
)

const (
	fileBytes         = 64 << 20 // reserved for each file
	writesMax         = 64       // in flight, including writes that were abandoned
	backgroundTimeout = time.Minute
)

// Write stores non-empty pieces in one object, and returns a reference to each.
func (s *Service) Write(ctx context.Context, pieces [][]byte) ([]store.Reference, error) {
	call, cancel := objects.WithStallTimeout(ctx, backgroundTimeout)
	defer cancel()
	return s.writeRecords(ctx, call, pieces, s.problemWriting(totalSize(pieces)))
}

// WriteDirect is Write for a waiting client. It returns nil if the pieces must go to PostgreSQL.
func (s *Service) WriteDirect(ctx context.Context, pieces [][]byte, deadline time.Time) []store.Reference {
	call, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	refs, err := s.writeRecords(ctx, call, pieces, s.Problem())
	if err != nil {
		s.metrics.fallbacks.Inc()
	}
	return refs
}

// writeRecords writes the pieces unless there is a problem. A failure suspends further writes.
func (s *Service) writeRecords(ctx, call context.Context, pieces [][]byte, problem error) ([]store.Reference, error) {
	if problem != nil || len(pieces) == 0 {
		return nil, problem
	}
	refs, err := s.writeBy(call, pieces, s.nextTarget)
	if err != nil && ctx.Err() == nil && !dbcall.AlreadyLogged(err) {
		s.suspendWrites(call, err, totalSize(pieces))
	}
	return refs, err
}

func totalSize(pieces [][]byte) (size int64) {
	for _, p := range pieces {
		size += int64(len(p))
	}
	return size
}

// writeBy abandons the write when call ends, because a write to a file cannot be canceled.
// Nothing ever refers to the bytes of an abandoned write.
func (s *Service) writeBy(call context.Context, pieces [][]byte, next targetSource) ([]store.Reference, error) {
	refs, size := make([]store.Reference, len(pieces)), int64(0)
	for i, p := range pieces {
		refs[i] = store.Reference{Position: size, Length: uint32(len(p)), Checksum: store.Checksum(p)}
		size += int64(len(p))
	}
	pieces = slices.Clone(pieces)
	done := make(chan error, 1)
	select {
	case s.writes <- struct{}{}:
		go func() {
			defer func() { <-s.writes }()
			done <- s.write(call, next, pieces, size, refs)
		}()
	case <-call.Done():
	}
	var err error
	select {
	case err = <-done:
	case <-call.Done():
		err = fmt.Errorf("write %d bytes: %w", size, context.Cause(call))
	}
	if err == nil {
		return refs, nil
	}
	return nil, err
}

// write stores the pieces and completes their references.
func (s *Service) write(ctx context.Context, next targetSource, pieces [][]byte, size int64, refs []store.Reference) error {
	t, err := next(ctx)
	if err != nil {
		return err
	}
	t.written += size
	began := time.Now()
	position, err := s.writeTo(ctx, t, pieces)
	s.metrics.observe("write", began, size, err)
	if time.Since(t.registered) >= s.lease() && t.epoch == s.db.Incarnation().Epoch {
		err = errors.Join(fmt.Errorf("the write to object %s outlasted its lease", t.id), s.db.ReportLateObject(s.cfg.Context, t.id, s.cfg.DeleteDelay))
	}
	for i := range refs {
		refs[i].Object = t.id
		refs[i].Position += position
	}
	if err == nil && t.file != nil && position+2*size <= fileBytes && s.usable(t) {
		s.targets.push(t)
	} else {
		s.targets.close(t)
	}
	return err
}

func (s *Service) writeTo(ctx context.Context, t *target, pieces [][]byte) (position int64, err error) {
	if !s.Local() {
		return 0, s.cfg.Store.Put(ctx, t.id.String(), pieces...)
	}
	if t.file == nil {
		// Without its marker, the directory may be the empty mount point of the real store.
		if _, err := s.appender.Size(ctx, store.StoreMarker); err != nil {
			return 0, err
		}
		t.file, err = s.appender.Create(ctx, t.id.String(), fileBytes)
		if err != nil {
			return 0, err
		}
	}
	return t.file.Append(pieces...)
}
