package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// timersOfIDMax limits the timers with one id that a lookup considers.
const timersOfIDMax = 10

// errNoJob marks the error for an id of which a queue has no message.
var errNoJob = errors.New("a finished job is forgotten once its id and its message are deleted, and a timer is no job until it fires")

// errUnsearched marks the error for an id that only a finished message could have.
var errUnsearched = errors.New("its finished messages are too many to search")

// explainMissing adds to the error for a job that was not found that the queue has rejected it, or that it still waits as a timer.
func (svc *Control) explainMissing(ctx context.Context, ref *queentype.JobRef, err error) error {
	noJob := errors.Is(err, errNoJob)
	missing := noJob || errors.Is(err, errUnsearched) || errors.Is(err, queentype.ErrUnknownQueue) || errors.Is(err, queentype.ErrUnknownGroup) ||
		errors.Is(err, queentype.ErrUnknownPartition)
	if !missing || ref.Offset != nil {
		return err
	}
	note, failure := svc.pendingNote(ctx, ref)
	switch {
	case failure != nil:
		return failure
	case note == nil:
		return err
	case noJob:
		return noJobError(ref, note)
	default:
		return fmt.Errorf("%w; %w", err, note)
	}
}

func noJobError(ref *queentype.JobRef, why error) error {
	return fmt.Errorf("%w: queue %q has no job %.80q; %w", queentype.ErrUnresolvable, ref.Queue, ref.ID, why)
}

// pendingNote says that the queue has rejected a push with the id, or that a timer has it. It is nil if neither is true.
func (svc *Control) pendingNote(ctx context.Context, ref *queentype.JobRef) (note, err error) {
	rejection, err := svc.cfg.Outbox.Rejection(ctx, ref.Queue, ref.ID)
	switch {
	case err != nil:
		return nil, err
	case rejection != "":
		return errors.New(rejection), nil
	}
	return svc.timerNote(ctx, ref), nil
}

// timersOf returns the timers that have the id as their message's id or as their key.
func (svc *Control) timersOf(ctx context.Context, ref *queentype.JobRef) ([]store.FoundTimer, error) {
	var key *string
	if id := string(ref.ID); queentype.ValidateKey("timer key", id) == nil {
		key = &id
	}
	found, err := svc.cfg.DB.FindTimers(ctx, ref.Queue, ref.Partition, ref.ID, key, timersOfIDMax)
	return found, dbcall.Wrap("find a timer", err)
}

// timerNote says which timer has the id as its key or as its message's id. It is nil if none does, or if
// the search fails.
//
// A cancel does not delete that timer, because it concerns only one group.
func (svc *Control) timerNote(ctx context.Context, ref *queentype.JobRef) error {
	found, _ := svc.timersOf(ctx, ref)
	switch named := slices.IndexFunc(found, func(t store.FoundTimer) bool { return !t.HasID }); {
	case len(found) == 0:
		return nil
	case named >= 0 || len(found) == 1:
		return stillTimer(ref.Queue, found[max(named, 0)])
	}
	first := slices.MinFunc(found, func(a, b store.FoundTimer) int { return a.DeliverAt.Compare(b.DeliverAt) })
	note := fmt.Errorf("%w, and several have that id; to list them, run: %s", queentype.ErrStillTimer, queentype.Command("timer list", []string{ref.Queue}, nil))
	return &timerError{error: note, due: first.DeliverAt}
}

func stillTimer(queue string, t store.FoundTimer) *timerError {
	name := []string{queue, t.Key}
	note := fmt.Errorf("%w at %s (to see it, run: %s; to stop it for all groups, run: %s)", queentype.ErrStillTimer, t.DeliverAt.UTC().Format(time.RFC3339),
		queentype.Command("timer show", name, nil), queentype.Command("timer cancel", name, nil))
	return &timerError{error: note, due: t.DeliverAt}
}

// timerError says that a job is still a timer, and when that is due.
type timerError struct {
	error
	due   time.Time
	hides *queentype.Job // the ended job that had the id before; may be nil
}

func (e *timerError) Unwrap() error { return e.error }

// findCurrent is find for a caller that reads the job. An ended job no longer stands for its id once a timer is going to
// store that id again. A repeating timer hides nothing, or none of its jobs could be read.
func (svc *Control) findCurrent(ctx context.Context, ref queentype.JobRef) (*scope, queentype.Job, error) {
	if ref.Offset != nil {
		return svc.find(ctx, ref)
	}
	if err := cmp.Or(validateRef(&ref), queentype.ValidateName("queue", ref.Queue)); err != nil {
		return nil, queentype.Job{}, err
	}
	for {
		// The timers are read first. In the other order, one that fires between the two reads would be missed by both.
		timers, err := svc.timersOf(ctx, &ref)
		if err != nil {
			return nil, queentype.Job{}, err
		}
		s, job, err := svc.find(ctx, ref)
		if err != nil || unfinished(job.State) {
			return s, job, err
		}
		next, gone, err := svc.successor(ctx, &ref, timers)
		switch {
		case err != nil:
			return nil, queentype.Job{}, err
		case next != nil:
			next.hides = &job
			return nil, queentype.Job{}, noJobError(&ref, next)
		case !gone:
			return s, job, nil
		}
	}
}

// successor returns the error for the first of the timers that will store a job of the reference. gone reports that one of
// them has fired or was canceled since they were read.
func (svc *Control) successor(ctx context.Context, ref *queentype.JobRef, timers []store.FoundTimer) (_ *timerError, gone bool, _ error) {
	for _, found := range timers {
		if !found.HasID {
			continue
		}
		t, pending, err := svc.cfg.Timers.Timer(ctx, ref.Queue, found.Key)
		if err != nil || !pending {
			return nil, true, err
		}
		if t.Repeat == nil && !t.Duplicate && (ref.Partition == "" || ref.Partition == cmp.Or(t.Partition, t.Destination)) {
			return stillTimer(ref.Queue, found), false, nil
		}
	}
	return nil, false, nil
}
