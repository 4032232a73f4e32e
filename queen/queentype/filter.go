package queentype

import (
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"queenmq/queen/api"
	"queenmq/queen/parse"
)

// Filter selects among a queue's jobs or dead letters. A zero field matches everything.
type Filter struct {
	Partition string
	Error     string    // a text that the error contains, in the same case
	From, To  time.Time // of the latest failure; To is exclusive
}

// FilterFields has the names of a filter's fields in requests, forms and flags.
var FilterFields = [...]string{"error", "from", "partition", "to"}

// filterTextMax limits Filter.Error. A consumer cannot report a longer error.
const filterTextMax = 4096

// FilterUse says what a filter is for.
type FilterUse int

const (
	// ToList accepts an empty partition.
	ToList FilterUse = iota
	// ToChange refuses it, because the change could cover more than the user has meant.
	ToChange
)

// ParseFilter reads the [FilterFields] that a user has given. An error starts with the name of its field.
func ParseFilter(given map[string]string, use FilterUse, now time.Time) (f Filter, err error) {
	for _, name := range FilterFields {
		text, ok := given[name]
		switch {
		case !ok:
		case name == "error":
			f.Error, err = text, checkErrorText(text)
		case name == "partition" && text == "" && use == ToChange:
			err = errors.New("is empty; name a partition, or leave it out to select all")
		case name == "partition":
			f.Partition = text
		case name == "from":
			f.From, err = filterTime(text, now)
		default:
			f.To, err = filterTime(text, now)
		}
		if err != nil {
			return Filter{}, fmt.Errorf("%s %w", name, err)
		}
	}
	if !f.To.IsZero() && f.To.Before(f.From) {
		return Filter{}, fmt.Errorf("from is %s, which is after the end of the range, %s; swap the two times",
			f.From.UTC().Format(time.RFC3339), f.To.UTC().Format(time.RFC3339))
	}
	return f, nil
}

func checkErrorText(text string) error {
	switch {
	case strings.TrimSpace(text) == "":
		return errors.New("is empty; give a part of the error's text, or leave it out to select all")
	case len(text) > filterTextMax:
		return fmt.Errorf("has %d bytes, but may have at most %d", len(text), filterTextMax)
	case !utf8.ValidString(text) || strings.Contains(text, "\x00"):
		return errors.New("must be UTF-8 text without a NUL character")
	}
	return nil
}

// filterTime never returns the zero time, which would match everything.
func filterTime(text string, now time.Time) (time.Time, error) {
	t, err := parse.Time(text, now)
	switch {
	case err != nil:
		return t, err
	case t.Unix() < 0:
		return time.Unix(0, 0), nil
	}
	return t, nil
}

// JobAction asks for one step of a bulk retry or cancellation.
type JobAction struct {
	Queue string
	Group string   // empty: the default group
	State JobState // empty: each of [JobAction.States]
	Filter
	Cancel bool
	DryRun bool   // only count the jobs, and return the cursor of the first step
	Cursor string // empty, or Next of the previous step
	// MayReplay says that the caller may replay dead letters. Without it, a retry that covers any fails with [ErrNeedsReplay].
	MayReplay bool
}

// States returns the states in which the same command changes a single job.
func (a *JobAction) States() []JobState {
	if a.Cancel {
		return []JobState{JobWaiting, JobRunning, JobRetrying, JobHeld}
	}
	return []JobState{JobRetrying, JobHeld, JobDead}
}

// ErrNeedsReplay refuses a bulk retry that covers dead letters, before it changes anything.
var ErrNeedsReplay = errors.New("dead jobs match, and replaying them needs write on the queue; to leave them out, name the state retrying or held")

// BulkStep is the result of one step of a bulk action, or of its dry run.
type BulkStep struct {
	Matched int       // the jobs or dead letters that the whole action covers; only in a dry run
	States  JobCounts // Matched by state; only in a dry run for jobs
	Capped  bool      // more jobs match than one action takes
	Changed int       // in this step
	Skipped int       // jobs of this step that have run or changed since the action began
	Failed  int       // dead jobs of this step that could not be replayed
	Note    string    // why the first of those has failed, or what else the user should know
	Next    string    // continues the action; empty at its end
}

// ErrDryRunCursor refuses a dry run that would continue an action.
var ErrDryRunCursor = fmt.Errorf("%w: a dry run takes no cursor, because it begins an action", ErrInvalidRequest)

// JobCounts counts jobs by state.
type JobCounts = api.JobCounts
