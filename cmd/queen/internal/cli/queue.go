package cli

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"

	"queenmq/cmd/queen/internal/command"
	"queenmq/queen/api"
	"queenmq/queen/client"
)

type queueCommands struct {
	List       queueListCommand       `cmd:"" help:"List queues by name."`
	Get        queueGetCommand        `cmd:"" help:"Show a queue and its options."`
	Set        queueSetCommand        `cmd:"" help:"Create a queue, or change its options."`
	Create     queueCreateCommand     `cmd:"" help:"Create a queue, or with --preset jobs a job queue."`
	Convert    queueConvertCommand    `cmd:"" help:"Apply a preset or an order to a queue and to its existing HTTP groups, which keep their positions."`
	Purge      purgeCommand           `cmd:"" help:"Delete a queue's messages, or its oldest ones."`
	Delete     queueDeleteCommand     `cmd:"" help:"Delete a queue with all its messages."`
	Depth      queueDepthCommand      `cmd:"" help:"Show the number of pending messages in each partition."`
	Partitions queuePartitionsCommand `cmd:"" help:"List a queue's partitions."`
	Browse     queueBrowseCommand     `cmd:"" help:"Show messages without leasing them."`
}

type queueListCommand struct {
	clientFlags
	Search string `placeholder:"TEXT" help:"List only queues whose name contains this text."`
	Limit  int    `short:"n" default:"10000" placeholder:"N" help:"Maximum number of queues (default: ${default})."`
	Skip   int    `default:"0" placeholder:"N" help:"Number of queues to skip (default: ${default})."`
}

// Run lists queues.
func (c *queueListCommand) Run(env *command.Env) error {
	q := url.Values{"limit": {strconv.Itoa(c.Limit)}, "offset": {strconv.Itoa(c.Skip)}}
	if c.Search != "" {
		q.Set("search", c.Search)
	}
	return c.report(env, func(broker *client.Client) (*table, error) {
		got, err := broker.Queues(env.Ctx, q)
		t := &table{header: []string{"NAMESPACE", "TASK", "PARTITIONS", "WINDOW", "CREATED", "QUEUE"}, names: []string{"QUEUE"}}
		if env.Terminal { // scripts rely on the other columns
			t.header = append(t.header, "STATE")
		}
		for _, q := range got.Queues {
			state := "-"
			if q.Mirrored {
				state = "mirrored"
			}
			t.add([]string{orDash(q.Namespace), orDash(q.Task), itoa(q.Partitions), itoa(q.DedupWindowSeconds) + "s", q.CreatedAt.String(), q.Name, state}[:len(t.header)]...)
		}
		t.footer = cmp.Or(skipFooter(c.Skip+len(got.Queues), got.Total), timerOnlyFooter(got.TimerOnly))
		return t, err
	})
}

// skipFooter returns the footer that points to the next page of a list, or "" on the last page.
func skipFooter(shown, total int) string {
	if shown >= total {
		return ""
	}
	return fmt.Sprintf("%d in all; more: --skip %d", total, shown)
}

type queueGetCommand struct {
	clientFlags
	Queue string `arg:"" help:"Queue to show."`
}

// Run shows a queue.
func (c *queueGetCommand) Run(env *command.Env) error {
	return c.report(env, func(broker *client.Client) (*table, error) {
		q, err := broker.Queue(env.Ctx, c.Queue)
		t := &table{header: []string{"PROPERTY", "VALUE"}}
		t.add("name", q.Name)
		t.add("namespace", orDash(q.Namespace))
		t.add("task", orDash(q.Task))
		t.add("partitions", itoa(q.Partitions))
		t.add("fixedPartitions", strconv.FormatBool(q.FixedPartitions))
		t.add("createdAt", q.CreatedAt.String())
		addOptions(t, q.Options)
		if q.Mirrored && env.Terminal {
			t.footer = mirroredFooter
		}
		return t, err
	})
}

const mirroredFooter = "This topic is mirrored from Kafka, and is read-only until queen mirror promote."

// optionValues splits a queue's options by name. It returns nil if they are not an object.
func optionValues(options json.RawMessage) (values map[string]json.RawMessage) {
	_ = json.Unmarshal(options, &values)
	return values
}

func addOptions(t *table, options json.RawMessage) {
	values := optionValues(options)
	for _, name := range slices.Sorted(maps.Keys(values)) {
		t.add(name, string(values[name]))
	}
}

type queueDeleteCommand struct {
	clientFlags
	Queue string `arg:"" help:"Queue to delete."`
	Yes   bool   `help:"Confirm the deletion. Required."`
}

// Run deletes a queue.
func (c *queueDeleteCommand) Run(env *command.Env) error {
	if !c.Yes {
		return command.Exit(command.ExitUsage, fmt.Errorf("this deletes %q with all its messages, %s; confirm with --yes", c.Queue, c.inbound(env)))
	}
	return c.report(env, func(broker *client.Client) (*table, error) {
		_, err := broker.DeleteQueue(env.Ctx, c.Queue)
		return oneCell("DELETED", c.Queue), err
	})
}

// inbound describes the queue's timers and outbox rows, with their numbers if the broker tells them.
func (c *queueDeleteCommand) inbound(env *command.Env) string {
	var counts api.Inbound
	if _, err := c.call(env, func(broker *client.Client) (err error) {
		counts, err = broker.Inbound(env.Ctx, c.Queue)
		return err
	}); err != nil {
		return "timers and unpublished pushes from SQL"
	}
	return fmt.Sprintf("timers (%d) and unpublished pushes from SQL (%d)", counts.Timers, counts.Outbox)
}

// partitionPage holds the flags that page through partitions.
type partitionPage struct {
	FromPartition int `default:"0" placeholder:"N" help:"Start at this partition number (default: the first partition)."`
	Limit         int `short:"n" default:"10000" placeholder:"N" help:"Maximum number of partitions (default: ${default})."`
}

func (c *partitionPage) query() url.Values {
	return url.Values{"fromPartition": {strconv.Itoa(c.FromPartition)}, "limit": {strconv.Itoa(c.Limit)}}
}

// more returns the footer that points to the next page, or "" on the last page.
func (c *partitionPage) more(next *int) string {
	if next == nil {
		return ""
	}
	return fmt.Sprintf("more: --from-partition %d", *next)
}

type queueDepthCommand struct {
	clientFlags
	Queue string `arg:"" help:"Queue to measure."`
	Group string `short:"g" placeholder:"NAME" help:"Show this group's lag (default: the lag of the slowest group, or all stored messages if there are no groups)."`
	partitionPage
}

// Run shows a queue's depth.
func (c *queueDepthCommand) Run(env *command.Env) error {
	q := c.query()
	if c.Group != "" {
		q.Set("group", c.Group)
	}
	return c.report(env, func(broker *client.Client) (*table, error) {
		got, err := broker.Depth(env.Ctx, c.Queue, q)
		t := &table{header: []string{"PENDING", "PARTITION"}, names: []string{"PARTITION"}}
		for _, d := range got.Partitions {
			t.add(itoa(d.Pending), d.Partition)
		}
		t.footer = itoa(got.Pending) + " in all"
		if c.more(got.Next) != "" || c.FromPartition > 0 {
			t.footer = itoa(got.Pending) + " on this page, " + itoa(got.TotalPending) + " in all"
		}
		if more := c.more(got.Next); more != "" {
			t.footer += "; " + more
		}
		return t, err
	})
}

type queuePartitionsCommand struct {
	clientFlags
	Queue string `arg:"" help:"Queue whose partitions to list."`
	partitionPage
}

// Run lists a queue's partitions.
func (c *queuePartitionsCommand) Run(env *command.Env) error {
	return c.report(env, func(broker *client.Client) (*table, error) {
		got, err := broker.Partitions(env.Ctx, c.Queue, c.query())
		t := &table{header: []string{"ID", "NUMBER", "START", "END", "PARTITION"}, names: []string{"PARTITION"}, footer: c.more(got.Next)}
		for _, p := range got.Partitions {
			t.add(itoa(p.ID), itoa(p.Number), itoa(p.LogStartOffset), itoa(p.HighWatermark), p.Name)
		}
		return t, err
	})
}

type queueBrowseCommand struct {
	clientFlags
	Queue string `arg:"" help:"Queue to browse."`

	Partition string `short:"p" placeholder:"NAME" help:"Show only this partition."`

	FromPartition *int64 `placeholder:"N" help:"Start at this partition number (default: the first partition)."`

	Offset *int64 `placeholder:"N" help:"Start at this offset. Requires --partition or --from-partition (default: the oldest message)."`
	From   string `placeholder:"TIME" help:"Start at the first message with this timestamp or later, such as 2026-01-02T03:04:05Z, 2026-01-02 or -1h."`
	Group  string `short:"g" placeholder:"NAME" help:"Consumer group for which to show message status. Omit it for the default group."`
	Status string `short:"s" placeholder:"STATUS" help:"Show only messages with this status: pending, processing or completed."`
	Limit  int    `short:"n" default:"50" placeholder:"N" help:"Maximum number of messages (default: ${default})."`
}

// Validate requires a partition when --offset is given.
func (c *queueBrowseCommand) Validate() error {
	if c.Offset != nil && c.Partition == "" && c.FromPartition == nil {
		return errors.New("--offset requires --partition or --from-partition")
	}
	return c.clientFlags.Validate()
}

// Run shows messages.
func (c *queueBrowseCommand) Run(env *command.Env) error {
	q := url.Values{"queue": {c.Queue}, "limit": {strconv.Itoa(c.Limit)}}
	for name, v := range map[string]string{"partition": c.Partition, "from": c.From, "consumerGroup": c.Group, "status": c.Status} {
		if v != "" {
			q.Set(name, v)
		}
	}
	for name, n := range map[string]*int64{"fromPartition": c.FromPartition, "fromOffset": c.Offset} {
		if n != nil {
			q.Set(name, itoa(*n))
		}
	}
	return c.report(env, func(broker *client.Client) (*table, error) {
		got, err := broker.Browse(env.Ctx, q)
		t := &table{header: []string{"PARTITION", "OFFSET", "STATUS", "CREATED", "TRANSACTION ID", "KEY", "DATA"}}
		for _, m := range got.Messages {
			t.addMessage(&m.Message, m.Partition, itoa(m.Offset), m.Status, m.CreatedAt.String())
		}
		if got.Next != nil {
			t.footer = fmt.Sprintf("more: --from-partition %d --offset %d", got.Next.FromPartition, got.Next.FromOffset)
		}
		return t, err
	})
}
