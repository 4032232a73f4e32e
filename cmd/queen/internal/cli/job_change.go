package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"

	"queenmq/cmd/queen/internal/command"
	"queenmq/queen/api"
	"queenmq/queen/client"
)

// jobSelection names one job, or all held jobs of a group.
type jobSelection struct {
	clientFlags
	Queue string  `arg:"" help:"Queue of the job."`
	ID    *string `arg:"" optional:"" name:"id" help:"Transaction ID of the job."`
	jobPlace
	AllHeld bool `help:"Instead of one job, take each held job of the group once."`
}

// Validate checks that the arguments name either one job or all held jobs.
func (c *jobSelection) Validate() error {
	switch {
	case !c.AllHeld && c.ID == nil:
		return errors.New("name the job's ID, or use --all-held")
	case !c.AllHeld:
		return cmp.Or(c.validateWith(*c.ID), c.clientFlags.Validate())
	case c.ID != nil || c.Partition != "" || c.Offset != nil:
		return errors.New("--all-held applies to the whole group; remove the ID, --partition and --offset")
	}
	return c.clientFlags.Validate()
}

type jobRetryCommand struct{ jobSelection }

// Run retries the jobs.
func (c *jobRetryCommand) Run(env *command.Env) error {
	if c.AllHeld {
		return c.changeHeld(env, "retry-held", "Retried")
	}
	return c.change(env, (*client.Client).RetryJob)
}

type jobCancelCommand struct {
	jobSelection
	Yes bool `help:"Confirm the cancellation. Required with --all-held."`
}

// Run cancels the jobs.
func (c *jobCancelCommand) Run(env *command.Env) error {
	switch {
	case !c.AllHeld:
		return c.change(env, (*client.Client).CancelJob)
	case !c.Yes:
		return command.Exit(command.ExitUsage, errors.New("the group will skip all its held jobs, and keep no dead letters of them; confirm with --yes"))
	}
	return c.changeHeld(env, "cancel-held", "Canceled")
}

// heldPage is a response of the routes retry-held and cancel-held.
type heldPage struct {
	Changed int    `json:"changed"`
	Next    string `json:"next,omitempty"`
}

// changeHeld follows the broker's cursor. It never repeats a request that may have succeeded, since that could take newer holds.
func (c *jobSelection) changeHeld(env *command.Env, route, done string) error {
	path := client.Path(nil, "consumer-groups", cmp.Or(c.Group, "__QUEUE_MODE__"), "queues", c.Queue, route)
	var sum heldPage
	for more := true; more; more = sum.Next != "" {
		var page heldPage
		_, err := c.call(env, func(broker *client.Client) error {
			body := fmt.Appendf(nil, `{"cursor":%q}`, sum.Next)
			response, err := withinQuota(env.Ctx, func() ([]byte, error) { return broker.Do(env.Ctx, "POST", path, body) })
			return cmp.Or(err, decodeResponse(response, &page))
		})
		if err != nil && sum.Changed > 0 {
			return fmt.Errorf("%d jobs were changed, but the next step failed: %w", sum.Changed, err)
		} else if err != nil {
			return err
		}
		sum = heldPage{sum.Changed + page.Changed, page.Next}
	}
	output, err := json.Marshal(sum)
	return cmp.Or(err, c.show(env, output, &table{header: []string{done, itoa(sum.Changed)}}))
}

func (c *jobSelection) change(env *command.Env, send func(*client.Client, context.Context, string, string, url.Values) (api.JobChange, error)) error {
	var got api.JobChange
	err := c.report(env, func(broker *client.Client) (_ *table, err error) {
		got, err = send(broker, env.Ctx, c.Queue, *c.ID, c.query())
		t := jobDetails(&got.Job)
		if got.PreviousState != got.Job.State {
			t.header[1] += " (was " + got.PreviousState + ")"
		}
		return t, err
	})
	switch {
	case err != nil:
		return exitIfNoJob(err)
	case !got.Changed:
		return errors.New("nothing changed: " + got.Note)
	case got.Note != "":
		notice(env, "%s", got.Note)
	}
	return nil
}
