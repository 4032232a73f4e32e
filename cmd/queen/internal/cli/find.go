package cli

import (
	"fmt"
	"net/url"

	"queenmq/cmd/queen/internal/command"
	"queenmq/queen/api"
	"queenmq/queen/client"
)

type findCommand struct {
	clientFlags
	Queue     string `arg:"" help:"Queue to search."`
	ID        string `arg:"" name:"id" help:"Transaction ID to find."`
	Partition string `short:"p" placeholder:"NAME" help:"Search only this partition."`
}

// Run looks up a transaction ID. It exits with ExitNotFound if there is no match, and with
// ExitRetry if only open transactions have it.
func (c *findCommand) Run(env *command.Env) error {
	q := url.Values{"transactionId": {c.ID}}
	if c.Partition != "" {
		q.Set("partition", c.Partition)
	}
	var got api.IDSearch
	response, err := c.call(env, func(broker *client.Client) (err error) {
		got, err = broker.FindID(env.Ctx, c.Queue, q)
		return err
	})
	switch {
	case err != nil:
		return err
	case got.Rejection != "" && len(got.Matches) == 0:
		return command.Exit(command.ExitNotFound, fmt.Errorf("queue %s has not stored the ID %s: %s", excerpt(c.Queue), excerpt(c.ID), got.Rejection))
	case got.Rejection != "":
		notice(env, "another message with this ID is not stored: %s", got.Rejection)
	case got.TimedOut && len(got.Matches) == 0:
		return command.Exit(command.ExitRetry, fmt.Errorf(
			"queue %s has too many partitions to search them all in time; name the partition with --partition", excerpt(c.Queue)))
	case got.TimedOut:
		notice(env, "there was no time to search all partitions; name another with --partition")
	case len(got.Matches) == 0 && got.Complete:
		return command.Exit(command.ExitNotFound, fmt.Errorf("queue %s has no message with the ID %s", excerpt(c.Queue), excerpt(c.ID)))
	case len(got.Matches) == 0:
		return command.Exit(command.ExitNotFound, fmt.Errorf(
			"the ID %s is not in the deduplication window; there are too many older messages to search them all (--partition narrows the search)", excerpt(c.ID)))
	}
	t := &table{header: []string{"PARTITION", "OFFSET", "MESSAGE", "STORED AT", "DEDUPLICATED UNTIL"}}
	undecided := true
	for _, m := range got.Matches {
		state, until := "deleted", timeCell(m.DeduplicatedUntil)
		switch {
		case m.InTransaction:
			state = "in a transaction"
		case m.Stored:
			state = "stored"
		}
		if m.AllPartitions {
			until += " in all partitions"
		}
		undecided = undecided && m.InTransaction
		t.add(m.Partition, itoa(m.Offset), state, m.CreatedAt.String(), until)
	}
	if err := c.show(env, response, t); err != nil || !undecided {
		return err
	}
	return command.Exit(command.ExitRetry, fmt.Errorf("the ID %s is in an open Kafka transaction, which may still abort; try again when it has ended", excerpt(c.ID)))
}
