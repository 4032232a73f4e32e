package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/jobexec"
	"queenmq/queen/client"
)

type workCommand struct {
	clientFlags

	Queue   string   `arg:"" help:"Queue to work on."`
	Command []string `arg:"" passthrough:"partial" help:"-- followed by a program and its arguments. Exit code 0 completes the job, 65 dead-letters it, 75 snoozes it, and any other fails it."`

	Then  []string `sep:"none" placeholder:"QUEUE" help:"Another queue, whose jobs start only while the earlier ones have none. Repeatable."`
	Group string   `short:"g" placeholder:"NAME" help:"Consumer group. Omit it for the default group."`
	orderFlags
	Concurrency     int           `short:"c" default:"1" placeholder:"N" help:"Number of programs to run at once (default: ${default})."`
	Timeout         time.Duration `placeholder:"TIME" help:"End a program that runs longer, and fail its job (default: no limit)."`
	Snooze          time.Duration `default:"10s" placeholder:"TIME" help:"How long a job waits after exit code 75 (default: ${default})."`
	UncountedSnooze bool          `help:"Do not count a run that exits with 75 towards the queue's maxDeliveries."`
	Lease           time.Duration `default:"30s" placeholder:"TIME" help:"How long the jobs of a dead worker wait for another. It is extended while a program runs (default: ${default})."`
	ShutdownTimeout time.Duration `default:"30s" placeholder:"TIME" help:"How long programs may continue after SIGINT or SIGTERM (default: ${default})."`
	OutputTimeout   time.Duration `default:"30s" placeholder:"TIME" help:"How long a write to stdout or stderr may block. The jobs that wait for it then fail, and the command exits (default: ${default})."`
	IdleTimeout     time.Duration `placeholder:"TIME" help:"Exit when there has been no job for this long (default: never)."`
	StoreResult     bool          `help:"Store each program's stdout as the result of its job, for queen job get. Text that is not JSON becomes a string."`
	ResultQueue     string        `placeholder:"QUEUE" help:"Push each program's stdout to this queue, in the transaction that completes its job."`
	RequireComplete bool          `help:"The program completes each job in SQL, and gets QUEEN_JOB_LEASE_ID for that. Fail the job if the program exits with 0, but that transaction has not committed."`
	FallbackURL     []string      `name:"fallback-url" address:"url" sep:"none" placeholder:"URL" help:"Another broker of the cluster, to use when a request fails. Repeatable."`
	KeepEnv         bool          `help:"Pass this command's QUEEN_ variables, and so its login, to the program."`
}

// Limits of the flags, which are those of package client.
const (
	workConcurrencyMax = 10_000
	workLeaseMax       = 12 * time.Hour
)

// workCancelTimeout leaves a program the time until jobexec kills it, also after the shutdown timeout.
const workCancelTimeout = 30 * time.Second

// Validate checks the command, the numbers and the URLs.
func (c *workCommand) Validate() error {
	if err := c.checkOrder(); err != nil {
		return err
	}
	switch {
	// Otherwise "python3 -c CODE" could lose its flag to this command, and execute the payload.
	case len(c.Command) == 1 && c.Command[0] == "--", len(c.Command) > 0 && c.Command[0] != "--":
		return errors.New("write the flags first, then -- and the program, as in: queen work QUEUE --concurrency 4 -- python3 job.py. For several queues, add --then QUEUE")
	case len(slices.Compact(slices.Sorted(slices.Values(c.queues())))) <= len(c.Then), slices.Contains(c.Then, ""):
		return errors.New("each --then must name another queue")
	case c.Concurrency < 1 || c.Concurrency > workConcurrencyMax:
		return fmt.Errorf("--concurrency is %d, must be from 1 to %d", c.Concurrency, workConcurrencyMax)
	case min(c.Timeout, c.Snooze, c.ShutdownTimeout, c.IdleTimeout) < 0:
		return errors.New("--timeout, --snooze, --shutdown-timeout and --idle-timeout must not be negative")
	case c.RequireComplete && c.ResultQueue != "":
		return errors.New("--require-complete cannot be combined with --result-queue; call the SQL function push in the program's transaction instead")
	case c.RequireComplete && c.StoreResult:
		return errors.New("--require-complete cannot be combined with --store-result; pass the result to the SQL function complete instead")
	case c.OutputTimeout <= 0:
		return fmt.Errorf("--output-timeout is %s, must be positive", c.OutputTimeout)
	}
	return cmp.Or(validateLease(c.Lease), validateFallbacks(c.FallbackURL), c.clientFlags.Validate())
}

// queues returns the queues in order of priority.
func (c *workCommand) queues() []string { return append([]string{c.Queue}, c.Then...) }

func validateLease(lease time.Duration) error {
	if lease < time.Second || lease > workLeaseMax || lease%time.Second != 0 {
		return fmt.Errorf("--lease is %s, must be whole seconds from 1s to 12h", lease)
	}
	return nil
}

func validateFallbacks(urls []string) error {
	for _, fallback := range urls {
		if err := validateURL("--fallback-url", fallback); err != nil {
			return err
		}
	}
	return nil
}

// Run works until a signal arrives, the queue is idle, or an error occurs that a retry cannot fix.
func (c *workCommand) Run(env *command.Env) error {
	env.BecomeService()
	ctx, stop := context.WithCancelCause(env.Ctx)
	defer stop(nil)
	login, err := c.clientConfig(env)
	if err != nil {
		return err
	}
	results, err := newResultRouter(login, c.FallbackURL, c.queues(), c.ResultQueue)
	if err != nil {
		return err
	}
	program, err := jobexec.New(jobexec.Config{
		Command: c.Command[1:], Env: c.programEnv(), Group: c.Group, Snooze: c.Snooze, UncountedSnooze: c.UncountedSnooze,
		StoreResult: c.StoreResult, ResultQueue: c.ResultQueue, ResultPartition: results.partition, RequireComplete: c.RequireComplete,
		Stdout: env.Stdout, Stderr: env.Stderr, OutputTimeout: c.OutputTimeout, Log: env.Log, Stop: stop,
	})
	if err != nil {
		return command.Exit(command.ExitUsage, err)
	}
	env.Stderr = program.Stderr() // for the error that this method returns
	env.OnForcedExit(program.Kill)
	worker, err := client.NewWorker(client.WorkerConfig{
		Client: login, URLs: c.FallbackURL, Queues: c.queues(), Group: c.Group, Order: c.Order, Unordered: c.Unordered, Concurrency: c.Concurrency,
		Lease: c.Lease, JobTimeout: c.Timeout, IdleTimeout: c.IdleTimeout, Logger: env.Log,
		ShutdownTimeout: max(c.ShutdownTimeout, time.Nanosecond), // 0 would select the default
		CancelTimeout:   workCancelTimeout,
	}, program.Handle)
	if err != nil {
		return err
	}
	if err := worker.Run(ctx); err != nil {
		return c.explainStop(err)
	}
	if cause := context.Cause(ctx); errors.Is(cause, jobexec.ErrCannotStart) || errors.Is(cause, jobexec.ErrOutputClosed) {
		return cause
	}
	return nil
}

// programEnv returns the variables that all programs get. By default the only setting of this
// command among them is the broker's URL, without credentials.
func (c *workCommand) programEnv() []string {
	switch {
	case c.KeepEnv && os.Getenv("QUEEN_URL") == c.URL:
		return os.Environ()
	case c.KeepEnv: // the last value of a variable counts
		return append(os.Environ(), "QUEEN_URL="+c.shownURL())
	}
	env := []string{"QUEEN_URL=" + c.shownURL()}
	for _, v := range os.Environ() {
		if !strings.HasPrefix(v, "QUEEN_") {
			env = append(env, v)
		}
	}
	return env
}

// explainStop adds advice to the error that stopped a worker or a sink.
func (c *clientFlags) explainStop(err error) error {
	if refusal, ok := errors.AsType[*client.Error](err); ok {
		return afterChanges(explainRefusal(refusal, nil))
	}
	if failure, ok := errors.AsType[*url.Error](err); ok {
		return cmp.Or(tlsFailure(failure.Err), err)
	}
	if errors.Is(err, client.ErrBadResponse) {
		return fmt.Errorf("the response from %s is not a broker's; check that --url points to a broker's HTTP API", c.shownURL())
	}
	return err
}
