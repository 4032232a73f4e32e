package cli

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"

	"queenmq/cmd/queen/internal/command"
	"queenmq/queen/api"
	"queenmq/queen/client"
	"queenmq/queen/queentype"
)

// replayDefault is the broker's limit for a replay request without one.
const replayDefault = 100

type dlqReplayCommand struct {
	clientFlags
	deadLetterFilter
	ID    []string `arg:"" optional:"" sep:"none" name:"id" help:"Dead letter IDs, as printed by queen dlq list (default: the oldest dead letters)."`
	Limit *int     `short:"n" xor:"limit" placeholder:"N" help:"Maximum number of dead letters (default: 100)."`
	All   bool     `xor:"limit" help:"Replay every selected dead letter that exists now, once. List only those that fail."`
	dryRunFlag

	ToGroup bool `hidden:"" help:"Has no effect: every replay goes only to the group that failed the message."`
}

// Run replays dead letters, and says how many remain.
func (c *dlqReplayCommand) Run(env *command.Env) error {
	filter, err := c.filter(queentype.ToChange)
	if err != nil {
		return err
	}
	request := api.ReplayRequest{Queue: c.Queue, Filter: filter, Limit: c.Limit, DryRun: c.DryRun}
	for _, text := range c.ID {
		id, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return fmt.Errorf("%s is not the id of a dead letter; list the dead letters with queen dlq list", excerpt(text))
		}
		request.IDs = append(request.IDs, id)
	}
	if c.All || c.DryRun {
		return c.replayAll(env, request)
	}
	var got api.Replay
	response, err := c.call(env, func(broker *client.Client) (err error) {
		got, err = broker.ReplayDeadLetters(env.Ctx, request)
		return err
	})
	if err != nil {
		return err
	}
	if err := c.show(env, response, replayTable(got)); err != nil {
		return err
	}
	failed := len(got.Results) - got.Replayed
	if got.Next != "" && (got.Remaining == nil || *got.Remaining > failed) {
		const advice = "the replay stopped at its limit; add --all to replay the rest"
		if len(c.ID) > 0 {
			return errors.New(advice)
		}
		notice(env, advice)
	}
	return c.outcome(got.Replayed, failed)
}

// replayAll replays or counts the dead letters that match now.
func (c *dlqReplayCommand) replayAll(env *command.Env, request api.ReplayRequest) error {
	var sum api.Replay
	var failed int
	err := c.runBulk(env, "replayed", func(broker *client.Client, progress client.Progress) (_ int, _ api.BulkPosition, err error) {
		sum, failed, err = broker.ReplayAllDeadLetters(env.Ctx, request, progress)
		return sum.Replayed, sum.BulkPosition, err
	})
	if err != nil {
		return err
	}
	if c.DryRun {
		if limit := cmp.Or(orZero(c.Limit), replayDefault); !c.All && orZero(sum.Matched) > limit {
			notice(env, "without --all, a replay takes only the oldest %d", limit)
		}
		return c.showDryRun(env, sum.BulkPosition)
	}
	if err := c.showTotal(env, sum, replayTable(sum)); err != nil {
		return err
	}
	if sum.Remaining == nil {
		return errors.New("the broker did not say how many dead letters remain; check with queen dlq list")
	}
	return c.outcome(sum.Replayed, failed)
}

// outcome returns the command's error after the broker has tried every dead letter that was asked for.
func (c *dlqReplayCommand) outcome(replayed, failed int) error {
	if missing := len(c.ID) - replayed - failed; missing > 0 {
		err := fmt.Errorf("%d of the %d IDs match no dead letter of %s; list the dead letters with queen dlq list", missing, len(c.ID), strconv.Quote(c.Queue))
		if missing < len(c.ID) {
			return err
		}
		return command.Exit(command.ExitNotFound, err)
	}
	if failed > 0 {
		return fmt.Errorf("%d of %d dead letters were not replayed", failed, replayed+failed)
	}
	return nil
}

func replayTable(got api.Replay) *table {
	t := &table{header: []string{"ID", "PARTITION", "OFFSET", "TRANSACTION ID"}, footer: itoa(got.Replayed) + " replayed"}
	if got.Remaining != nil {
		t.footer += ", " + itoa(*got.Remaining) + " remaining"
	}
	for _, r := range got.Results {
		if r.Success {
			t.add(itoa(r.DeadLetterID), r.Partition, itoa(orZero(r.Offset)), idCell(r.TransactionID, r.TransactionIDBase64))
		} else {
			t.add(itoa(r.DeadLetterID), "-", "-", r.Error)
		}
	}
	return t
}
