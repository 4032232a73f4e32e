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
	if ok, err := r.confirmed(confirmation{
		Title: "Purge " + p.Queue + "?", Text: "These messages will be deleted, even if a group has not consumed them. This cannot be undone. " +
			"Their unfinished replays become dead letters again.",
		Details: []string{phrase}, Typed: p.Queue, Button: "Purge messages", Back: back,
	}); !ok {
		return err
	}
	ctx, cancel := r.stepContext()
	defer cancel()
	for purged := 0; ; {
		page, err := r.caller.Purge(ctx, p)
		if err != nil && purged > 0 {
			return fmt.Errorf("stopped after at least %s: %w", plural(purged, "message"), err)
		} else if err != nil {
			return err
		}
		for i, partition := range page.Partitions {
			purged += int(page.Offsets[i] - partition.LogStart)
		}
		delay.ReportProgress(ctx)
		p.FromPartition = page.Next
		if page.Next == 0 {
			return r.done(back, "Purged %s.", plural(purged, "message"))
		}
	}
}
