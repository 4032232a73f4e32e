package jobs

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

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

// actionCursor is the rest of an action: first the pages of its selection, and then its dead letters.
type actionCursor struct {
	selectionCursor
	letters string // a letterCursor; empty if none are left
}

const lettersSeparator = "_"

// String is empty at the end of the action.
func (c actionCursor) String() (text string) {
	if c.left() > 0 {
		text = c.selectionCursor.String()
	}
	if c.letters != "" {
		text += lettersSeparator + c.letters
	}
	return text
}

func parseActionCursor(a *queentype.JobAction) (c actionCursor, err error) {
	selection, letters, hasLetters := strings.Cut(a.Cursor, lettersSeparator)
	if hasLetters && (letters == "" || !covers(a, queentype.JobDead)) {
		return c, invalidCursor(a.Cursor)
	}
	if selection != "" {
		c.selectionCursor, err = parseSelectionCursor(selection, filterSum(a.Filter))
	}
	c.letters = letters
	return c, err
}

// covers reports whether an action takes the jobs in a state.
func covers(a *queentype.JobAction, state queentype.JobState) bool {
	return cmp.Or(a.State, state) == state && slices.Contains(a.States(), state)
}

// ChangeJobs makes one step of a bulk retry or cancellation. Without a cursor it selects the jobs that match now. The steps
// take only those, and each once. So a step with a cursor is safe to repeat, at any broker.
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
	at, counts, err := s.beginOrResume(ctx, &a)
	switch {
	case err != nil:
	case at.letters != "" && !a.MayReplay:
		err = queentype.ErrNeedsReplay
	case a.DryRun:
		step.Matched, step.States = at.left()+counts.Dead, counts
	case at.left() > 0:
		step, err = s.changePage(ctx, &a, at.selectionCursor)
		at.page++
	case at.letters != "":
		step, err = s.replayPage(ctx, &a, at.letters)
		at.letters = step.Next
	}
	if err != nil {
		return queentype.BulkStep{}, err
	}
	step.Capped, step.Next = at.matched > selectedMax, at.String()
	return step, nil
}

func checkAction(a *queentype.JobAction) error {
	switch {
	case a.DryRun && a.Cursor != "":
		return queentype.ErrDryRunCursor
	case a.State != "" && !covers(a, a.State) && a.Cancel:
		return fmt.Errorf("%w: the state is %.40q, must be waiting, running, retrying or held; to delete dead letters, use queen dlq purge", queentype.ErrInvalidRequest, a.State)
	case a.State != "" && !covers(a, a.State):
		return fmt.Errorf("%w: the state is %.40q, must be retrying, held or dead", queentype.ErrInvalidRequest, a.State)
	case a.State == queentype.JobWaiting:
		return checkWaitingFilter(a.Filter)
	}
	return nil
}

// beginOrResume returns the action's cursor. If it has none, that is the start of a new selection, whose jobs it counts.
func (s *scope) beginOrResume(ctx context.Context, a *queentype.JobAction) (at actionCursor, counts queentype.JobCounts, err error) {
	if a.Cursor != "" {
		at, err = parseActionCursor(a)
		return at, counts, err
	}
	// The dead letters come first. A job that dies between the two reads is then left out, and not counted twice.
	var dead queentype.BulkStep
	if covers(a, queentype.JobDead) {
		dead, err = s.cfg.DeadLetters.SelectDeadLetters(ctx, s.deadQuery(a))
		if err != nil {
			return at, counts, err
		}
	}
	at = actionCursor{selectionCursor{selection: uuid.Must(uuid.NewV7()), filter: filterSum(a.Filter)}, dead.Next}
	n, err := s.selectJobs(ctx, a, at.selection)
	at.matched = n.Waiting + n.Running + n.Retrying + n.Held
	if n.More {
		at.matched = selectedMax + 1
	}
	return at, queentype.JobCounts{Waiting: n.Waiting, Running: n.Running, Retrying: n.Retrying, Held: n.Held, Dead: dead.Matched}, err
}

// selectJobs stores the pages of the action's unfinished jobs.
func (s *scope) selectJobs(ctx context.Context, a *queentype.JobAction, id uuid.UUID) (n store.SelectedJobs, _ error) {
	filter, err := storeFilter(ctx, s.cfg.Catalog, a.Queue, a.Filter)
	if err != nil {
		return n, err
	}
	selection := store.JobSelection{ID: id, GroupQueue: s.GroupQueue, Cancel: a.Cancel, State: string(a.State)}
	for _, state := range a.States() {
		if covers(a, state) && unfinished(state) {
			selection.States = append(selection.States, string(state))
		}
	}
	err = s.cfg.Retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
		n, err = s.cfg.DB.SelectJobs(ctx, selection, filter, jobsPerCommit, selectedMax)
		return err
	})
	return n, dbcall.Wrap("select jobs", err)
}

func (s *scope) changePage(ctx context.Context, a *queentype.JobAction, at selectionCursor) (step queentype.BulkStep, err error) {
	page := store.SelectionPage{Selection: at.selection, Queue: s.Queue, Group: s.Group, State: string(a.State), Page: at.page}
	var ids map[int64]map[int64][]byte
	if a.Cancel {
		step.Note, err = s.subscribeToCancel(ctx)
		if err != nil {
			return step, err
		}
		ids, err = s.runningIDs(ctx, page)
		if err != nil {
			return step, dbcall.Wrap("cancel jobs", err)
		}
	}
	defer s.cfg.OnResume(s.Group) // also after an unknown outcome
	var changed *int
	err = s.cfg.Retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
		changed, err = s.cfg.DB.ChangeJobs(ctx, page, a.Cancel, ids)
		return err
	})
	switch {
	case err != nil:
		return step, dbcall.Wrap("retry or cancel jobs", err)
	case changed == nil:
		return step, errSelectionGone
	case *changed < 0:
		return step, fmt.Errorf("%w: at most %d messages of a partition can be canceled or completed ahead of the group; let it catch up, or cancel the jobs of all states",
			queentype.ErrPolicy, store.AckedMax)
	}
	step.Changed, step.Skipped = *changed, min(at.left(), jobsPerCommit)-*changed
	return step, nil
}

// runningIDs returns the ids of a page's running jobs, by partition and offset. Their workers' acks name them by id,
// perhaps after the messages have been deleted.
func (s *scope) runningIDs(ctx context.Context, page store.SelectionPage) (map[int64]map[int64][]byte, error) {
	running, err := s.cfg.DB.RunningJobs(ctx, page)
	if len(running) == 0 {
		return nil, err
	}
	wanted := make([]*wantedMessages, len(running))
	for i, r := range running {
		wanted[i] = &wantedMessages{partition: r.Partition, offsets: r.Offsets}
	}
	if err := s.readMessages(ctx, s.Group, wanted...); err != nil {
		return nil, err
	}
	ids := map[int64]map[int64][]byte{}
	for _, w := range wanted {
		ids[w.partition] = map[int64][]byte{}
		for offset, m := range w.found {
			ids[w.partition][offset] = m.TransactionID
		}
	}
	return ids, nil
}

func (s *scope) deadQuery(a *queentype.JobAction) queentype.DeadQuery {
	return queentype.DeadQuery{Queue: a.Queue, Group: new(s.groupName()), Filter: a.Filter, Limit: queentype.DeadLettersMax}
}

// replayPage replays the next of the action's dead jobs. Next of the result is their cursor.
func (s *scope) replayPage(ctx context.Context, a *queentype.JobAction, cursor string) (step queentype.BulkStep, _ error) {
	page, err := s.cfg.DeadLetters.ReplayDeadLetterPage(ctx, s.deadQuery(a), cursor)
	for _, r := range page.Results {
		if r.Err == nil {
			step.Changed++
		} else {
			step.Failed, step.Note = step.Failed+1, cmp.Or(step.Note, r.Err.Error())
		}
	}
	step.Next = page.Next
	return step, err
}
