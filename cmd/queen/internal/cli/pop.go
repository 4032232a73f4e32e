package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"time"

	"queenmq/cmd/queen/internal/command"
	"queenmq/queen/api"
	"queenmq/queen/client"
)

type popCommand struct {
	clientFlags

	Queue string `arg:"" help:"Queue to pop from."`

	Partition string         `short:"p" placeholder:"NAME" help:"Pop only from this partition."`
	Group     string         `short:"g" placeholder:"NAME" help:"Consumer group. Omit it for the default group."`
	Batch     int            `short:"n" default:"1" placeholder:"N" help:"Maximum number of messages (default: ${default})."`
	Wait      time.Duration  `short:"w" default:"0s" placeholder:"TIME" help:"How long to wait if no message is available (default: ${default})."`
	Lease     *time.Duration `placeholder:"TIME" help:"Lease duration. Messages not acknowledged in time are redelivered (default: set by the broker)."`
	AutoAck   bool           `help:"Acknowledge the messages as they are popped."`
	orderFlags
	New bool `help:"Start a new group at the end of the queue instead of at the oldest message."`
}

// Validate checks the batch size and the durations.
func (c *popCommand) Validate() error {
	switch {
	case c.Batch < 1:
		return fmt.Errorf("--batch is %d, must be at least 1", c.Batch)
	case c.Wait < 0:
		return errors.New("--wait must not be negative")
	case c.Lease != nil && (*c.Lease < time.Second || *c.Lease%time.Second != 0):
		return fmt.Errorf("--lease is %s, must be whole seconds, at least 1s", *c.Lease)
	}
	return cmp.Or(c.checkOrder(), c.clientFlags.Validate())
}

// explainEmpty says why a pop returned nothing, as far as the first page of the queue's depth shows.
func (c *popCommand) explainEmpty(env *command.Env) error {
	depth, err := c.broker.Depth(env.Ctx, c.Queue, url.Values{"group": {cmp.Or(c.Group, api.DefaultGroup)}})
	// A pop treats a missing queue as empty, so that consumers can start before producers.
	if client.HasCode(err, "unknown_queue") {
		return fmt.Errorf("nothing to pop: queue %q does not exist; %s", c.Queue, fixes["unknown_queue"])
	}
	for _, p := range depth.Partitions {
		if p.Pending > 0 && (c.Partition == "" || c.Partition == p.Partition) {
			if hold := c.groupHold(env.Ctx); hold != "" {
				return fmt.Errorf("nothing to pop from %q: %s", c.Queue, hold)
			}
			return fmt.Errorf("nothing to pop from %q: partition %q has %d pending, but may be leased to an earlier pop or delayed; "+
				"acknowledge that pop with queen ack, or use --wait until the lease or delay ends", c.Queue, p.Partition, p.Pending)
		}
	}
	return fmt.Errorf("nothing to pop from %q", c.Queue)
}

// groupHold says why the whole group gets no messages. It is empty if nothing holds the group, or if the broker does not tell.
func (c *popCommand) groupHold(ctx context.Context) string {
	running, err := c.broker.Jobs(ctx, c.Queue, url.Values{"consumerGroup": {cmp.Or(c.Group, api.DefaultGroup)}, "state": {"running"}, "limit": {"1"}})
	if err != nil {
		return ""
	}
	if running.GroupPaused {
		return "the group is paused; resume it with queen group resume"
	}
	held, err := c.broker.Jobs(ctx, c.Queue, url.Values{"consumerGroup": {cmp.Or(c.Group, api.DefaultGroup)}, "state": {"held"}, "limit": {"1"}})
	if err == nil && held.Total > 0 && running.Total == 0 {
		return "the group has held jobs, and others may wait for them; see queen job list --state held"
	}
	var options struct {
		MaxLeased int `json:"maxLeased"`
	}
	queue, err := c.broker.Queue(ctx, c.Queue)
	if err == nil {
		err = json.Unmarshal(queue.Options, &options)
	}
	if err != nil || options.MaxLeased == 0 || running.Total < options.MaxLeased {
		return ""
	}
	return fmt.Sprintf("the group has reached the queue's maxLeased of %d; acknowledge a running job, or use --wait", options.MaxLeased)
}

// Run pops one batch. It exits with ExitNotFound if no message is available.
func (c *popCommand) Run(env *command.Env) error {
	q := url.Values{"batch": {strconv.Itoa(c.Batch)}}
	if c.Group != "" {
		q.Set("consumerGroup", c.Group)
	}
	if c.Wait > 0 {
		q.Set("wait", "true")
		q.Set("timeout", itoa(c.Wait.Milliseconds()))
	}
	if c.Lease != nil {
		q.Set("leaseSeconds", itoa(int64(*c.Lease/time.Second)))
	}
	if c.AutoAck {
		q.Set("autoAck", "true")
	}
	if c.Order != "" {
		q.Set("order", c.Order)
	} else if c.Unordered {
		q.Set("ordered", "false")
	}
	if c.New {
		q.Set("subscriptionMode", "new")
	}
	return c.report(env, func(broker *client.Client) (*table, error) {
		got, err := withinQuota(env.Ctx, func() (api.Batch, error) {
			ctx, cancel := context.WithTimeout(env.Ctx, c.Wait+requestTimeout)
			defer cancel()
			return broker.Pop(ctx, c.Queue, c.Partition, q)
		})
		switch {
		case err != nil:
			return nil, err
		case len(got.Messages) == 0:
			return nil, command.Exit(command.ExitNotFound, c.explainEmpty(env))
		}
		t := &table{header: []string{"PARTITION", "OFFSET", "CREATED", "TRANSACTION ID", "KEY", "DATA"}}
		for _, m := range got.Messages {
			t.addMessage(&m.Message, m.Partition, itoa(m.Offset), m.CreatedAt.String())
		}
		if got.LeaseID != nil {
			t.footer = fmt.Sprintf("leased as %s: queen ack %d ID … --lease %s --group %s, or queen pop -o json … | queen ack",
				*got.LeaseID, got.Messages[0].PartitionID, *got.LeaseID, got.Group)
		}
		return t, nil
	})
}
