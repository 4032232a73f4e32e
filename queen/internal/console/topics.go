package console

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"queenmq/queen/access"
	"queenmq/queen/admin"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/queentype"
)

type topicRow struct {
	*queentype.Queue
	Totals queentype.QueueUsage
}

// Lag is that of the slowest group in each partition.
func (t topicRow) Lag() int64 {
	if t.Totals.Groups == 0 {
		return 0
	}
	return t.Totals.Pending
}

// topicOrders are the columns by which the list can be sorted, largest first.
var topicOrders = map[string]func(topicRow) int64{
	"partitions": func(t topicRow) int64 { return int64(partitionCountOf(*t.Queue)) },
	"messages":   func(t topicRow) int64 { return t.Totals.Messages },
	"size":       func(t topicRow) int64 { return t.Totals.SizeBytes },
	"lag":        topicRow.Lag,
}

func (c *Console) listTopics(r *request) error {
	all, err := r.caller.AllQueues(r.ctx)
	if err != nil {
		return err
	}
	timerOnly, err := r.caller.TimerOnlyQueues(r.ctx, all)
	if err != nil {
		return err
	}
	var problem string
	count, err := awaitCount(r, c.engine.Usage) // the list is useful without its totals
	if err != nil {
		_, problem = r.explain(err)
	}
	count = cmp.Or(count, &queentype.Usage{})
	totals := make(map[string]queentype.QueueUsage, len(count.Queues))
	for _, t := range count.Queues {
		totals[t.Queue] = t
	}
	rows := make([]topicRow, 0, len(all))
	for i := range all {
		if q := &all[i]; r.searched(q.Name) {
			rows = append(rows, topicRow{q, totals[q.Name]})
		}
	}
	if key := topicOrders[r.Get("sort")]; key != nil {
		slices.SortStableFunc(rows, func(a, b topicRow) int { return cmp.Compare(key(b), key(a)) })
	}
	return r.render("topics", fields{
		"TimerOnly": len(slices.DeleteFunc(timerOnly, func(name string) bool { return !r.searched(name) })),
		"Topics":    paginate(r, "page", rows), "CountedAt": count.At, "Problem": problem,
		"Mirrored":  slices.ContainsFunc(all, func(q queentype.Queue) bool { return q.Mirrored }),
		"MayCreate": r.caller.Checker().AllowedAny(access.Create, access.KindTopic) || r.caller.Checker().Allowed(access.Create, access.Cluster()),
	})
}

// SeesSettings reports whether the user may see a topic's options.
func (r *request) SeesSettings(topic string) bool {
	return r.caller.Can(admin.DescribeQueueConfigs, topic, "")
}

// topic returns the topic that the request names.
func (c *Console) topic(r *request) (queentype.Queue, error) {
	return c.topicNamed(r.ctx, r.Get("topic"))
}

// topicNamed reads a topic from PostgreSQL, so it has the latest changes made through other brokers.
func (c *Console) topicNamed(ctx context.Context, name string) (queentype.Queue, error) {
	found, err := c.engine.QueuesIncluding(ctx, name)
	if len(found) == 0 {
		return queentype.Queue{}, cmp.Or(err, fmt.Errorf("%w: %.255q", queentype.ErrUnknownQueue, name))
	}
	return found[0], err
}

func (c *Console) newTopicPage(r *request) error { return r.render("topic_new", nil) }

func (c *Console) createTopic(r *request) error {
	name := strings.TrimSpace(r.Get("topic"))
	if err := r.caller.Checker().RequireCreate(name); err != nil { // before the form is parsed
		return err
	}
	partitions, err := c.partitionCount(r)
	if err != nil {
		return err
	}
	patch, changed, err := changedSettings(r)
	if err != nil {
		return err
	}
	options, configs := patch.Apply(queentype.TopicOptions(), queentype.TopicOptions()), map[string]*string{}
	for _, s := range changed {
		if s.Config != "" {
			configs[s.Config] = new(s.ConfigValue(&options))
		}
	}
	topic, err := r.caller.CreateTopic(r.ctx, name, partitions, configs)
	if err != nil {
		return err
	}
	if !r.seesTopic(name) {
		return r.done(link("/topics"), "Created %s. You have no permission to view it.", name)
	}
	page := "/topic"
	if catalog.OptionWarnings(&topic) != nil && r.SeesSettings(name) {
		page = "/topic/settings" // it shows them
	}
	return r.done(link(page, "topic", name), "Created %s with %s.", name, plural(partitions, "partition"))
}

func (c *Console) createJobQueue(r *request) error {
	name, patch := strings.TrimSpace(r.Get("queue")), queentype.OptionsPatch{New: true, Merge: true, WorkerGroups: new(queentype.ParseGroups(r.Get("workers")))}
	if err := catalog.ApplyPreset(&patch, catalog.PresetJobs); err != nil {
		return err
	}
	if _, err := r.caller.Configure(r.ctx, name, patch); err != nil {
		return err
	}
	if !r.seesTopic(name) {
		return r.done(link("/topics"), "Created %s. You have no permission to view it.", name)
	}
	return r.done(link("/topic/settings", "topic", name), "Created the job queue %s.", name)
}

func (c *Console) partitionCount(r *request) (int, error) {
	n, err := strconv.Atoi(strings.TrimSpace(r.Get("partitions")))
	if err != nil || n < 1 || n > c.cfg.PartitionsMax {
		return 0, badInput("the number of partitions must be 1 to %s, not %.40q", formatNumber(c.cfg.PartitionsMax), r.Get("partitions"))
	}
	return n, nil
}

func (c *Console) deleteTopic(r *request) error {
	name := r.Get("topic")
	if err := queentype.ValidateName("topic", name); err != nil {
		return err
	}
	inbound := "timers and unpublished pushes from SQL"
	if counts, err := r.caller.Inbound(r.ctx, name); err == nil { // the deletion must not depend on a count
		inbound = fmt.Sprintf("timers (%s) and unpublished pushes from SQL (%s)", formatNumber(counts.Timers), formatNumber(counts.Outbox))
	}
	question := confirmation{
		Title: "Delete " + name + "?", Text: "Its messages, dead letters, committed offsets, " + inbound + " will be deleted. This cannot be undone.",
		Typed: name, Button: "Delete topic", Decline: "Keep topic", Back: link("/topic", "topic", name),
	}
	if !r.agreed(question) {
		count, _ := awaitCount(r, func(ctx context.Context) (*queentype.Count, error) { return r.caller.CountQueue(ctx, name) })
		if count != nil && len(count.Queues) == 1 {
			question.Details = []string{"About " + plural(count.Queues[0].Messages, "message") + " in " + plural(count.Queues[0].Partitions, "partition")}
		}
	}
	if ok, err := r.confirmed(question); !ok {
		return err
	}
	if _, err := r.caller.DeleteQueue(r.ctx, name); err != nil {
		return err
	}
	return r.done(link("/topics"), "Deleted %s.", name)
}
