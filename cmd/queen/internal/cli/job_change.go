package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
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
	State  *string `once:"" placeholder:"STATE" help:"With --all: only the jobs in this state. Without it, each state in which the command changes a single job."`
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
		return errors.New("--state is empty; name a state, or leave it out to select all")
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
		return command.Exit(command.ExitUsage, errors.New("the group will skip all matching jobs, also waiting and running ones unless --state excludes them, and keep no dead letters of them; count them with --dry-run, and confirm with --yes"))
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
	if c.DryRun {
		t := oneCell("MATCHED", itoa(orZero(got.Matched)))
		t.footer = strings.TrimPrefix(got.States.String()+"; "+dryRunFooter, "; ")
		err = c.showTotal(env, map[string]any{"dryRun": true, "matched": orZero(got.Matched), "states": got.States}, t)
	} else {
		t := oneCell(strings.ToUpper(done), itoa(got.Changed))
		if got.Skipped > 0 {
			t.footer = itoa(got.Skipped) + " more matched, but were left as they are; repeat the command for those that still match"
		}
		got.States = api.JobCounts{} // the jobs may have changed since they were counted
		err = c.showTotal(env, got, t)
	}
	switch {
	case err != nil:
		return err
	case got.Failed > 0:
		return fmt.Errorf("%d of the dead jobs could not be replayed; the first: %s", got.Failed, got.Note)
	case got.Note != "":
		notice(env, "%s", got.Note)
	case got.Changed+got.Skipped+orZero(got.Matched) == 0 && cmp.Or(c.Error, c.From, c.To) != nil:
		notice(env, "no job matches; --error, --from and --to select only jobs that have failed")
	case got.Changed+got.Skipped+orZero(got.Matched) == 0:
		notice(env, "no job matches")
	}
	if got.Capped {
		return errors.New("more jobs match than one command takes; repeat it for the rest")
	}
	return nil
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
	refusal, refused := errors.AsType[*client.Error](err)
	switch {
	case refused && refusal.PendingTimer: // the job will still run
		return err
	case err != nil:
		return exitIfNoJob(err)
	case !got.Changed:
		return errors.New("nothing changed: " + got.Note)
	case got.Note != "":
		notice(env, "%s", got.Note)
	}
	return nil
}
