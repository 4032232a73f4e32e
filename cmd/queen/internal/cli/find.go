package cli

import (
	"fmt"
	"net/url"
	"slices"

	"queenmq/cmd/queen/internal/command"
	"queenmq/queen/api"
	"queenmq/queen/client"
	"queenmq/queen/queentype"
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
	if err != nil {
		return err
	}
	if len(got.Matches) == 0 {
		return c.notFound(&got)
	}
	if got.Rejection != "" {
		notice(env, "another message with this ID is not stored: %s", got.Rejection)
	}
	if c.Partition != "" && !slices.ContainsFunc(got.Matches, func(m api.IDMatch) bool { return m.AllPartitions }) {
		notice(env, "only partition %s was searched", excerpt(c.Partition))
	}
	if got.TimedOut {
		notice(env, "there was no time to search all partitions; name another with --partition")
	} else if !got.Complete {
		notice(env, "there may be more copies; the search lists 100 at most, and reads only some of the older messages")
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

// notFound says what was searched.
func (c *findCommand) notFound(got *api.IDSearch) error {
	scope, id, advice := "queue "+excerpt(c.Queue), excerpt(c.ID)+queentype.SpaceHint(c.ID), " (--partition narrows the search)"
	if c.Partition != "" {
		scope, advice = "partition "+excerpt(c.Partition)+" of "+scope, ""
	}
	switch {
	case got.Rejection != "":
		return command.Exit(command.ExitNotFound, fmt.Errorf("queue %s has not stored the ID %s: %s", excerpt(c.Queue), id, got.Rejection))
	case got.TimedOut:
		return command.Exit(command.ExitRetry, fmt.Errorf("%s has too many partitions to search them all in time; name the partition with --partition", scope))
	case got.Complete:
		return command.Exit(command.ExitNotFound, fmt.Errorf("%s has no message with the ID %s", scope, id))
	}
	return command.Exit(command.ExitNotFound, fmt.Errorf(
		"the ID %s is not in the deduplication window of %s; there are too many older messages to search them all%s", id, scope, advice))
}
