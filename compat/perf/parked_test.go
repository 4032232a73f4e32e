//go:build long

package perf

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
)

// TestParkedPollsHoldNothingOfTheDatabase starts many long polls, half on one queue and half on a
// queue each. While they wait ("parked"), they must hold no database connections. Each must return
// once its message is pushed. PARKED=1000 runs the full size and also measures CPU use.
func TestParkedPollsHoldNothingOfTheDatabase(t *testing.T) {
	t.Parallel()
	n, sized := 60, false
	if s := os.Getenv("PARKED"); s != "" {
		var err error
		n, err = strconv.Atoi(s)
		if err != nil {
			t.Fatal(err)
		}
		sized = true
	}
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
	if sized {
		span := 20 * time.Second
		before, calls := harness.UsedBy(t, p.PID(), dir).All(), statements(ctx, t, db)
		quiet := time.NewTimer(span)
		<-quiet.C
		used := harness.UsedBy(t, p.PID(), dir).All() - before
		t.Logf("%d parked polls for %s: %s of CPU (broker and its database), %.1f %% of a core; %d transactions a second", n, span,
			used, 100*used.Seconds()/span.Seconds(), (statements(ctx, t, db)-calls)/int64(span.Seconds()))
		if used > span/10 {
			t.Errorf("they cost %.1f %% of a core, want under 10", 100*used.Seconds()/span.Seconds())
		}
	}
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
	for ctx.Err() == nil {
		_, text, err := harness.Try(ctx, p, "GET", "/metrics/prometheus", nil)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
			if v, err := strconv.ParseFloat(value, 64); err == nil && strings.Contains(name, "http") && strings.Contains(name, "in_flight") && enough(int(v)) {
				return
			}
		}
	}
	t.Fatal("the requests are not as many as they should be")
}

// statements returns the number of transactions that the database has completed.
func statements(ctx context.Context, t *testing.T, db *pgx.Conn) (n int64) {
	t.Helper()
	if err := db.QueryRow(ctx, `SELECT xact_commit + xact_rollback FROM pg_stat_database WHERE datname = current_database()`).Scan(&n); err != nil {
		t.Fatal(err)
	}
	return n
}
