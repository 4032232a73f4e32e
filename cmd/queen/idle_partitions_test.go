//go:build long

package main

import (
	"bufio"
	"cmp"
	"context"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"queenmq/compat/testkit/poll"
	"queenmq/store/storetest"
)

// idleSession has a queue that deletes idle partitions.
type idleSession struct {
	cliSession
	pool *pgxpool.Pool
}

func TestQueueThatDeletesIdlePartitions(t *testing.T) {
	t.Parallel()
	cfg := storetest.NewSchema(t)
	b := serve(t, openTempDir(t), "--database-url="+cfg.URL, "--database-schema="+cfg.Schema)
	defer b.end(t, os.Interrupt)
	s := idleSession{cliSession{T: t, http: readyPattern.FindStringSubmatch(b.ready)[2]}, storetest.Pool(t, storetest.OpenConfig(t, cfg))}
	s.ok("queue set orders deleteIdlePartitionsSeconds=900 retryLimit=7", `"deleteIdlePartitionsSeconds":900`)

	// A request without a mode keeps the options.
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+s.http+"/api/v1/configure", strings.NewReader(`{"queue":"orders"}`))
	if err != nil {
		t.Fatal(err)
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	_ = res.Body.Close()
	s.ok("queue get orders", `"retryLimit":7,.*"deleteIdlePartitionsSeconds":900`)
	if t.Failed() {
		return
	}

	// Each partition takes over the number of the one before it, and the last one also its name.
	await, stop := s.followOrders()
	for _, m := range []struct{ partition, value string }{{"a", "first"}, {"b", "second"}, {"b", "third"}} {
		s.ok("produce orders "+m.value+" -p "+m.partition, "queued")
		await(m.value)
		s.deletePartition(m.partition)
	}
	stop()

	// A gap outlasts the option.
	s.ok("produce orders gone -p c", "queued")
	s.ok("produce orders kept -p d", "queued")
	s.deletePartition("c")
	s.ok("queue set orders deleteIdlePartitionsSeconds=0", `"deleteIdlePartitionsSeconds":0`)
	await, stop = s.followOrders()
	await("kept")
	s.ok("produce orders last -p e", "queued")
	await("last")
	stop()
}

func (s idleSession) followOrders() (await func(value string), stop func()) {
	ctx, interrupt := context.WithTimeout(s.Context(), 2*time.Minute)
	shown, stdout := io.Pipe()
	code := make(chan int, 1)
	go func() {
		code <- run(ctx, s.args("consume orders -f --values"), nil, stdout, stdout)
		_ = stdout.Close()
	}()
	lines := bufio.NewScanner(shown)
	await = func(value string) {
		s.Helper()
		if !lines.Scan() || lines.Text() != value {
			s.Fatalf("consumed %q, want %q", lines.Text(), value)
		}
	}
	return await, func() {
		interrupt()
		if got := <-code; got != 0 {
			s.Errorf("consume exited with %d", got)
		}
	}
}

// deletePartition empties and ages a partition with one message, and deletes it unless the broker is faster.
func (s idleSession) deletePartition(name string) {
	s.Helper()
	_, err := s.pool.Exec(s.Context(), `
		WITH p AS (UPDATE log_partitions SET created_at = '2020-01-01', start_offset = start_offset + 1 WHERE name = $1 RETURNING id),
		     t AS (UPDATE log_txns SET created_at = '2020-01-01' WHERE partition_id = (SELECT id FROM p))
		DELETE FROM log_segments WHERE partition_id = (SELECT id FROM p)`, name)
	poll.Until(s.T, "the partition is deleted", func() (deleted bool) {
		err = cmp.Or(err, s.pool.QueryRow(s.Context(), storetest.SQL(`SELECT CASE WHEN count(*) = 0 THEN true
			ELSE partitions_delete_idle(min(queue_id), array_agg(id), 900) <> '{}' END FROM log_partitions WHERE name = $1`), name).Scan(&deleted))
		if err != nil {
			s.Fatal(err)
		}
		return deleted
	})
}
