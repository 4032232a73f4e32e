package cli

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"net/url"
	"time"

	"queenmq/cmd/queen/internal/command"
	"queenmq/queen/api"
	"queenmq/queen/client"
	"queenmq/queen/queentype"
)

type jobCommands struct {
	Get    jobGetCommand    `cmd:"" help:"Show a job's state, attempts, last error, next run and result. Exits 3 if it is not found."`
	List   jobListCommand   `cmd:"" help:"List the jobs that are retrying, running, held or waiting."`
	Retry  jobRetryCommand  `cmd:"" help:"Run a job now that is held or waits for a retry, or replay its dead letter. Exits 1 in any other state. With --all, retry every matching job."`
	Cancel jobCancelCommand `cmd:"" help:"Make a group skip a job, and cancel its handler if it is running. Exits 1 if it has finished or is dead. With --all, cancel every matching job."`
}

// jobGroup is the group whose jobs a command concerns.
type jobGroup struct {
	Group string `short:"g" placeholder:"NAME" help:"Consumer group, if not the default group."`
}

func (c *jobGroup) query() url.Values {
	if c.Group == "" {
		return url.Values{}
	}
	return url.Values{"consumerGroup": {c.Group}}
}

// jobPlace tells the jobs with one ID apart.
type jobPlace struct {
	jobGroup
	Partition string `short:"p" placeholder:"NAME" help:"Partition of the job. Needed if several have the ID, or if there are too many to search."`
	Offset    *int64 `placeholder:"N" help:"Offset of the job. Needed if the ID is unfinished more than once in its partition. Requires --partition."`
}

// validateWith checks the arguments that the broker could not tell from another route.
func (c *jobPlace) validateWith(id string) error {
	switch {
	case id == "":
		return errors.New("the ID is empty")
	case c.Offset != nil && c.Partition == "":
		return errors.New("--offset requires --partition")
	}
	return nil
}

func (c *jobPlace) query() url.Values {
	q := c.jobGroup.query()
	if c.Partition != "" {
		q.Set("partition", c.Partition)
	}
	if c.Offset != nil {
		q.Set("offset", itoa(*c.Offset))
	}
	return q
}

type jobGetCommand struct {
	clientFlags
	Queue string `arg:"" help:"Queue of the job."`
	ID    string `arg:"" name:"id" help:"Transaction ID of the job."`
	jobPlace
	Wait time.Duration `placeholder:"TIME" help:"Wait up to this long until the job is finished or dead. Exits 1 unless it was completed."`
}

// Validate checks the ID and the flags.
func (c *jobGetCommand) Validate() error {
	if c.Wait < 0 {
		return fmt.Errorf("--wait is %s, must not be negative", c.Wait)
	}
	return cmp.Or(c.validateWith(c.ID), c.clientFlags.Validate())
}

// Run shows a job.
func (c *jobGetCommand) Run(env *command.Env) error {
	var job api.Job
	err := c.report(env, func(broker *client.Client) (_ *table, err error) {
		job, err = broker.AwaitJob(env.Ctx, c.Queue, c.ID, c.query(), c.Wait)
		return jobDetails(&job), err
	})
	switch {
	case err != nil || c.Wait == 0:
		return exitIfNoJob(err)
	case !job.Ended():
		return fmt.Errorf("the job is still %s after %s; repeat the command to wait longer", job.State, c.Wait)
	case job.State == "dead":
		return errors.New("the job is dead, and was not completed")
	case job.Outcome != "completed":
		return fmt.Errorf("the job's outcome is %s, and not completed", job.Outcome)
	case job.ResultError != "":
		notice(env, "the job was completed, but its result was not stored")
	}
	return nil
}

func exitIfNoJob(err error) error {
	if client.HasCode(err, "unresolvable") {
		return command.Exit(command.ExitNotFound, err)
	}
	return err
}

func jobDetails(j *api.Job) *table {
	t := &table{header: []string{"State", j.State}}
	if j.Outcome != "" {
		t.add("Outcome", j.Outcome)
	}
	t.add("ID", jobID(j))
	if j.Key != nil || j.KeyBase64 != nil {
		t.add("Key", idCell(j.Key, j.KeyBase64))
	}
	t.add("Group", j.Group)
	t.add("Partition", j.Partition)
	t.add("Offset", itoa(j.Offset))
	t.add("Created", timeCell(j.CreatedAt))
	if j.State != "finished" {
		if j.State != "dead" || j.Attempts > 0 { // an old dead letter has no count
			t.add("Attempts", itoa(j.Attempts))
		}
		t.add("Failures", itoa(j.Failures))
	}
	switch j.State {
	case "running":
		t.add("Lease ends", timeCell(j.LeaseExpiresAt))
	case "retrying", "waiting":
		t.add("Next run", nextRun(j))
	}
	if b := j.Behind; b != nil {
		t.add("Behind", fmt.Sprintf("%s (%s, offset %d)", jobID(b), b.State, b.Offset))
	}
	if j.WaitsFor != "" {
		t.add("Waits for", "the limit "+j.WaitsFor)
	}
	if j.DeadLetterID != 0 {
		t.add("Dead letter", itoa(j.DeadLetterID))
	}
	if j.LastError != "" {
		t.add("Last error", j.LastError)
	}
	if j.FailedAt != nil {
		t.add("Last failed", j.FailedAt.String())
	}
	if j.Result != nil {
		t.add("Result", string(j.Result))
	}
	if j.ResultError != "" {
		t.add("No result", j.ResultError)
	}
	if j.GroupPaused {
		t.footer = pausedFooter(j.Group, j.Queue)
	}
	return t
}

func jobID(j *api.Job) string {
	if j.TransactionID == nil {
		return "base64:" + base64.StdEncoding.EncodeToString(j.TransactionIDBase64)
	}
	return *j.TransactionID
}

func nextRun(j *api.Job) string {
	switch {
	case j.NextRunAt != nil:
		return j.NextRunAt.String()
	case j.State == "held" || j.Behind != nil || j.WaitsFor != "":
		return "-"
	}
	return "due"
}

type jobListCommand struct {
	clientFlags
	Queue string `arg:"" help:"Queue of the jobs."`
	filterFlags
	State  string `default:"retrying" placeholder:"STATE" help:"retrying, running, held or waiting (default: ${default})."`
	Limit  int    `short:"n" default:"100" placeholder:"N" help:"Maximum number of jobs, up to 1000 (default: ${default})."`
	Cursor string `placeholder:"TEXT" help:"Continue after an earlier page, with the value that it printed."`
}

// Run lists a page of jobs.
func (c *jobListCommand) Run(env *command.Env) error {
	filter, err := c.filter(queentype.ToList)
	if err != nil {
		return err
	}
	q := client.FilterQuery(filter)
	q.Set("state", c.State)
	q.Set("limit", itoa(c.Limit))
	if c.Cursor != "" {
		q.Set("cursor", c.Cursor)
	}
	return c.report(env, func(broker *client.Client) (*table, error) {
		got, err := broker.Jobs(env.Ctx, c.Queue, q)
		t := &table{header: []string{"ID", "PARTITION", "OFFSET", "ATTEMPTS", "NEXT RUN", "LEASE ENDS", "LAST ERROR"}, names: []string{"ID"}}
		for i := range got.Jobs {
			j, next := &got.Jobs[i], "-"
			if j.State != "running" {
				next = nextRun(j)
			}
			t.add(jobID(j), j.Partition, itoa(j.Offset), itoa(j.Attempts), next, timeCell(j.LeaseExpiresAt), errorCell(j.LastError))
		}
		switch {
		case got.TotalCapped:
			t.footer = fmt.Sprintf("%d of at least %d; next page: --cursor %s", len(got.Jobs), got.Total, got.Next)
		case got.Next != "":
			t.footer = fmt.Sprintf("%d of %d; next page: --cursor %s", len(got.Jobs), got.Total, got.Next)
		case got.GroupPaused:
			t.footer = pausedFooter(orZero(c.Group), c.Queue)
		case len(got.Jobs) == 0 && cmp.Or(c.Partition, c.Error, c.From, c.To) != nil:
			t.footer = "no " + c.State + " job matches the filter"
		case len(got.Jobs) == 0 && c.State == "retrying":
			t.footer = "no job is retrying; for others, use --state waiting, running or held"
		}
		return t, err
	})
}
