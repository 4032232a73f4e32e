//go:build long

package e2e

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/testkit/poll"
)

// Half of the pops wait on one queue, and half on a queue each. Each must return once its message is pushed.
func TestWaitingPopsHoldNoDatabaseConnection(t *testing.T) {
	t.Parallel()
	const n = 60
	ctx := harness.Within(t, 5*time.Minute)
	dir := broker.TempDataDir(t)
	p := harness.Start(t, broker.Config{DataDir: dir})
	db := harness.Database(ctx, t, dir)
	harness.Push(ctx, t, p, harness.Item{Queue: "shared", Payload: 0})
	harness.Call(ctx, t, p, "GET", "/api/v1/pop/queue/shared?autoAck=true", nil, nil, http.StatusOK)

	t.Run("a client that hangs up takes nothing", func(t *testing.T) { hangUps(ctx, t, p) })

	backends := func() (all, busy int) {
		t.Helper()
		if err := db.QueryRow(ctx, `SELECT count(*), count(*) FILTER (WHERE state <> 'idle') FROM pg_stat_activity
			WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()`).Scan(&all, &busy); err != nil {
			t.Fatal(err)
		}
		return all, busy
	}
	client := &http.Client{Transport: &http.Transport{MaxConnsPerHost: 0}}
	defer client.CloseIdleConnections()
	served := make(chan int, n)
	queueOf := func(i int) string {
		if i%2 == 0 {
			return "shared"
		}
		return fmt.Sprintf("own-%d", i)
	}
	for i := range n {
		go func() {
			req, err := http.NewRequestWithContext(ctx, "GET", "http://"+p.HTTP+"/api/v1/pop/queue/"+queueOf(i)+"?wait=true&timeout=600000&autoAck=true", nil)
			if err != nil {
				t.Error(err)
				return
			}
			resp, err := client.Do(req)
			if err != nil {
				served <- 0
				return
			}
			_ = resp.Body.Close()
			served <- resp.StatusCode
		}()
	}
	untilInFlight(ctx, t, p, n+1) // the metrics request counts too
	// There are far more waiting polls than the connection pool may have connections.
	// Their first queries may still be running, and so may background work: heartbeat, catalog,
	// retention. A poll that held a connection would keep it for its whole wait of ten minutes.
	sample := time.NewTicker(10 * time.Millisecond)
	defer sample.Stop()
	for quiet, end := 0, time.Now().Add(time.Minute); quiet < 3; <-sample.C {
		all, busy := backends()
		if all > 20 || busy > 2 && time.Now().After(end) {
			t.Fatalf("%d parked polls: %d connections, %d busy", n, all, busy)
		}
		quiet++
		if busy > 2 {
			quiet = 0
		}
	}
	for i := range n {
		harness.Push(ctx, t, p, harness.Item{Queue: queueOf(i), Partition: fmt.Sprint(i), Payload: i})
	}
	for range n {
		select {
		case status := <-served:
			if status != http.StatusOK {
				t.Fatalf("a parked poll was answered %d", status)
			}
		case <-ctx.Done():
			t.Fatalf("%d of %d polls were served", n-len(served), n)
		}
	}
}

// hangUps checks that a long poll whose client disconnects consumes no message: the next pop gets
// it immediately, with or without autoAck. If the disconnect races with the push, the broker may
// already have written the response. The message is then redelivered when its lease expires.
func hangUps(ctx context.Context, t *testing.T, p *broker.Process) {
	for i := range 30 {
		race, more := i%3 == 2, "&leaseSeconds=300"
		switch {
		case race:
			more = "&leaseSeconds=1"
		case i%3 == 1:
			more = "&autoAck=true"
		}
		leaving, leave := context.WithCancel(ctx)
		left := make(chan int, 1)
		go func() {
			status, _, _ := harness.Try(leaving, p, "GET", "/api/v1/pop/queue/left?wait=true&timeout=60000"+more, nil)
			left <- status
		}()
		untilInFlight(ctx, t, p, 2) // the metrics request counts too
		if race {
			go leave()
		} else {
			leave()
			<-left
			untilFewer(ctx, t, p, 2)
		}
		id := fmt.Sprintf("hangup-%d", i)
		harness.Push(ctx, t, p, harness.Item{Queue: "left", Payload: i, TransactionID: id})
		if race {
			if status := <-left; status != 0 { // it got the message; its one-second lease will expire
				t.Logf("round %d: the answer came before the hang-up", i)
			}
		}
		leave()
		next := harness.Pop(ctx, t, p, "/api/v1/pop/queue/left?wait=true&timeout=60000&autoAck=true")
		if len(next) != 1 || next[0].TransactionID != id {
			t.Fatalf("round %d (%s): popped %+v, want %s", i, more, next, id)
		}
	}
}

// untilInFlight waits until the broker has at least n HTTP requests in flight.
func untilInFlight(ctx context.Context, t *testing.T, p *broker.Process, n int) {
	t.Helper()
	inFlight(ctx, t, p, func(v int) bool { return v >= n })
}

// untilFewer waits until the broker has fewer than n HTTP requests in flight.
func untilFewer(ctx context.Context, t *testing.T, p *broker.Process, n int) {
	t.Helper()
	inFlight(ctx, t, p, func(v int) bool { return v < n })
}

func inFlight(ctx context.Context, t *testing.T, p *broker.Process, enough func(int) bool) {
	t.Helper()
	poll.Until(t, "the expected number of requests in flight", func() bool { return enough(int(metric(ctx, t, p, "queen_http_requests_in_flight"))) })
}

// metric returns the value of a broker's metric that has no labels.
func metric(ctx context.Context, t *testing.T, p *broker.Process, name string) (value float64) {
	t.Helper()
	_, text, err := harness.Try(ctx, p, "GET", "/metrics/prometheus", nil)
	if err == nil {
		_, sample, _ := strings.Cut(string(text), "\n"+name+" ")
		_, err = fmt.Sscan(sample, &value)
	}
	if err != nil {
		t.Fatalf("read the metric %s: %v", name, err)
	}
	return value
}
