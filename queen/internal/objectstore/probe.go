package objectstore

import (
	"context"
	"errors"

	"queenmq/queen/internal/dbcall"
	"queenmq/store/objects"
)

// writeFailure suspends direct writes. Only a successful probe clears it.
type writeFailure struct {
	err error
	// size is that of the largest failed write. A store that is almost full still accepts small ones.
	size int64
	// recent is the size of the latest failed write, or 0 after the next check. Background writes of that size
	// or more wait for the check. Smaller ones may still fit, and some of them free space. After a timeout it
	// is 1, because each further attempt could take as long.
	recent int64
}

// suspendWrites records a failed write. call is the context that limited its time.
func (s *Service) suspendWrites(call context.Context, err error, size int64) {
	recent := size
	if call.Err() != nil || errors.Is(err, context.DeadlineExceeded) { // a store may have a shorter timeout of its own
		recent = 1
	}
	s.updateProblem(func() { s.failed = writeFailure{err, max(size, s.failed.size), recent} })
}

// probeRound has its own task, so that a hung write delays no check.
func (s *Service) probeRound(ctx context.Context) error {
	if s.checkProblem() == nil {
		return s.Probe(ctx)
	}
	return nil
}

// Probe resumes suspended writes if it can write a new object of zeros. So a broker recovers without
// traffic, and no client waits for a store that is still failing.
func (s *Service) Probe(ctx context.Context) error {
	s.probes <- struct{}{} // an earlier probe must not overwrite the result of this one
	defer func() { <-s.probes }()
	s.mu.Lock()
	failed := s.failed
	s.mu.Unlock()
	if err := s.checkProblem(); err != nil || failed.err == nil {
		return err
	}
	s.targets.drop(func(t *target) bool { return t.file != nil }) // frees the space that open files have reserved
	call, cancel := objects.WithStallTimeout(ctx, backgroundTimeout)
	defer cancel()
	refs, err := s.writeBy(call, [][]byte{make([]byte, failed.size)}, s.probeTarget)
	if err != nil {
		if ctx.Err() == nil && !dbcall.AlreadyLogged(err) {
			s.updateProblem(func() { s.failed.err = err }) // the cause may have changed
		}
		return err
	}
	// The records need this space. If the delete fails, the garbage collector repeats it after the delete delay.
	call, cancel = context.WithTimeout(ctx, s.cfg.ReadTimeout)
	defer cancel()
	_ = s.cfg.Store.Delete(call, refs[0].Object.String())
	s.updateProblem(func() { s.failed = writeFailure{} })
	return nil
}

// probeTarget registers a new object, because an open file still accepts writes in a full or read-only directory.
func (s *Service) probeTarget(ctx context.Context) (*target, error) {
	t, err := s.register(ctx, 1)
	if err == nil {
		t.probe = true
	}
	return t, err
}
