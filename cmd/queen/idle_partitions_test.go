//go:build long

package main

import (
	"bufio"
	"context"
	"io"
	"os"
	"testing"
	"time"

	"queenmq/store/storetest"
)

func TestFollowOutlivesDeletedPartitions(t *testing.T) {
	t.Parallel()
	cfg := storetest.NewSchema(t)
	b := serve(t, openTempDir(t), "--database-url="+cfg.URL, "--database-schema="+cfg.Schema)
	defer b.end(t, os.Interrupt)
	s, pool := cliSession{T: t, http: readyPattern.FindStringSubmatch(b.ready)[2]}, storetest.Pool(t, storetest.OpenConfig(t, cfg))
	s.ok("queue set orders deleteIdlePartitionsSeconds=900", `"deleteIdlePartitionsSeconds":900`)

	ctx, interrupt := context.WithTimeout(t.Context(), 2*time.Minute)
	defer interrupt()
	shown, stdout := io.Pipe()
	code := make(chan int, 1)
	go func() {
		code <- run(ctx, s.args("consume orders -f --values"), nil, stdout, stdout)
		_ = stdout.Close()
	}()
	lines := bufio.NewScanner(shown)
	// Each partition takes over the number of the one before it, and the last one also its name.
	for _, m := range []struct{ partition, value string }{{"a", "first"}, {"b", "second"}, {"b", "third"}} {
		s.ok("produce orders "+m.value+" -p "+m.partition, "queued")
		if !lines.Scan() || lines.Text() != m.value {
			t.Fatalf("consumed %q, want %q", lines.Text(), m.value)
		}
		_, err := pool.Exec(ctx, `
			UPDATE log_txns SET created_at = '2020-01-01';
			UPDATE log_partitions SET created_at = '2020-01-01', start_offset = start_offset + 1;
			DELETE FROM log_segments`)
		for deleted := 0; err == nil && deleted == 0; {
			err = pool.QueryRow(ctx, `SELECT CASE WHEN count(*) = 0 THEN 1
				ELSE cardinality(partitions_delete_idle_1(min(queue_id), array_agg(id), 900)) END FROM log_partitions`).Scan(&deleted)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	interrupt()
	if got := <-code; got != 0 {
		t.Errorf("consume exited with %d", got)
	}
}
