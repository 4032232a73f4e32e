package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/terminal"
	"queenmq/queen/api"
	"queenmq/queen/client"
)

// replayPageMax is the highest limit of a replay request. --all lists as many failures.
const replayPageMax = 1000

type dlqReplayCommand struct {
	clientFlags
	deadLetterFilter
	ID    []string `arg:"" optional:"" sep:"none" name:"id" help:"Dead letter IDs, as printed by queen dlq list (default: the oldest dead letters)."`
	Limit *int     `short:"n" xor:"limit" placeholder:"N" help:"Maximum number of dead letters (default: 100)."`
	All   bool     `xor:"limit" help:"Replay every selected dead letter that exists now, once. List only those that fail."`

	ToGroup bool `hidden:"" help:"Has no effect: every replay goes only to the group that failed the message."`
}

// Run replays dead letters, and says how many remain.
func (c *dlqReplayCommand) Run(env *command.Env) error {
	request := api.ReplayRequest{Queue: c.Queue, Partition: c.Partition, Group: c.Group, Limit: c.Limit}
	for _, text := range c.ID {
		id, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return fmt.Errorf("%s is not the id of a dead letter; list the dead letters with queen dlq list", excerpt(text))
		}
		request.IDs = append(request.IDs, id)
	}
	if c.All {
		return c.replayAll(env, request)
	}
	got, response, err := c.send(env, request)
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

func (c *dlqReplayCommand) send(env *command.Env, request api.ReplayRequest) (got api.Replay, response []byte, err error) {
	response, err = c.call(env, func(broker *client.Client) (err error) {
		replay := func() (api.Replay, error) { return broker.ReplayDeadLetters(env.Ctx, request) }
		if c.All {
			got, err = withinQuota(env.Ctx, replay)
		} else {
			got, err = replay()
		}
		return err
	})
	return got, response, err
}

// replayAll follows the broker's cursor, which ends at the newest dead letter of the first request.
func (c *dlqReplayCommand) replayAll(env *command.Env, request api.ReplayRequest) error {
	request.Limit = new(replayPageMax)
	sum, failed := api.Replay{Results: []api.ReplayResult{}}, 0
	var bar *progressBar
	if terminal.Is(env.Stderr) {
		bar = &progressBar{w: env.Stderr, unit: "replayed"}
	}
	for more := true; more; more = request.Cursor != "" {
		page, _, err := c.send(env, request)
		bar.clear()
		if err != nil && request.Cursor != "" {
			return fmt.Errorf("stopped after %d replayed: %w", sum.Replayed, err)
		} else if err != nil {
			return err
		}
		failed += len(page.Results) - page.Replayed
		for _, r := range page.Results {
			if !r.Success && len(sum.Results) < replayPageMax {
				sum.Results = append(sum.Results, r)
			}
		}
		sum.Replayed, sum.Remaining, request.Cursor = sum.Replayed+page.Replayed, page.Remaining, page.Next
		if page.Next != "" && bar != nil {
			bar.total = sum.Replayed + orZero(page.Remaining)
			bar.update(sum.Replayed)
		} else if page.Next != "" {
			notice(env, "%s", replayTable(sum).footer)
		}
	}
	sum.Success = failed == 0
	text, err := json.Marshal(sum)
	if err != nil {
		return err
	}
	if err := c.show(env, text, replayTable(sum)); err != nil {
		return err
	}
	if sum.Remaining == nil {
		return errors.New("the broker did not say how many dead letters remain; check with queen dlq list, and upgrade the broker if it is older than this client")
	}
	return c.outcome(sum.Replayed, failed)
}

// outcome returns the command's error after the broker has tried every dead letter that was asked for.
func (c *dlqReplayCommand) outcome(replayed, failed int) error {
	if missing := len(c.ID) - replayed - failed; missing > 0 {
		return command.Exit(command.ExitNotFound, fmt.Errorf("%d of the %d IDs match no dead letter of %s; list the dead letters with queen dlq list", missing, len(c.ID), strconv.Quote(c.Queue)))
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
