package kafkawire

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/store/delay"
)

// A consumer's offset commits share a connection with its heartbeats. They wait for a slow database, but must not
// hold up the heartbeats until the session expires.

const (
	// outageWaitMax is below kafka-go's timeout of 5 s, and lets the six attempts of KafkaJS outlast its request timeout.
	outageWaitMax      = 4 * time.Second
	outagePollInterval = 50 * time.Millisecond

	// commitRunMax is how long slow commits in a row may occupy a connection.
	commitRunMax = 10 * time.Second
	slowCommit   = time.Second
	// commitRunGap is the longest time between two commits of a run. It is below the clients' retry backoff.
	commitRunGap = 50 * time.Millisecond
)

// commitRun describes the commits that have followed each other on a connection without a pause. Consumers commit
// every 5 s, so the run never ends if each commit takes longer.
type commitRun struct {
	began, ended time.Time
	slowEnded    time.Time // of the last slow commit; only the backlog behind it is refused
}

// serveOffsetCommit runs an OffsetCommit at its coordinator, unless the requests behind it have waited too long.
func (c *conn) serveOffsetCommit(ctx context.Context, r *request, req *kmsg.OffsetCommitRequest) (kmsg.Response, error) {
	run, began := &c.commits, time.Now()
	defer func() { run.ended = time.Now() }()
	if r.received.Sub(run.ended) > commitRunGap {
		*run = commitRun{began: began}
	}
	if began.Sub(run.slowEnded) < slowCommit && began.Sub(run.began) >= commitRunMax && c.ctx.Err() == nil {
		return c.storeOffsets(ctx, r, req, errcode.CoordinatorLoading, nil, nil), nil
	}
	c.awaitOutage(req.Group)
	resp, err := c.dispatch(ctx, r)
	if time.Since(began) >= slowCommit {
		run.slowEnded = time.Now()
	}
	return resp, err
}

// awaitOutage lets an offset commit wait for a stalled database. It gives way to any request behind it, which may be
// a heartbeat.
func (c *conn) awaitOutage(group string) {
	for began := time.Now(); c.srv.engine.Coordinator(group).Outage; delay.Sleep(c.ctx, outagePollInterval) {
		if c.open.Load() > 1 || c.ctx.Err() != nil || time.Since(began) >= outageWaitMax {
			return
		}
	}
}
