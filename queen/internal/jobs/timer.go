package jobs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"queenmq/queen/queentype"
	"queenmq/store"
)

// timersSearchedMax limits the timers that are read to find an id, because no index has it.
const timersSearchedMax = 10_000

type foundTimer struct {
	Key       *string // nil if the search ended at its limit
	DeliverAt time.Time
}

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
	note, _, failure := svc.pendingNote(ctx, ref)
	switch {
	case failure != nil:
		return failure
	case note == nil:
		return err
	case noJob:
		return fmt.Errorf("%w: queue %q has no job %.80q; %w", queentype.ErrUnresolvable, ref.Queue, ref.ID, note)
	default:
		return fmt.Errorf("%w; %w", err, note)
	}
}

// pendingNote says that the queue has rejected a push with the id, or that a timer has or may have it. certain is false for the last.
func (svc *Control) pendingNote(ctx context.Context, ref *queentype.JobRef) (note error, certain bool, err error) {
	rejection, err := svc.cfg.Outbox.Rejection(ctx, ref.Queue, ref.ID)
	switch {
	case err != nil:
		return nil, false, err
	case rejection != "":
		return errors.New(rejection), true, nil
	}
	note = svc.timerNote(ctx, ref)
	return note, errors.Is(note, queentype.ErrStillTimer), nil
}

// timerNote says which timer has the id as its message's id or as its key. It is nil if none does, or if
// the search fails.
//
// A cancel does not delete that timer: it concerns one group, and needs no permission to write to the queue.
func (svc *Control) timerNote(ctx context.Context, ref *queentype.JobRef) error {
	var key *string
	if id := string(ref.ID); queentype.ValidateKey("timer key", id) == nil {
		key = &id
	}
	found, _ := store.Query[foundTimer](ctx, svc.cfg.DB, store.TimerByIDSQL, store.Args{
		{"queue", ref.Queue}, {"id", ref.ID}, {"key", key}, {"partition", ref.Partition}, {"limit", timersSearchedMax},
	})
	list := queentype.Command("timer list", []string{ref.Queue}, nil)
	switch {
	case len(found) == 0:
		return nil
	case found[0].Key == nil:
		return fmt.Errorf("it may wait as a timer, because only the first %d were searched; to list them, run: %s", timersSearchedMax, list)
	case len(found) > 1 && found[1].Key != nil:
		note := fmt.Errorf("%w, and several have that id; to list them, run: %s", queentype.ErrStillTimer, list)
		return &timerError{note, slices.MinFunc([]time.Time{found[0].DeliverAt, found[1].DeliverAt}, time.Time.Compare)}
	}
	name := []string{ref.Queue, *found[0].Key}
	note := fmt.Errorf("%w at %s (to see it, run: %s; to stop it for all groups, run: %s)", queentype.ErrStillTimer, found[0].DeliverAt.UTC().Format(time.RFC3339),
		queentype.Command("timer show", name, nil), queentype.Command("timer cancel", name, nil))
	return &timerError{note, found[0].DeliverAt}
}

// timerError says that a job is still a timer, and when that is due.
type timerError struct {
	error
	due time.Time
}

func (e *timerError) Unwrap() error { return e.error }
