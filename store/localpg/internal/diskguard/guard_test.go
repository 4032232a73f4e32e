//go:build release

package diskguard_test

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/store"
	"queenmq/store/localpg"
	"queenmq/store/localpg/internal/diskguard"
)

func usedBytes(dir string) (n int64) {
	_ = filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil { // files come and go
			n += info.Size()
		}
		return nil
	})
	return n
}

// The disk is simulated, so this test needs no privileges.
func TestWritesResumeInTheSpaceOfDeletedRows(t *testing.T) {
	t.Parallel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	dir := t.TempDir()
	must(os.Chmod(filepath.Dir(dir), 0o755))
	server, err := localpg.Start(ctx, localpg.Config{
		DataDir: filepath.Join(dir, "data"), Settings: map[string]string{"queen.disk_guard": "on", "max_wal_size": "32MB", "min_wal_size": "32MB"},
	})
	must(err)
	defer func() { must(server.Stop(t.Context())) }()
	must(store.Migrate(ctx, store.Config{URL: server.URL()}))
	conn, err := pgx.Connect(ctx, server.URL())
	must(err)
	defer conn.Close(ctx)

	size := usedBytes(dir) + 60<<20
	guard := diskguard.New(diskguard.Config{
		Dir: filepath.Join(dir, "data", "pg"), URL: server.URL(), Log: slog.New(slog.NewTextHandler(t.Output(), nil)), Own: func(string) error { return nil },
		Measure: func(string) (diskguard.Disk, error) {
			return diskguard.Disk{Free: size - usedBytes(dir), Size: size}, nil
		},
	})
	var running sync.WaitGroup
	started := make(chan struct{})
	running.Go(func() { guard.Run(ctx, func() { close(started) }) })
	defer running.Wait()
	defer cancel()
	<-started

	// fill writes at least n rows of 256 KiB, and continues until one is refused.
	rows := 0
	fill := func(n int) {
		for n += rows; ; {
			_, err := conn.Exec(ctx, `INSERT INTO queen.log_segments VALUES (1, $1, $1, now(), 0, 1, 1, 1, $2, $3)`, rows, make([]byte, 56), make([]byte, 256<<10))
			switch {
			case usedBytes(dir) > size:
				t.Fatalf("the disk overflowed at row %d", rows)
			case err == nil:
				rows++
			case store.IsDiskReserve(err) && rows >= n:
				return
			default:
				<-time.After(20 * time.Millisecond)
				if ctx.Err() != nil {
					must(errors.Join(err, ctx.Err()))
				}
			}
		}
	}
	fill(70)
	// Too few rows for a rewrite, and none at the end of the file.
	_, err = conn.Exec(ctx, `DELETE FROM queen.log_segments WHERE end_offset < 30`)
	must(err)
	fill(18)
}
