package objectstore

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"time"

	"github.com/google/uuid"
	"golang.org/x/sync/errgroup"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/task"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/objects"
)

// Limits of garbage collection.
const (
	collectPage        = 200 // objects per query
	idlePagesMax       = 10  // pages without work that end a round
	collectConcurrency = 16  // requests to the store
)

// sweep is the garbage collector's position in its cycle over all objects.
type sweep struct {
	after uuid.UUID
	usage queentype.ObjectStoreUsage
}

// CollectOnce closes unreferenced objects, rewrites those with dead bytes, and deletes those
// that are due. It resumes where the last round ended, and must not run concurrently with itself.
func (s *Service) CollectOnce(ctx context.Context, mine func(int64) bool) error {
	s.reportFiles(ctx)
	if err := s.Check(ctx); err != nil {
		return task.ErrSkipped // Check has logged it
	}
	if err := s.checkAuthority(ctx); err != nil {
		return task.BackOff(err)
	}
	failed := s.sweepOnce(ctx, mine)
	if mine(0) { // one broker deletes
		failed = cmp.Or(dbcall.RepeatStep(ctx, func() (bool, error) { return s.deleteDue(ctx) }), s.db.VerifyUpgradedStore(ctx, s.cfg.Store), failed)
	}
	// On a database that has lost the store, counting scans all objects, so do it once per sweep.
	if s.sweep.after == uuid.Nil || !s.Status().Deletion.Lost {
		failed = cmp.Or(failed, s.observeDeletion(ctx))
	}
	return failed
}

// sweepOnce visits pages of objects until the cycle ends or little is left to do.
func (s *Service) sweepOnce(ctx context.Context, mine func(int64) bool) (failed error) {
	for idle := 0; idle < idlePagesMax; {
		rows, err := s.db.Objects(ctx, s.sweep.after, collectPage)
		if err != nil {
			return err
		}
		worked, err := s.collect(ctx, rows, mine)
		failed = cmp.Or(failed, err)
		if !worked || err != nil {
			idle++
		}
		if len(rows) < collectPage {
			s.mu.Lock()
			s.usage, s.sweep = s.sweep.usage, sweep{}
			s.mu.Unlock()
			break
		}
	}
	return failed
}

// collect handles one page of objects. A failure with one object does not stop the others.
func (s *Service) collect(ctx context.Context, rows []store.ObjectRow, mine func(int64) bool) (worked bool, failed error) {
	var unused, unmeasured, dirty []uuid.UUID
	var used []bool // parallel to unmeasured
	for _, o := range rows {
		s.sweep.after = o.ID
		s.sweep.usage.Objects += min(o.LiveBytes, 1)
		s.sweep.usage.LiveBytes += o.LiveBytes
		switch {
		case !o.Idle || !mine(int64(binary.BigEndian.Uint32(o.ID[12:]))):
		case o.LiveBytes == 0 && !o.Foreign:
			unused = append(unused, o.ID)
		case o.Size < 0:
			unmeasured, used = append(unmeasured, o.ID), append(used, o.LiveBytes > 0)
		case o.Foreign: // it stays open, so that the whole delay follows an adoption
		case (mostlyDead(o) || s.erasureDue(o)) && s.problemWriting(o.LiveBytes) == nil:
			failed = cmp.Or(failed, s.rewrite(ctx, o.ID))
		case o.Written > o.LiveBytes && o.DirtyFor < 0:
			dirty = append(dirty, o.ID)
		}
	}
	if len(dirty) > 0 {
		failed = cmp.Or(failed, s.db.MarkObjectsDirty(ctx, dirty))
	}
	if len(unused) > 0 {
		_, err := s.db.CloseObjects(ctx, unused, s.cfg.DeleteDelay)
		failed = cmp.Or(failed, err)
	}
	sizes := make([]int64, len(unmeasured))
	measured, err := s.forEach(ctx, "size", unmeasured, func(ctx context.Context, i int) (err error) {
		sizes[i], err = s.cfg.Store.Size(ctx, unmeasured[i].String())
		if !used[i] && errors.Is(err, objects.ErrNotFound) {
			return nil // never written, or deleted by the other copy
		}
		return err
	})
	for _, i := range measured {
		failed = cmp.Or(failed, s.db.SetObjectSize(ctx, unmeasured[i], sizes[i]))
	}
	return len(unused)+len(measured) > 0, cmp.Or(failed, err)
}

// deleteDue deletes one page of objects, and then their rows.
func (s *Service) deleteDue(ctx context.Context) (more bool, err error) {
	epoch := s.db.Incarnation().Epoch
	ids, due, err := s.db.DueObjects(ctx, 1)
	if err == nil && len(ids) > 0 { // the last check may be old by now
		err = s.checkAuthority(ctx)
		if err == nil {
			ids, due, err = s.db.DueObjects(ctx, collectPage)
		}
	}
	if err != nil || len(ids) == 0 || s.db.Incarnation().Epoch != epoch {
		return false, err
	}
	succeeded, err := s.forEach(ctx, "delete", ids, func(ctx context.Context, i int) error { return s.cfg.Store.Delete(ctx, ids[i].String()) })
	var deleted []uuid.UUID
	for _, i := range succeeded {
		deleted = append(deleted, ids[i])
	}
	return len(ids) == collectPage, cmp.Or(err, s.db.ForgetObjects(ctx, deleted, due))
}

// forEach makes a request for each object, and returns the indexes that succeeded.
func (s *Service) forEach(ctx context.Context, operation string, ids []uuid.UUID, request func(context.Context, int) error) (succeeded []int, err error) {
	ctx, cancel := context.WithTimeout(ctx, backgroundTimeout)
	defer cancel()
	var g errgroup.Group
	g.SetLimit(collectConcurrency)
	errs := make([]error, len(ids))
	for i := range ids {
		g.Go(func() error {
			began := time.Now()
			errs[i] = request(ctx, i)
			s.metrics.observe(operation, began, 0, errs[i])
			return errs[i]
		})
	}
	err = g.Wait()
	for i := range errs {
		if errs[i] == nil {
			succeeded = append(succeeded, i)
		}
	}
	return succeeded, err
}
