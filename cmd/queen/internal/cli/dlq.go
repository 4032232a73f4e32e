package cli

import (
	"errors"
	"fmt"
	"net/url"
	"strconv"

	"queenmq/cmd/queen/internal/command"
	"queenmq/queen/client"
)

type dlqCommands struct {
	List   dlqListCommand   `cmd:"" help:"List dead letters, oldest first."`
	Replay dlqReplayCommand `cmd:"" help:"Deliver dead letters again, each to the group that failed it."`
	Purge  dlqPurgeCommand  `cmd:"" help:"Delete dead letters permanently."`
}

// deadLetterFilter holds the arguments that select dead letters.
type deadLetterFilter struct {
	Queue     string `arg:"" help:"Queue that the dead letters belong to."`
	Partition string `short:"p" placeholder:"NAME" help:"Select only this partition."`
	Group     string `short:"g" placeholder:"NAME" help:"Select only this consumer group. Use __QUEUE_MODE__ for the default group."`
}

func (c *deadLetterFilter) query() url.Values {
	q := url.Values{"queue": {c.Queue}}
	if c.Partition != "" {
		q.Set("partition", c.Partition)
	}
	if c.Group != "" {
		q.Set("consumerGroup", c.Group)
	}
	return q
}

type dlqListCommand struct {
	clientFlags
	deadLetterFilter
	From  string `placeholder:"TIME" help:"List only messages dead-lettered at or after this time, such as 2026-01-02T03:04:05Z, 2026-01-02 or -1h."`
	To    string `placeholder:"TIME" help:"List only messages dead-lettered before this time."`
	Limit int    `short:"n" default:"100" placeholder:"N" help:"Maximum number of dead letters (default: ${default})."`
	Skip  int    `default:"0" placeholder:"N" help:"Number of dead letters to skip (default: ${default})."`
}

// Run lists dead letters.
func (c *dlqListCommand) Run(env *command.Env) error {
	q := c.query()
	q.Set("limit", strconv.Itoa(c.Limit))
	q.Set("offset", strconv.Itoa(c.Skip))
	for name, v := range map[string]string{"from": c.From, "to": c.To} {
		if v != "" {
			q.Set(name, v)
		}
	}
	return c.report(env, func(broker *client.Client) (*table, error) {
		got, err := broker.DeadLetters(env.Ctx, q)
		t := &table{header: []string{"ID", "PARTITION", "GROUP", "FAILURES", "GIVEN UP", "REASON", "TRANSACTION ID", "KEY", "DATA"}}
		for _, m := range got.Messages {
			t.addMessage(&m.Message, itoa(m.DeadLetterID), m.Partition, m.Group, itoa(m.RetryCount), m.FailedAt.String(), errorCell(m.ErrorMessage))
		}
		t.footer = fmt.Sprintf("%d of %d", len(got.Messages), got.Total)
		return t, err
	})
}

type dlqPurgeCommand struct {
	clientFlags
	deadLetterFilter
	Letter string `name:"letter" placeholder:"ID" help:"Delete only the dead letter with this ID."`
	Yes    bool   `help:"Confirm the deletion. Required."`
}

// Run deletes dead letters.
func (c *dlqPurgeCommand) Run(env *command.Env) error {
	if !c.Yes {
		return command.Exit(command.ExitUsage, errors.New("this permanently deletes dead letters; confirm with --yes"))
	}
	q := c.query()
	if c.Letter != "" {
		q.Set("id", c.Letter)
	}
	return c.report(env, func(broker *client.Client) (*table, error) {
		got, err := broker.DeleteDeadLetters(env.Ctx, q)
		return oneCell("FORGOTTEN", itoa(got.Deleted)), err
	})
}
