package cli

import (
	"errors"
	"fmt"
	"strconv"

	"queenmq/cmd/queen/internal/command"
	"queenmq/queen/api"
	"queenmq/queen/client"
	"queenmq/queen/queentype"
)

type dlqCommands struct {
	List   dlqListCommand   `cmd:"" help:"List dead letters, oldest first."`
	Replay dlqReplayCommand `cmd:"" help:"Deliver dead letters again, each to the group that failed it."`
	Purge  dlqPurgeCommand  `cmd:"" help:"Delete dead letters permanently."`
}

// deadLetterFilter holds the arguments that select dead letters.
type deadLetterFilter struct {
	Queue string `arg:"" help:"Queue that the dead letters belong to."`
	filterFlags
}

type dlqListCommand struct {
	clientFlags
	deadLetterFilter
	Limit int `short:"n" default:"100" placeholder:"N" help:"Maximum number of dead letters (default: ${default})."`
	Skip  int `default:"0" placeholder:"N" help:"Number of dead letters to skip (default: ${default})."`
}

// Run lists dead letters.
func (c *dlqListCommand) Run(env *command.Env) error {
	filter, err := c.filter(queentype.ToList)
	if err != nil {
		return err
	}
	q := client.FilterQuery(filter)
	q.Set("queue", c.Queue)
	q.Set("limit", strconv.Itoa(c.Limit))
	q.Set("offset", strconv.Itoa(c.Skip))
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
	Letter *int64 `name:"letter" placeholder:"ID" help:"Delete only the dead letter with this ID."`
	dryRunFlag
	Yes bool `help:"Confirm the deletion. Required, except for a dry run."`
}

// Run deletes dead letters.
func (c *dlqPurgeCommand) Run(env *command.Env) error {
	filter, err := c.filter(queentype.ToChange)
	if err != nil {
		return err
	}
	if !c.Yes && !c.DryRun {
		return command.Exit(command.ExitUsage, errors.New("this permanently deletes dead letters; count them with --dry-run, and confirm with --yes"))
	}
	var got api.DeadLettersDeleted
	err = c.runBulk(env, "purged", func(broker *client.Client, progress client.Progress) (_ int, _ api.BulkPosition, err error) {
		got, err = broker.PurgeDeadLetters(env.Ctx, api.DeadLetterPurge{Queue: c.Queue, Filter: filter, ID: c.Letter, DryRun: c.DryRun}, progress)
		return got.Deleted, got.BulkPosition, err
	})
	switch {
	case err != nil:
		return err
	case c.DryRun:
		return c.showDryRun(env, got.BulkPosition)
	}
	return c.showTotal(env, got, oneCell("PURGED", itoa(got.Deleted)))
}
