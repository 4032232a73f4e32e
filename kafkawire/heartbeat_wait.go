package kafkawire

import (
	"context"
	"errors"
	"fmt"
	"time"

	"queenmq/queen/queentype"
)

// A consumer's heartbeats share a connection with its OffsetCommit and OffsetFetch requests, and wait behind them.
// librdkafka gives up its partitions once it has had no response to a heartbeat for a session, whatever the broker
// thinks of it. So those requests wait for a slow database only until a heartbeat is due, and then yield: they get
// COORDINATOR_LOAD_IN_PROGRESS, which clients retry on the same connection.
//
// The rule goes by the time of the last heartbeat, because the next one may be out of sight: unread behind a backlog,
// or at the broker that forwards for the client. That broker has a link for each client, so the coordinator decides
// alone, and no commit is answered before it has its place in the order of writes.

const (
	// outageWaitMax is below kafka-go's timeout of 5 s, and lets the six attempts of KafkaJS outlast its request timeout.
	outageWaitMax      = 4 * time.Second
	outagePollInterval = 50 * time.Millisecond

	// A heartbeat is due heartbeatMargin before the session ends, or a quarter of the session if that is less.
	heartbeatMargin = 1500 * time.Millisecond
	// slowRequest is the time that a request gets even if a heartbeat is due, so a healthy database refuses none.
	slowRequest = 500 * time.Millisecond
	// slowRunMax is how long slow requests in a row may occupy a connection, before those behind them yield. A heartbeat
	// also carries the news of a rebalance, and has a timeout of its own.
	slowRunMax = 10 * time.Second
	// runGap is the longest pause within such a run. It is below the clients' retry backoff.
	runGap = 50 * time.Millisecond
)

var errHeartbeatDue = fmt.Errorf("%w: the database is slow, and the member's heartbeat is due; retry", queentype.ErrTimedOut)

// connMember is the group member that uses a connection.
type connMember struct {
	group, id string
	heardAt   time.Time // of the last response that restarted the client's session timer; zero if there was none
	run       requestRun
}

// requestRun describes the requests that have followed each other without a pause or a heartbeat.
type requestRun struct {
	ended   time.Time
	slowFor time.Duration // the time of its slow requests
	yielded bool          // the last one has yielded, so the backlog behind it does too
}

// heard records the response to a heartbeat or a SyncGroup.
func (m *connMember) heard(group, id string) {
	*m = connMember{group: group, id: id, heardAt: time.Now()}
}

// identify records the member of a commit, which may be the first request after a reconnect.
func (m *connMember) identify(group, id string) {
	if id != "" && (m.group != group || m.id != id) {
		*m = connMember{group: group, id: id}
	}
}

// timeLeft returns how long a request that starts now may take. It reports false if there is no limit, because the
// session timer has run out already, or the member lives on its commits alone.
func (m *connMember) timeLeft(now time.Time, session time.Duration) (time.Duration, bool) {
	if m.heardAt.IsZero() {
		m.heardAt = now.Add(-session / 2) // the last heartbeat used another connection
	}
	left := m.heardAt.Add(session).Sub(now)
	if m.run.yielded || m.run.slowFor >= slowRunMax {
		return 0, left > 0
	}
	return max(left-min(heartbeatMargin, session/4), slowRequest), left > 0
}

// untilHeartbeatDue returns a context that ends when a request must yield. Until done is called, the session of the
// connection's member does not expire.
func (c *conn) untilHeartbeatDue(ctx context.Context, r *request) (_ context.Context, done func()) {
	m, began := &c.member, time.Now()
	fence := c.srv.engine.Coordinator(m.group).Fence
	session := c.srv.groups.SessionTimeout(m.group, fence, m.id)
	if session == 0 {
		return ctx, func() {}
	}
	stopKeeping := c.srv.groups.KeepSession(c.ctx, m.group, fence, m.id)
	if r.received.Sub(m.run.ended) > runGap {
		m.run = requestRun{}
	}
	left, limited := m.timeLeft(began, session)
	if !limited {
		return ctx, stopKeeping
	}
	ctx, cancel := context.WithCancelCause(ctx)
	yield := func() {
		if c.ctx.Err() == nil { // a consumer may commit and disconnect, and then no heartbeat follows
			cancel(errHeartbeatDue)
		}
	}
	if left == 0 {
		yield()
	}
	timer := time.AfterFunc(left, yield)
	return ctx, func() {
		timer.Stop()
		m.run.ended, m.run.yielded = time.Now(), errors.Is(context.Cause(ctx), errHeartbeatDue)
		if took := time.Since(began); took >= slowRequest {
			m.run.slowFor += took
		}
		cancel(nil)
		stopKeeping()
	}
}

// awaitOutage lets a commit or fetch of offsets wait for a stalled database. It gives way to any request behind it, which may be
// a heartbeat. Only the client's own broker sees those, so a forwarded request does not wait again.
func (c *conn) awaitOutage(group string) {
	for began := time.Now(); !c.peer && c.srv.engine.Coordinator(group).Outage; {
		if c.open.Load() > 1 || c.ctx.Err() != nil || time.Since(began) >= outageWaitMax {
			return
		}
		select {
		case <-c.opened: // a poll for each commit of a backlog could outlast the session
		case <-time.After(outagePollInterval):
		}
	}
}
