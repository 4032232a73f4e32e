package console

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"queenmq/queen/admin"
	"queenmq/queen/queentype"
)

func (c *Console) deadLetterTopics(r *request) error {
	usage, err := awaitCount(r, c.engine.Usage)
	if err != nil {
		return err
	}
	usage = cmp.Or(usage, &queentype.Usage{})
	counts := slices.DeleteFunc(slices.Clone(usage.Queues), func(n queentype.QueueUsage) bool {
		return n.DeadLetters == 0 || !r.searched(n.Queue) || !r.caller.Can(admin.ReadQueue, n.Queue, "")
	})
	return r.render("dead_letter_topics", fields{"Topics": paginate(r, "page", counts), "CountedAt": usage.At})
}

type deadLetterRow struct {
	queentype.DeadLetter
	View   messageView
	Ticked bool
}

func (r *request) viewDeadLetter(l queentype.DeadLetter) deadLetterRow {
	view := r.viewMessage(l.Queue, l.Message)
	view.Download += "&letter=" + strconv.FormatInt(l.ID, 10)
	view.Job = jobLink("/topic/job", queentype.JobRef{Queue: l.Queue, Group: l.Group, ID: l.Message.TransactionID, Partition: view.Partition, Offset: &view.Offset})
	l.Reason = excerpt([]byte(l.Reason), valueBytes)
	return deadLetterRow{DeadLetter: l, View: view}
}

func (c *Console) listDeadLetters(r *request) error {
	topic, err := c.topic(r)
	if err != nil {
		return err
	}
	filter, err := r.letterFilter(queentype.ToList)
	var page letterPage
	skip := r.rowParam("skip")
	if err == nil {
		page, err = r.letterPage(filter, skip)
	}
	switch {
	case err != nil && (!filter.Active() && !r.hasFilter() || r.Error != ""): // keep the error of a failed action
		return err
	case err != nil:
		r.fail(err) // the form stays, so that the filter can be corrected
	case len(page.Rows) == 0 && skip > 0:
		return r.redirect(r.here("skip", ""))
	case filter.Text != "" && filter.Start > 0 && filter.Start >= page.Searched.Total && r.Error == "":
		return r.redirect(r.here("start", ""))
	}
	hidden, err := r.hidesLetters(filter)
	if err != nil {
		return err
	}
	return r.render("dead_letters", fields{"Topic": topic, "Filter": filter, "Letters": page, "Hidden": hidden, "Elsewhere": r.tickRows(page.Rows)})
}

// hidesLetters reports whether the list leaves out groups that the user may not read. The topic's count includes them.
func (r *request) hidesLetters(f letterFilter) (bool, error) {
	if f.Group != "" || r.caller.Exempt() {
		return false, nil
	}
	groups, err := r.console.engine.DeadLetterGroups(r.ctx, f.Topic)
	return slices.ContainsFunc(groups, func(group string) bool { return !r.caller.Can(admin.UseGroup, f.Topic, group) }), err
}

// tickRows marks the rows that the request selects, and returns the selected ids that are on other pages.
func (r *request) tickRows(rows []deadLetterRow) (elsewhere []string) {
	for _, id := range slices.Compact(slices.Sorted(slices.Values(r.Values["letter"]))) {
		if i := slices.IndexFunc(rows, func(row deadLetterRow) bool { return strconv.FormatInt(row.ID, 10) == id }); i >= 0 {
			rows[i].Ticked = true
		} else {
			elsewhere = append(elsewhere, id)
		}
	}
	return elsewhere
}

// selectedLetters returns the query for the button that was pressed, and the filter of its page.
// The buttons are for all dead letters that match the filter, for the listed matches
// of a search, and for the checked rows. An empty selection is an error, because to the engine it
// means all.
func selectedLetters(r *request) (q queentype.DeadQuery, filter letterFilter, err error) {
	filter, err = r.letterFilter(queentype.ToChange)
	ids := r.Values["letter"]
	switch {
	case err != nil:
		return q, filter, err
	case r.Has("all") && filter.Text != "":
		return q, filter, badInput("a search for text selects dead letters by id; reload the page and try again")
	case r.Has("all"):
		return filter.query(), filter, nil
	case r.Has("matching"):
		ids = strings.Fields(r.Get("matching"))
	}
	q.Queue = filter.Topic
	for _, text := range ids {
		id, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return q, filter, badInput("%.40q is not the id of a dead letter", text)
		}
		q.IDs = append(q.IDs, id)
	}
	if len(q.IDs) == 0 {
		return q, filter, badInput("select at least one dead letter")
	}
	return q, filter, nil
}

func (c *Console) deadMessage(r *request) (queentype.StoredMessage, error) {
	q, _, err := selectedLetters(r)
	if err != nil {
		return queentype.StoredMessage{}, err
	}
	q.Limit, q.SkipCount = 1, true
	letters, _, err := r.caller.DeadLetters(r.ctx, q)
	if err != nil || len(letters) == 0 || letters[0].Lost {
		return queentype.StoredMessage{}, cmp.Or[error](err, errNoMessage)
	}
	return letters[0].Message, nil
}

func (c *Console) replayDeadLetters(r *request) error {
	q, filter, err := selectedLetters(r)
	if err != nil {
		return err
	}
	var replay letterReplay
	return r.runBulk(&bulkAction{
		verb: "Replay", done: "Replayed", noun: "dead letter",
		question: confirmation{
			Text:    "Each message is delivered again only to the group that failed it, with its original id.",
			Decline: "Leave them dead", Back: filter.Link("/topic/dead-letters"), Details: filter.details(),
		},
		dryRun: func() (queentype.BulkStep, error) {
			return r.caller.SelectDeadLetters(r.ctx, admin.ReplayDeadLetters, q)
		},
		step: func(ctx context.Context, cursor string) (queentype.BulkStep, error) {
			page, err := r.caller.ReplayDeadLetterPage(ctx, q, cursor)
			return replay.add(page), err
		},
		finish: replay.finish,
	})
}

// letterReplay sums up the pages of a replay.
type letterReplay struct {
	replayed, failed, remaining int
	firstFailure                error
}

func (sum *letterReplay) add(page queentype.ReplayPage) queentype.BulkStep {
	step := queentype.BulkStep{Next: page.Next}
	for i := range page.Results {
		if err := page.Results[i].Err; err != nil {
			sum.failed, sum.firstFailure = sum.failed+1, cmp.Or(sum.firstFailure, err)
		} else {
			step.Changed++
		}
	}
	sum.replayed, sum.remaining = sum.replayed+step.Changed, page.Remaining
	return step
}

func (sum *letterReplay) finish(notice string) (string, error) {
	left := ""
	if sum.remaining > 0 {
		left = ", with " + formatNumber(sum.remaining) + " remaining"
	}
	if sum.failed == 0 {
		return notice + left, nil
	}
	err := fmt.Errorf("replayed %d of %d%s; the first failure: %w", sum.replayed, sum.replayed+sum.failed, left, sum.firstFailure)
	if sum.replayed > 0 {
		return "", partialError{err}
	}
	return "", err
}

func (c *Console) purgeDeadLetters(r *request) error {
	q, filter, err := selectedLetters(r)
	if err != nil {
		return err
	}
	return r.runBulk(&bulkAction{
		verb: "Purge", done: "Purged", noun: "dead letter",
		question: confirmation{
			Text:    "Purged dead letters cannot be replayed. This cannot be undone.",
			Decline: "Keep dead letters", Back: filter.Link("/topic/dead-letters"), Details: filter.details(),
		},
		dryRun: func() (queentype.BulkStep, error) { return r.caller.SelectDeadLetters(r.ctx, admin.DeleteQueue, q) },
		step: func(ctx context.Context, cursor string) (queentype.BulkStep, error) {
			return r.caller.PurgeDeadLetterPage(ctx, q, cursor)
		},
	})
}
