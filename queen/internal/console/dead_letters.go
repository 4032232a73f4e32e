package console

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"queenmq/queen/admin"
	"queenmq/queen/queentype"
)

// replayMax limits one replay, so that it ends within the request timeout.
const replayMax = 500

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
	View messageView
}

func (r *request) viewDeadLetter(l queentype.DeadLetter) deadLetterRow {
	view := r.viewMessage(l.Queue, l.Message)
	view.Download += "&letter=" + strconv.FormatInt(l.ID, 10)
	view.Job = jobLink("/topic/job", queentype.JobRef{Queue: l.Queue, Group: l.Group, ID: l.Message.TransactionID, Partition: view.Partition, Offset: &view.Offset})
	l.Reason = excerpt([]byte(l.Reason), valueBytes)
	return deadLetterRow{l, view}
}

func (c *Console) listDeadLetters(r *request) error {
	topic, err := c.topic(r)
	if err != nil {
		return err
	}
	filter, skip := r.letterFilter(), r.rowParam("skip")
	page, err := r.letterPage(filter, skip)
	switch {
	case err != nil && (!filter.Active() || r.Error != ""): // keep the error of a failed action
		return err
	case err != nil:
		r.fail(err) // the form stays, so that the filter can be corrected
	case len(page.Rows) == 0 && skip > 0:
		return r.redirect(r.here("skip", ""))
	case filter.Text != "" && filter.From > 0 && filter.From >= page.Searched.Total && r.Error == "":
		return r.redirect(r.here("from", ""))
	}
	return r.render("dead_letters", fields{"Topic": topic, "Filter": filter, "Letters": page})
}

// selectedLetters returns the query for the button that was pressed, and a phrase that describes it.
// The buttons are for all dead letters of the filter's group and partition, for the listed matches
// of a search, and for the checked rows. An empty selection is an error, because to the engine it
// means all.
func selectedLetters(r *request) (q queentype.DeadQuery, phrase string, err error) {
	filter, ids := r.letterFilter(), r.Values["letter"]
	switch {
	case r.Has("all") && filter.Text != "":
		return q, "", badInput("a search for text selects dead letters by id; reload the page and try again")
	case r.Has("all") && filter.Active():
		return filter.query(), "all matching dead letters of " + filter.Topic, nil
	case r.Has("all"):
		return filter.query(), "all dead letters of " + filter.Topic, nil
	case r.Has("matching"):
		ids = strings.Fields(r.Get("matching"))
	}
	q.Queue = filter.Topic
	for _, text := range ids {
		id, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return q, "", badInput("%.40q is not the id of a dead letter", text)
		}
		q.IDs = append(q.IDs, id)
	}
	if len(q.IDs) == 0 {
		return q, "", badInput("select at least one dead letter")
	}
	return q, plural(len(q.IDs), "dead letter") + " of " + q.Queue, nil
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
	q, phrase, err := selectedLetters(r)
	if err != nil {
		return err
	}
	filter := r.letterFilter()
	back := filter.Link("/topic/dead-letters")
	question := confirmation{
		Title: "Replay " + phrase + "?", Button: "Replay", Back: back, Details: filter.details(),
		Text: fmt.Sprintf("Each message is delivered again only to the group that failed it, with its original id. One replay takes up to %d messages.", replayMax),
	}
	if ok, err := r.confirmed(question); !ok {
		return err
	}
	q.Limit = replayMax
	page, err := r.caller.ReplayDeadLetterPage(r.ctx, q, "")
	if err != nil {
		return err
	}
	total := len(page.Results)
	left := ""
	if page.Remaining > 0 {
		left = ", with " + formatNumber(page.Remaining) + " remaining"
	}
	if failed := slices.DeleteFunc(page.Results, func(l queentype.Replayed) bool { return l.Err == nil }); len(failed) > 0 {
		return fmt.Errorf("replayed %d of %d%s; the first failure: %w", total-len(failed), total, left, failed[0].Err)
	}
	return r.done(back, "Replayed %s%s.", plural(total, "dead letter"), left)
}

func (c *Console) purgeDeadLetters(r *request) error {
	q, phrase, err := selectedLetters(r)
	if err != nil {
		return err
	}
	filter := r.letterFilter()
	back := filter.Link("/topic/dead-letters")
	if ok, err := r.confirmed(confirmation{
		Title: "Purge " + phrase + "?", Text: "Purged dead letters cannot be replayed. This cannot be undone.", Button: "Purge", Back: back,
		Details: filter.details(),
	}); !ok {
		return err
	}
	n, err := r.caller.PurgeDeadLetters(r.ctx, q)
	if err != nil {
		return err
	}
	return r.done(back, "Purged %s.", plural(n, "dead letter"))
}
