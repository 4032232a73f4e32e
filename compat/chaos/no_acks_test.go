//go:build long

package chaos

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/testkit/poll"
)

// numberedLines returns a kcat that produces the numbers from 0, padded to a size.
func numberedLines(ctx context.Context, p *broker.Process, topic string, count, size int, configs ...string) *exec.Cmd {
	var lines strings.Builder
	for n := range count {
		fmt.Fprintf(&lines, "%-*d\n", size, n)
	}
	kcat := exec.CommandContext(ctx, "kcat", "-P", "-b", p.Kafka, "-t", topic)
	for _, c := range configs {
		kcat.Args = append(kcat.Args, "-X", c)
	}
	kcat.Stdin = strings.NewReader(lines.String())
	return kcat
}

func wantNumbers(ctx context.Context, t *testing.T, p *broker.Process, topic string, count int) {
	t.Helper()
	for i, r := range harness.ReadAll(ctx, t, p, topic, count) {
		if got := string(bytes.TrimSpace(r.Value)); got != strconv.Itoa(i) {
			t.Fatalf("%s has record %s at offset %d", topic, got, i)
		}
	}
}

func awaitBlockedAppend(ctx context.Context, t *testing.T, tx pgx.Tx) {
	t.Helper()
	poll.Until(t, "an append has waited for a second", func() (waits bool) {
		if err := tx.QueryRow(ctx, `SELECT EXISTS (SELECT FROM pg_locks WHERE waitstart < clock_timestamp() - interval '1 s')`).Scan(&waits); err != nil {
			t.Fatal(err)
		}
		return waits
	})
}

// The batches for the locked partition exceed the memory for requests.
func TestALockedPartitionDelaysOnlyItsOwnProducer(t *testing.T) {
	t.Parallel()
	ctx, home := harness.Within(t, 3*time.Minute), broker.TempDataDir(t)
	p := harness.Start(t, broker.Config{DataDir: home})
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, topic := range []string{"locked", "free"} {
		harness.Call(ctx, t, p, "POST", "/api/v1/resources/queues/"+topic, fields{"partitions": 1}, nil, http.StatusCreated)
	}
	tx, err := harness.Database(ctx, t, home).Begin(ctx)
	must(nil, err)
	defer func() { _ = tx.Rollback(ctx) }()
	must(tx.Exec(ctx, `SELECT FROM queen.log_partitions WHERE queue_id = (SELECT id FROM queen.queues WHERE name = 'locked') FOR UPDATE`))
	blocked := numberedLines(ctx, p, "locked", 5000, 9999, "acks=0", "linger.ms=200")
	must(nil, blocked.Start())
	awaitBlockedAppend(ctx, t, tx)
	must(nil, numberedLines(ctx, p, "free", 300, 9999, "linger.ms=200").Run())
	must(nil, tx.Rollback(ctx))
	must(nil, blocked.Wait())
	wantNumbers(ctx, t, p, "free", 300)
	wantNumbers(ctx, t, p, "locked", 5000)
}

// The stall outlasts the 10 s after which a stopping broker refuses other writes. Most requests are still in the socket.
func TestAStoppingBrokerStoresTheBatchesWithoutAcks(t *testing.T) {
	t.Parallel()
	ctx, home := harness.Within(t, 3*time.Minute), broker.TempDataDir(t)
	cfg := broker.Config{DataDir: home, Args: []string{"--shutdown-timeout=2m"}}
	p := harness.Start(t, cfg)
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	harness.Call(ctx, t, p, "POST", "/api/v1/resources/queues/t", fields{"partitions": 1}, nil, http.StatusCreated)
	tx, err := harness.Database(ctx, t, home).Begin(ctx)
	must(nil, err)
	defer func() { _ = tx.Rollback(ctx) }()
	must(tx.Exec(ctx, `SELECT FROM queen.log_partitions FOR UPDATE`))
	const records = 2000
	must(nil, numberedLines(ctx, p, "t", records, 1, "acks=0", "batch.num.messages=1").Run())
	awaitBlockedAppend(ctx, t, tx)
	stopped := make(chan error, 1)
	go func() { stopped <- p.Stop(2 * time.Minute) }()
	select {
	case err := <-stopped:
		t.Fatalf("the broker has stopped during the stall: %v", err)
	case <-time.After(17 * time.Second):
	}
	_ = tx.Rollback(ctx) // the server may stop before it responds
	must(nil, <-stopped)
	wantNumbers(ctx, t, harness.Start(t, cfg), "t", records)
}
