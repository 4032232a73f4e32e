package console

import (
	"fmt"
	"time"

	"queenmq/queen/admin"
	"queenmq/store/delay"
)

func (c *Console) purgePage(r *request) error {
	topic, err := c.topic(r)
	if err != nil {
		return err
	}
	return r.render("topic_purge", fields{"Topic": topic})
}

// purgeForm returns the messages that the form selects, and a phrase that describes them.
func purgeForm(r *request) (p admin.Purge, phrase string, _ error) {
	p = admin.Purge{Queue: r.Get("topic"), Partition: r.Get("partition")}
	scope := "all partitions"
	if p.Partition != "" {
		scope = "partition " + p.Partition
	}
	switch r.Get("before") {
	case "", "end":
		return p, "All messages of " + scope, nil
	case "time":
		t, err := r.timeParam("at")
		if err != nil {
			return p, "", err
		}
		p.Before = &t
		r.Set("at", t.UTC().Format(time.RFC3339Nano)) // a time such as -1h must not move while the user confirms
		return p, fmt.Sprintf("Messages of %s before %s", scope, r.Get("at")), nil
	case "offset":
		offset, err := r.offsetParam("at")
		if err == nil && p.Partition == "" {
			err = badInput("name a partition, because each partition has its own offsets")
		}
		p.BeforeOffset = &offset
		return p, fmt.Sprintf("Messages of %s before offset %s", scope, formatNumber(offset)), err
	}
	return p, "", badInput("before must be end, time or offset, not %.40q", r.Get("before"))
}

func (c *Console) purgeTopic(r *request) error {
	if _, err := c.topic(r); err != nil {
		return err
	}
	p, phrase, err := purgeForm(r)
	if err != nil {
		return err
	}
	back := link("/topic/partitions", "topic", p.Queue)
	question := confirmation{
		Title: "Purge " + p.Queue + "?", Text: "These messages will be deleted, even if a group has not consumed them. This cannot be undone. " +
			"Their unfinished replays become dead letters again.",
		Typed: p.Queue, Button: "Purge messages", Decline: "Keep messages", Back: back,
	}
	p.DryRun = !r.agreed(question)
	count, err := r.purge(p)
	switch {
	case err != nil && count.N > 0 && !p.DryRun:
		return partialError{fmt.Errorf("stopped after %s or more: %w", plural(count.N, "message"), err)}
	case err != nil:
		return err
	}
	question.Details = []string{phrase, "Now " + describeCount(count) + ", and any such messages that arrive until you confirm"}
	if ok, err := r.confirmed(question); !ok {
		return err
	}
	return r.done(back, "Purged %s.", describeCount(count))
}

// purge goes through all pages of partitions.
func (r *request) purge(p admin.Purge) (sum admin.MessageCount, _ error) {
	ctx, cancel := r.stepContext()
	defer cancel()
	for {
		page, err := r.caller.Purge(ctx, p)
		if err != nil {
			return sum, err
		}
		for _, count := range page.Purged {
			sum.Add(count)
		}
		delay.ReportProgress(ctx)
		p.FromPartition = page.Next
		if page.Next == 0 {
			return sum, nil
		}
	}
}

func describeCount(count admin.MessageCount) string {
	if count.AtMost {
		return "at most " + plural(count.N, "message")
	}
	return plural(count.N, "message")
}
