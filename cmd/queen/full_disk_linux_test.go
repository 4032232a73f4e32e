//go:build release

package main

import (
	"archive/tar"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/cmd/queen/internal/database"
	"queenmq/compat/testkit/poll"
	"queenmq/store/localpg"
)

// produceUntilRefused writes incompressible records to two topics in turn, so that deleting one
// cannot truncate the table.
func produceUntilRefused(t *testing.T, addr string) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.DisableIdempotentWrite(), kgo.RecordRetries(0))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	value := make([]byte, 500_000)
	for i := 0; i < 200 && err == nil; i++ {
		_, _ = rand.Read(value)
		err = client.ProduceSync(t.Context(), &kgo.Record{Topic: "big", Value: value}, &kgo.Record{Topic: "kept", Value: value[:200_000]}).FirstErr()
	}
	if !errors.Is(err, kerr.NotEnoughReplicas) {
		t.Fatalf("producing ended with %v, want NOT_ENOUGH_REPLICAS", err)
	}
}

func TestBrokerSurvivesAFullDisk(t *testing.T) {
	t.Parallel()
	disk := openTempDir(t)
	if err := syscall.Mount("tmpfs", disk, "tmpfs", 0, "size=104m"); err != nil {
		t.Skipf("cannot mount a small disk (package diskguard simulates one): %v", err)
	}
	t.Cleanup(func() { _ = syscall.Unmount(disk, syscall.MNT_DETACH) })
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir, objects := filepath.Join(disk, "data"), "--object-store=file://"+disk+"/objects"
	b := serve(t, dir, objects)
	defer func() {
		if t.Failed() {
			t.Log(b.Stderr)
		}
	}()
	url := func(b *serving) string { return "http://" + readyPattern.FindStringSubmatch(b.ready)[2] }
	// until repeats a request until the response holds want.
	until := func(b *serving, path, body, want string) {
		t.Helper()
		method, path, _ := strings.Cut(path, " ")
		poll.NoError(t, want, func() error {
			if got := b.page(t, method, path, body); !strings.Contains(got, want) {
				return fmt.Errorf("%s: %.500s", path, got)
			}
			return nil
		})
	}
	run := func(lines ...string) {
		t.Helper()
		for _, line := range lines {
			if code, out, log := runQueen(append(strings.Fields(line), "--url", url(b))...); code != 0 {
				t.Fatalf("queen %s: code %d: %s%s", line, code, out, log)
			}
		}
	}
	const push = `{"items":[{"queue":"jobs","payload":1}]}`
	run("topic create big", "topic create kept", "topic create txn", "push jobs 1", "push jobs 2")
	until(b, "POST /api/v1/kv/n/k", `{"op":"once","ttlSeconds":3600}`, `"won":true`)
	kafka := readyPattern.FindStringSubmatch(b.ready)[1]
	txn, err := kgo.NewClient(kgo.SeedBrokers(kafka), kgo.TransactionalID("t"), kgo.TransactionTimeout(10*time.Minute))
	must(err)
	defer txn.Close()
	must(errors.Join(txn.BeginTransaction(), txn.ProduceSync(t.Context(), &kgo.Record{Topic: "txn"}).FirstErr()))

	produceUntilRefused(t, kafka)
	// The disk can regain a little space, for example by a checkpoint. This keeps it full.
	filler := filepath.Join(disk, "filler")
	must(os.WriteFile(filler, make([]byte, 1<<20), 0o600))
	produceUntilRefused(t, kafka)
	until(b, "GET /metrics", "", "queen_disk_full 1")
	until(b, "POST /api/v1/push", push, "disk is full")
	until(b, "POST /api/v1/kv/n/other", `{"op":"once","ttlSeconds":3600}`, "storage_full")
	until(b, "POST /api/v1/timers", `{"operations":[{"op":"schedule","queue":"jobs","timerKey":"k","delayMs":1,"data":1}]}`, "storage_full")
	until(b, "POST /api/v1/resources/queues/new", `{"partitions":2}`, "storage_full")
	if _, out, log := runQueen("doctor", "--data-dir", dir); !strings.Contains(out, "writes are refused") {
		t.Errorf("queen doctor: %s%s", out, log)
	}
	if code, _, log := runQueen("backup", filepath.Join(t.TempDir(), "backup"), "--data-dir", dir); code != 1 || !strings.Contains(log, "too full for a backup") {
		t.Fatalf("queen backup: code %d: %s", code, log)
	}
	must(txn.EndTransaction(t.Context(), kgo.TryCommit))
	run("pop jobs -g g -n 1 --auto-ack", "kv delete n k", "topic alter-config kept -s retention.ms=30d")

	databaseURL, err := localpg.URLOf(dir)
	must(err)
	conn, err := pgx.Connect(t.Context(), databaseURL)
	must(err)
	for _, sql := range []string{`SELECT queen.push('jobs', '1')`, `SELECT queen.schedule('jobs', 'k', '1', now())`} {
		if _, err := conn.Exec(t.Context(), sql); err == nil || !strings.Contains(err.Error(), "53100") {
			t.Errorf("%s: %v, want disk_full", sql, err)
		}
	}
	_, err = conn.Exec(t.Context(), `SELECT queen.cancel_timer('jobs', 'k')`)
	must(err)
	must(conn.Close(t.Context()))
	second := serve(t, t.TempDir(), "--database-url", databaseURL, objects)
	until(second, "POST /api/v1/push", push, "disk is full")
	second.end(t, syscall.SIGTERM)

	run("topic delete big --yes")
	until(b, "POST /api/v1/push", push, "queued")
	if !strings.Contains(b.Stderr.String(), "the disk is full, so writes are refused") {
		t.Error("the log does not report the full disk")
	}
	logs, _ := filepath.Glob(filepath.Join(dir, "pg", "log", "*"))
	for _, name := range logs {
		if log, _ := os.ReadFile(name); strings.Contains(string(log), "PANIC") || strings.Contains(string(log), "PostgreSQL is full") {
			t.Errorf("PostgreSQL must neither crash nor log each refusal:\n%.3000s", log)
		}
	}

	// Another program takes the last byte, and the broker restarts.
	b.end(t, syscall.SIGTERM)
	if err := os.WriteFile(filler, make([]byte, 64<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("filling the disk: %v", err)
	}
	b = serve(t, dir, objects)
	until(b, "POST /api/v1/pop/queue/jobs?consumerGroup=g&autoAck=true", "", `"data":2`)
	must(os.Remove(filler))
	until(b, "POST /api/v1/push", push, "queued")
	checkStalledBackupYields(t, disk, dir)
	b.end(t, syscall.SIGTERM)
}

// checkStalledBackupYields lets space run out under a stalled backup, which must release its WAL.
func checkStalledBackupYields(t *testing.T, disk, dataDir string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	setFree := func(bytes int64) error {
		d, err := database.DiskOf(dataDir)
		return errors.Join(err, syscall.Mount("tmpfs", disk, "tmpfs", syscall.MS_REMOUNT, fmt.Sprint("size=", d.SizeBytes-d.FreeBytes+bytes)))
	}
	url, err := localpg.URLOf(dataDir)
	if err := errors.Join(err, setFree(200<<20)); err != nil {
		t.Fatal(err)
	}
	conn, err := pgx.Connect(ctx, url)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(ctx)
	err = localpg.Backup(ctx, localpg.Config{DataDir: dataDir}, io.Discard, func(_, _ int64) {}, func(*tar.Writer) (err error) {
		for held := true; held && err == nil; <-time.After(20 * time.Millisecond) {
			err = errors.Join(setFree(20<<20), conn.QueryRow(ctx, `SELECT count(*) > 0 FROM pg_replication_slots`).Scan(&held))
		}
		return err
	})
	if err == nil || !strings.Contains(err.Error(), "too full for a backup") {
		t.Errorf("a stalled backup ended with %v", err)
	}
}
