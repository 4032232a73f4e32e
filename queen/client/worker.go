package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"
)

// Limits of a WorkerConfig.
const (
	concurrencyMax = 10_000
	queuesMax      = 1000 // of the broker's pops
	leaseMax       = 12 * time.Hour
)

// shutdownGrace is how long a handler may continue after the shutdown timeout, unless CancelTimeout is set.
const shutdownGrace = 2 * time.Second

// WorkerConfig configures a [Worker]. Only URLs and either Queue or Queues are required.
type WorkerConfig struct {
	// URLs lists brokers of one cluster. The worker uses the first, and the next after a failure.
	URLs []string
	// Client holds the login, TLS and timeout for all brokers. Its URL, if set, precedes URLs.
	Client Config

	// Queue is the queue to work on. It counts as empty until it exists.
	Queue string
	// Queues lists several queues for one pool of handlers, in order of priority: a free handler takes a job of the
	// first that has one. [Job.Queue] says which. The other settings apply to all of them.
	Queues []string
	// Group is the consumer group, whose workers share the jobs. Empty means the default group.
	Group string
	// Order says which jobs of a new group run in sequence: those of a "partition", those of a "key",
	// or "none". It is an error for an existing group with another order. If it is empty, the group
	// keeps its order, and the queue decides that of a new group.
	Order string
	// Unordered is the Order "none".
	Unordered bool
	// Concurrency is how many handlers run at once, up to 10,000; default 1. A group with the order
	// "partition" needs as many partitions. If jobs wait for lack of them and Order is empty, the worker logs a warning.
	Concurrency int
	// Schema is the brokers' --database-schema, in which [Complete] calls its function; default "queen".
	Schema string

	// Lease is how long the jobs of a dead worker wait before they are delivered again, from 1
	// second to 12 hours; default 30 seconds. It replaces the queue's leaseTime. It does not limit
	// a job, because the worker extends its leases.
	Lease time.Duration
	// JobTimeout is the deadline of a handler's context; default none.
	JobTimeout time.Duration
	// ShutdownTimeout is how long running handlers may continue once the worker is stopping, before
	// their contexts are canceled; default 30 seconds.
	ShutdownTimeout time.Duration
	// CancelTimeout is how long a handler may continue after its context has ended; default 30
	// seconds. The worker then abandons the handler: the job fails, and a later result is discarded.
	// An abandoned handler counts towards Concurrency until it returns.
	//
	// If it is not set, a handler has only 2 seconds after ShutdownTimeout, and its job is then returned without a failure.
	CancelTimeout time.Duration
	// IdleTimeout stops the worker when it has had no job for this long; default never. Jobs that
	// wait for a retry do not keep it running.
	IdleTimeout time.Duration

	// Logger receives failed jobs, lost leases and failed requests; default [slog.Default]. The
	// worker does not wait for it, and drops records while it is blocked.
	Logger *slog.Logger

	// Hook, if set, is called for each run of a job in place of the handler, and the rules of
	// [Handler] apply to it. So its result decides the acknowledgment; see [AckStatus].
	//
	// next runs the handler with the given context, which should be derived from ctx. It returns the
	// handler's error, or one for its panic. The messages that the handler pushes are kept only from
	// the last call of next, and only if that returns nil. The hook must not return while next runs.
	Hook func(ctx context.Context, job *Job, next func(context.Context) error) error
	// OnUncommitted, if set, is called for a job that has failed because the transaction of its [Complete] did not commit,
	// although the handler and the hook reported success. Only the response to the job's ack shows that, so the hook
	// cannot. It runs in a goroutine of its own, for which Run waits.
	OnUncommitted func(job *Job)

	defaultCancelTimeout bool // so shutdownGrace applies
}

// withDefaults validates the configuration and fills in its defaults.
func (c WorkerConfig) withDefaults() (WorkerConfig, error) {
	c.Concurrency, c.Lease = cmp.Or(c.Concurrency, 1), cmp.Or(c.Lease, 30*time.Second)
	c.ShutdownTimeout, c.Logger = cmp.Or(c.ShutdownTimeout, 30*time.Second), cmp.Or(c.Logger, slog.Default())
	c.defaultCancelTimeout, c.CancelTimeout = c.CancelTimeout == 0, cmp.Or(c.CancelTimeout, 30*time.Second)
	if len(c.Queues) > 0 && c.Queue != "" {
		return c, errors.New("client: WorkerConfig has both Queue and Queues; set only one")
	}
	c.Queues = slices.Clone(c.Queues)
	if len(c.Queues) == 0 {
		c.Queues = []string{c.Queue}
	}
	switch {
	case len(c.Queues) > queuesMax:
		return c, fmt.Errorf("client: WorkerConfig.Queues has %d names, but a worker takes at most %d; start several workers", len(c.Queues), queuesMax)
	case len(slices.Compact(slices.Sorted(slices.Values(c.Queues)))) < len(c.Queues):
		return c, fmt.Errorf("client: WorkerConfig.Queues has a name twice: %q", c.Queues)
	case slices.Contains(c.Queues, ""):
		return c, errors.New("client: WorkerConfig.Queue is empty; name the queue to work on")
	case !slices.Contains([]string{"", "partition", "key", "none"}, c.Order):
		return c, fmt.Errorf("client: WorkerConfig.Order is %q, must be partition, key, none or empty", c.Order)
	case c.Unordered && cmp.Or(c.Order, "none") != "none":
		return c, fmt.Errorf("client: WorkerConfig.Unordered disagrees with the Order %q; set only Order", c.Order)
	case c.Concurrency < 1 || c.Concurrency > concurrencyMax:
		return c, fmt.Errorf("client: WorkerConfig.Concurrency is %d, must be from 1 to %d", c.Concurrency, concurrencyMax)
	case c.Lease < time.Second || c.Lease > leaseMax:
		return c, fmt.Errorf("client: WorkerConfig.Lease is %s, must be from 1s to %s", c.Lease, leaseMax)
	case min(c.JobTimeout, c.ShutdownTimeout, c.CancelTimeout, c.IdleTimeout) < 0:
		return c, errors.New("client: WorkerConfig.JobTimeout, ShutdownTimeout, CancelTimeout and IdleTimeout must not be negative; use 0 for the default")
	}
	c.Lease = time.Duration(wholeSeconds(c.Lease)) * time.Second
	return c, nil
}

// describeQueues names the queues in a log record or an error.
func (c *WorkerConfig) describeQueues() string {
	if len(c.Queues) > 1 {
		return fmt.Sprintf("%s and %d more", c.Queues[0], len(c.Queues)-1)
	}
	return c.Queues[0]
}

// Worker runs a [Handler] for each message of its queues. It pops and acknowledges in batches, extends
// its leases, and moves to another broker when a request fails.
//
// In an unordered group any jobs run concurrently. In an ordered group the jobs of a partition run
// one after another, and a job that does not complete returns to the queue with those behind it.
// With order by key, the broker hands out one job of a key at a time.
//
// A job whose leases keep expiring runs alone in the worker, so that a job that kills the process
// does not use up the deliveries of others.
//
// The number of jobs in memory depends on Concurrency and not on the backlog. The worker leases
// more jobs than it has handlers only while jobs take a few milliseconds.
type Worker struct {
	cfg     WorkerConfig
	handler Handler
	brokers *Brokers
}

// NewWorker returns a worker. It does not connect until [Worker.Run].
func NewWorker(cfg WorkerConfig, handler Handler) (*Worker, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	if handler == nil {
		return nil, errors.New("client: the handler is nil; pass a function that processes one job")
	}
	if cfg.Hook != nil {
		handler = hooked(cfg.Hook, handler)
	}
	b, err := NewBrokers(cfg.Client, cfg.URLs)
	if err != nil {
		return nil, err
	}
	return &Worker{cfg: cfg, handler: handler, brokers: b}, nil
}

// Run works until ctx ends, and then shuts down: it stops popping, returns the jobs that it has not
// started, waits for the running handlers, sends their acks and returns nil. The handlers' contexts
// have the values of ctx, but outlive it by ShutdownTimeout. A handler that is abandoned after
// CancelTimeout may still be running when Run returns.
//
// While no broker is available, Run logs and retries. An error that a retry cannot fix, such as a
// refused login or an invalid name, causes the same shutdown and is returned. Run also returns an
// error once as many handlers are abandoned as Concurrency allows. Only a new process gets rid of them.
func (w *Worker) Run(ctx context.Context) error {
	defer w.brokers.Close()
	if err := newSession(ctx, w).run(ctx.Done()); err != nil {
		return fmt.Errorf("work on queue %q: %w", w.cfg.describeQueues(), err)
	}
	return nil
}
