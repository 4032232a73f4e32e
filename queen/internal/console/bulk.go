package console

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"queenmq/queen/queentype"
	"queenmq/store/delay"
)

// pageFilter is the filter of a list of jobs or dead letters, and of the actions on that list.
type pageFilter struct {
	Topic, Group string // the group as pages name it
	queentype.Filter
}

// pageFilter reads the filter's fields. A form sends the unused ones as empty.
func (r *request) pageFilter(use queentype.FilterUse) (pageFilter, error) {
	given := map[string]string{}
	for _, name := range queentype.FilterFields {
		if text := r.Get(name); text != "" {
			given[name] = text
		}
	}
	// A list marks the omitted parts of an error, and the mark may have been copied with it.
	if text := strings.TrimSuffix(strings.TrimPrefix(given["error"], "… "), "…"); text != "" {
		given["error"] = text
	}
	filter, err := queentype.ParseFilter(given, use, time.Now())
	if err != nil {
		err = badInput("the field %v", err)
	}
	group := r.Get("group")
	if group == groupLabel("") {
		group = groupName("")
	}
	return pageFilter{r.Get("topic"), group, filter}, err
}

// hasFilter reports whether the request has a filter, even an invalid one.
func (r *request) hasFilter() bool {
	return slices.ContainsFunc(queentype.FilterFields[:], func(name string) bool { return r.Get(name) != "" })
}

// Narrows reports whether the filter selects only a part of a group's jobs.
func (f pageFilter) Narrows() bool { return f.Filter != queentype.Filter{} }

func filterTime(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339Nano)
}

// pairs returns the filter as parameters. Its times are absolute, so an action covers the range that its page has shown.
func (f pageFilter) pairs() []any {
	return []any{"partition", f.Partition, "error", f.Error, "from", filterTime(f.From), "to", filterTime(f.To)}
}

// Link returns the URL of a page or an action with this filter and more parameters, without the proxy's prefix.
func (f pageFilter) Link(page string, pairs ...any) string {
	return link(page, append(append([]any{"topic", f.Topic, "group", f.Group}, f.pairs()...), pairs...)...)
}

// details describes the filter in a confirmation.
func (f pageFilter) details() (lines []string) {
	if f.Group != "" {
		lines = append(lines, "Group: "+groupLabel(f.Group))
	}
	for _, field := range [][2]string{
		{"Partition", f.Partition}, {"Error contains", f.Error}, {"Failed from", filterTime(f.From)}, {"Failed before", filterTime(f.To)},
	} {
		if field[1] != "" {
			lines = append(lines, fmt.Sprintf("%s: %s", field[0], excerpt([]byte(field[1]), fieldBytes)))
		}
	}
	return lines
}

// bulkAction is a retry, cancellation, replay or purge of all that matches a filter.
type bulkAction struct {
	verb, done, noun string       // such as "Cancel", "Canceled" and "held job"
	question         confirmation // without a title and a button

	dryRun func() (queentype.BulkStep, error)
	step   func(ctx context.Context, cursor string) (queentype.BulkStep, error)
	// finish may add to the notice, or turn it into an error. It may be nil.
	finish func(notice string) (string, error)
}

// runBulk shows the count and asks. The question carries the dry run's cursor, so the answer covers only what was counted.
func (r *request) runBulk(a *bulkAction) error {
	if !r.Has("confirm") || r.Get("cursor") == "" {
		start, err := a.dryRun()
		if err != nil {
			return err
		}
		if start.Next == "" {
			return r.done(a.question.Back, "No %s was selected, so nothing was changed.", a.noun)
		}
		r.Set("cursor", start.Next)
		a.question.Title = fmt.Sprintf("%s %s of %s?", a.verb, plural(start.Matched, a.noun), r.Get("topic"))
		a.question.Button = a.verb + " " + plural(start.Matched, a.noun)
		if !r.hasFilter() && r.Get("q") == "" && !r.Has("letter") && r.Get("group") == "" {
			a.question.Details = append(a.question.Details, "No filter is applied.")
		}
		if states := start.States.String(); states != "" {
			a.question.Details = append(a.question.Details, "By state: "+states)
		}
		if start.Capped {
			a.question.Details = append(a.question.Details, "More jobs match than one action takes. Repeat it for the rest.")
		}
	}
	if ok, err := r.confirmed(a.question); !ok {
		return err
	}
	sum, err := r.runSteps(a)
	if err != nil {
		return err
	}
	notice := a.done + " " + plural(sum.Changed, a.noun)
	if sum.Skipped > 0 {
		notice += fmt.Sprintf(", and left %s that had run or changed meanwhile", formatNumber(sum.Skipped))
	}
	if sum.Failed > 0 {
		return partialError{fmt.Errorf("%s, but could not replay %s: %s", notice, plural(sum.Failed, "dead job"), sum.Note)}
	}
	if sum.Note != "" {
		notice += ". Note: " + sum.Note
	}
	if a.finish != nil {
		notice, err = a.finish(notice)
		if err != nil {
			return err
		}
	}
	return r.done(a.question.Back, "%s.", notice)
}

func (r *request) runSteps(a *bulkAction) (sum queentype.BulkStep, _ error) {
	ctx, cancel := r.stepContext()
	defer cancel()
	for cursor := r.Get("cursor"); cursor != ""; delay.ReportProgress(ctx) {
		step, err := a.step(ctx, cursor)
		if err != nil && sum.Changed > 0 {
			return sum, partialError{fmt.Errorf("the action stopped after %s; repeat it for the rest: %w", plural(sum.Changed, a.noun), err)}
		} else if err != nil {
			return sum, err
		}
		sum.Changed, sum.Skipped, cursor = sum.Changed+step.Changed, sum.Skipped+step.Skipped, step.Next
		sum.Failed, sum.Note = sum.Failed+step.Failed, cmp.Or(sum.Note, step.Note)
	}
	return sum, nil
}
