package jobs

import (
	"context"
	"fmt"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

const (
	// jobsPerCommit limits one step of a bulk action, and so the time for which workers wait for its locks.
	jobsPerCommit = 250
	// selectedMax limits one bulk action, so that one statement can select its jobs.
	selectedMax = 500_000
)

var errSelectionGone = fmt.Errorf("%w: the cursor has expired after 15 minutes, or belongs to another action; start again without a cursor", queentype.ErrInvalidRequest)

// selectionCursor names a page of the jobs that an action has selected.
type selectionCursor struct {
	selection     uuid.UUID
	page, matched int // matched is selectedMax+1 if there were more
	filter        uint32
}

const selectionCursorFormat = "%36s-%d-%d-%x"

func (c selectionCursor) String() string {
	return fmt.Sprintf(selectionCursorFormat, c.selection, c.page, c.matched, c.filter)
}

// left returns the number of jobs from the cursor's page on.
func (c selectionCursor) left() int { return min(c.matched, selectedMax) - c.page*jobsPerCommit }

func parseSelectionCursor(text string, filter uint32) (c selectionCursor, _ error) {
	var id string
	_, err := fmt.Sscanf(text, selectionCursorFormat, &id, &c.page, &c.matched, &c.filter)
	if err == nil {
		c.selection, err = uuid.Parse(id)
	}
	switch {
	case err != nil || c.String() != text || c.page < 0 || c.page > selectedMax || c.left() <= 0:
		return c, invalidCursor(text)
	case c.filter != filter:
		return c, errOtherFilter
	}
	return c, nil
}

// ChangeJobs makes one step of a bulk retry or cancellation. Without a cursor it selects the jobs that match now. The steps
// take only those, and each once, unless it has run since. So a step with a cursor is safe to repeat, at any broker.
func (svc *Control) ChangeJobs(ctx context.Context, a queentype.JobAction) (step queentype.BulkStep, _ error) {
	if err := checkAction(&a); err != nil {
		return step, err
	}
	s, err := svc.open(ctx, a.Group, a.Queue)
	if err != nil {
		return step, err
	}
	if a.Cancel {
		if err := s.requireBrokerDelivery("seek the group past the messages instead"); err != nil {
			return step, err
		}
	}
	at, err := s.selectJobs(ctx, &a)
	if err != nil {
		return step, err
	}
	step.Capped = at.matched > selectedMax
	if a.DryRun {
		step.Matched = at.left()
	} else if at.left() > 0 {
		step.Changed, err = s.changePage(ctx, &a, at)
		if err != nil {
			return queentype.BulkStep{}, err
		}
		step.Skipped = min(at.left(), jobsPerCommit) - step.Changed
		at.page++
	}
	if at.left() > 0 {
		step.Next = at.String()
	}
	return step, nil
}

func checkAction(a *queentype.JobAction) error {
	var instead string
	switch a.State {
	case queentype.JobRetrying, queentype.JobHeld:
		if a.DryRun && a.Cursor != "" {
			return queentype.ErrDryRunCursor
		}
		return nil
	case queentype.JobDead:
		instead = "; for dead letters, use queen dlq replay or queen dlq purge"
	case queentype.JobWaiting:
		instead = "; to skip waiting jobs, use queen group seek"
	case queentype.JobRunning:
		instead = "; cancel a running job by its id"
	case queentype.JobFinished:
	}
	return fmt.Errorf("%w: the state is %.40q, must be retrying or held%s", queentype.ErrInvalidRequest, a.State, instead)
}

// selectJobs returns the action's cursor. If it has none, that is the start of a new selection.
func (s *scope) selectJobs(ctx context.Context, a *queentype.JobAction) (selectionCursor, error) {
	if a.Cursor != "" {
		return parseSelectionCursor(a.Cursor, filterSum(a.Filter))
	}
	at := selectionCursor{selection: uuid.Must(uuid.NewV7()), filter: filterSum(a.Filter)}
	filter, err := storeFilter(ctx, s.cfg.Catalog, a.Queue, a.Filter)
	if err != nil {
		return at, err
	}
	selection := store.JobSelection{ID: at.selection, GroupQueue: s.GroupQueue, Cancel: a.Cancel, State: string(a.State)}
	err = s.cfg.Retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
		at.matched, err = s.cfg.DB.SelectJobs(ctx, selection, filter, jobsPerCommit, selectedMax+1)
		return err
	})
	return at, dbcall.Wrap("select jobs", err)
}

func (s *scope) changePage(ctx context.Context, a *queentype.JobAction, at selectionCursor) (changed int, _ error) {
	defer s.cfg.OnResume(s.Group) // also after an unknown outcome
	var results []*int
	err := s.cfg.Retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
		results, err = store.Query[*int](ctx, s.cfg.DB, store.JobsChangeSQL, store.Args{
			{"selection", at.selection},
			{"queue", s.Queue},
			{"group", s.Group},
			{"cancel", a.Cancel},
			{"state", string(a.State)},
			{"page", at.page},
			{"acked_max", store.AckedMax},
		})
		return err
	})
	switch {
	case err != nil:
		return 0, dbcall.Wrap("retry or cancel jobs", err)
	case results[0] == nil:
		return 0, errSelectionGone
	}
	return *results[0], nil
}
