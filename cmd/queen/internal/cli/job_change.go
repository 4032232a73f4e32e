package cli

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"strings"

	"queenmq/cmd/queen/internal/command"
	"queenmq/queen/api"
	"queenmq/queen/client"
	"queenmq/queen/queentype"
)

// jobSelection names one job, or all jobs of a group that match a filter.
type jobSelection struct {
	clientFlags
	Queue  string  `arg:"" help:"Queue of the job."`
	ID     *string `arg:"" optional:"" name:"id" help:"Transaction ID of the job. If several partitions have it, add --partition."`
	Offset *int64  `placeholder:"N" help:"Offset of the job. Needed if the ID is unfinished more than once in its partition. Requires --partition."`
	All    bool    `help:"Instead of one job, take each job that matches the flags now."`
	State  *string `once:"" placeholder:"STATE" help:"With --all: retrying or held (default: retrying)."`
	filterFlags
	dryRunFlag
	AllHeld bool `help:"The same as --all --state held."`
}

func (c *jobSelection) bulk() bool { return c.All || c.AllHeld }

// place returns the flags that tell the jobs with one ID apart.
func (c *jobSelection) place() *jobPlace {
	return &jobPlace{jobGroup{orZero(c.Group)}, orZero(c.Partition), c.Offset}
}

// Validate checks that the arguments name either one job or all that match.
func (c *jobSelection) Validate() error {
	switch {
	case !c.bulk() && c.ID == nil:
		return errors.New("name the job's ID, or use --all")
	case !c.bulk() && (c.DryRun || cmp.Or(c.State, c.Error, c.From, c.To) != nil):
		return errors.New("--state, --error, --from, --to and --dry-run need --all instead of an ID")
	case !c.bulk():
		return cmp.Or(c.place().validateWith(*c.ID), c.clientFlags.Validate())
	case c.ID != nil || c.Offset != nil:
		return errors.New("--all takes every job that matches; remove the ID and --offset, or --all")
	case c.AllHeld && c.State != nil:
		return errors.New("--all-held already names a state; use --all with --state")
	case c.State != nil && *c.State == "":
		return errors.New("--state is empty; use retrying or held")
	}
	return c.clientFlags.Validate()
}

type jobRetryCommand struct{ jobSelection }

// Run retries the jobs.
func (c *jobRetryCommand) Run(env *command.Env) error {
	if c.bulk() {
		return c.changeAll(env, "retried", (*client.Client).RetryJobs)
	}
	return c.change(env, (*client.Client).RetryJob)
}

type jobCancelCommand struct {
	jobSelection
	Yes bool `help:"Confirm the cancellation. Required with --all, except for a dry run."`
}

// Run cancels the jobs.
func (c *jobCancelCommand) Run(env *command.Env) error {
	switch {
	case !c.bulk():
		return c.change(env, (*client.Client).CancelJob)
	case !c.Yes && !c.DryRun:
		return command.Exit(command.ExitUsage, errors.New("the group will skip all matching jobs, and keep no dead letters of them; count them with --dry-run, and confirm with --yes"))
	}
	return c.changeAll(env, "canceled", (*client.Client).CancelJobs)
}

type jobsAction func(*client.Client, context.Context, api.JobsRequest, client.Progress) (api.JobsChanged, error)

func (c *jobSelection) changeAll(env *command.Env, done string, action jobsAction) error {
	filter, err := c.filter(queentype.ToChange)
	if err != nil {
		return err
	}
	request := api.JobsRequest{Queue: c.Queue, State: orZero(c.State), Filter: filter, DryRun: c.DryRun}
	if c.AllHeld {
		request.State = "held"
	}
	var got api.JobsChanged
	err = c.runBulk(env, done, func(broker *client.Client, progress client.Progress) (_ int, _ api.BulkPosition, err error) {
		got, err = action(broker, env.Ctx, request, progress)
		return got.Changed, got.BulkPosition, err
	})
	if err != nil {
		return err
	}
	if request.State == "" && got.Changed+got.Skipped+orZero(got.Matched) == 0 {
		notice(env, "no retrying job was selected; for held jobs add --state held, and for dead letters use queen dlq")
	}
	if got.Changed+got.Skipped+orZero(got.Matched) == 0 && (c.From != nil || c.To != nil) {
		notice(env, "--from and --to leave out the jobs without a failedAt, such as those that failed under release 0.7.0")
	}
	if c.DryRun {
		err = c.showDryRun(env, got.BulkPosition)
	} else {
		t := oneCell(strings.ToUpper(done), itoa(got.Changed))
		if got.Skipped > 0 {
			t.footer = itoa(got.Skipped) + " more matched, but were left as they are; repeat the command for those that still match"
		}
		err = c.showTotal(env, got, t)
	}
	if err == nil && got.Capped {
		return errors.New("more jobs match than one command takes; repeat it for the rest")
	}
	return err
}

func (c *jobSelection) change(env *command.Env, send func(*client.Client, context.Context, string, string, url.Values) (api.JobChange, error)) error {
	var got api.JobChange
	err := c.report(env, func(broker *client.Client) (_ *table, err error) {
		got, err = send(broker, env.Ctx, c.Queue, *c.ID, c.place().query())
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
