package localpg

import (
	"archive/tar"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"runtime"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/klauspost/compress/zstd"

	"queenmq/store/delay"
	"queenmq/store/localpg/internal/diskguard"
)

// A backup is a zstd-compressed tar archive: the manifest, then the output of pg_basebackup. A
// second archive, the appendix, may follow it. Versions that do not know the appendix skip it.
const (
	manifestName = "queen-backup.json"
	backupFormat = 1
)

// manifest lets Restore reject a backup before it extracts anything.
type manifest struct {
	Format   int    `json:"format"`
	Postgres int    `json:"postgres"` // major version
	Arch     string `json:"arch"`
	Bytes    int64  `json:"bytes"` // estimated uncompressed size
}

// Progress receives the uncompressed bytes copied so far. The total is an estimate.
type Progress func(done, total int64)

// progressWriter reports the bytes written to it.
type progressWriter struct {
	done, total int64
	report      Progress
}

func (p *progressWriter) Write(b []byte) (int, error) {
	p.done += int64(len(b))
	p.report(p.done, p.total)
	return len(b), nil
}

// The temporary slot keeps the WAL that pg_basebackup fetches when it has copied the files.
const prepareBackupSQL = `SELECT (SELECT sum(pg_database_size(oid))::bigint FROM pg_database)
	FROM pg_create_physical_replication_slot('queen_backup_' || pg_backend_pid(), true, true)`

// Backup writes a consistent copy of the running server in cfg.DataDir to w. It includes
// everything committed before the call. It is a physical backup, because the snapshot of a
// dump would delay vacuum and slow the broker down.
//
// appendix writes further files after the database is copied.
// A physical replication slot exists from before the copy until appendix returns.
func Backup(ctx context.Context, cfg Config, w io.Writer, progress Progress, appendix func(*tar.Writer) error) error {
	url, err := URLOf(cfg.DataDir)
	if err != nil {
		return err
	}
	m := manifest{Format: backupFormat, Arch: runtime.GOARCH}
	m.Postgres, err = clusterMajor(filepath.Join(cfg.DataDir, "pg"))
	if err != nil {
		return err
	}
	bin, err := locate(ctx, cfg.withDefaults().BinDir, nil, m.Postgres)
	if err != nil {
		return err
	}
	space := backupSpace(filepath.Join(cfg.DataDir, "pg"))
	if err := space.require(backupStartBytes); err != nil {
		return err
	}
	conn, err := connectSuperuser(ctx, url)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	if err := conn.QueryRow(ctx, prepareBackupSQL).Scan(&m.Bytes); err != nil {
		return fmt.Errorf("reserve WAL for the backup: %w", err)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	socket := conn.PgConn().Conn()
	go func() {
		if err := space.watch(ctx); err != nil {
			cancel(err)
			_ = socket.Close() // drops the slot, even while a write to w hangs
		}
	}()
	// One synchronous encoder leaves the other CPUs to the broker. After a failure it is not
	// closed, so that the partial output cannot pass for a backup.
	out, err := zstd.NewWriter(io.MultiWriter(space, w), zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1))
	if err != nil {
		return err
	}
	if err := m.write(out); err != nil {
		return err
	}
	counted := io.MultiWriter(out, &progressWriter{total: m.Bytes, report: progress})
	if err := baseBackup(ctx, bin, conn.Config(), counted); err != nil {
		return err
	}
	archive := tar.NewWriter(counted)
	if err := appendix(archive); err != nil {
		return err
	}
	if err := cmp.Or(context.Cause(ctx), archive.Close()); err != nil {
		return err
	}
	return out.Close()
}

// write starts a tar archive without ending it.
func (m manifest) write(w io.Writer) error {
	text, err := json.Marshal(m)
	if err != nil {
		return err
	}
	archive := tar.NewWriter(w)
	if err := archive.WriteHeader(&tar.Header{Name: manifestName, Mode: 0o600, Size: int64(len(text)), ModTime: time.Now()}); err != nil {
		return err
	}
	_, err = archive.Write(text)
	return errors.Join(err, archive.Flush())
}

func baseBackup(ctx context.Context, bin binaries, server *pgx.ConnConfig, w io.Writer) error {
	cmd := bin.command(ctx, nil, "/", "pg_basebackup", "--host", server.Host, "--port", fmt.Sprint(server.Port), "--username", roleName,
		"--no-password", "--pgdata=-", "--format=tar", "--wal-method=fetch", "--checkpoint=fast", "--no-manifest")
	dieWithParent(cmd.SysProcAttr, syscall.SIGKILL)
	runtime.LockOSThread() // the parent is this thread
	defer runtime.UnlockOSThread()
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("%w; install the client programs of PostgreSQL %d", err, bin.major)
	}
	_, writeErr := io.Copy(w, stdout)
	_ = stdout.Close() // ends pg_basebackup if the copy failed
	switch err := cmd.Wait(); {
	case writeErr != nil:
		return writeErr
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case err != nil:
		return fmt.Errorf("pg_basebackup: %w: %s", err, lastLines(stderr.String(), 5))
	}
	return nil
}

// A backup starts two WAL files of 16 MiB, and its slot keeps the server from reusing any. The
// server crashes if it cannot create the next one.
const (
	backupStartBytes = 64 << 20 // free space needed to begin
	backupStopBytes  = 24 << 20 // and to continue
	backupSpaceEvery = 50 * time.Millisecond
)

// backupSpace watches the disk of a cluster's directory during a backup.
type backupSpace string

func (dir backupSpace) require(bytes int64) error {
	if d, err := diskguard.Measure(string(dir)); err == nil && d.Free < bytes {
		return fmt.Errorf("the disk of %s is too full for a backup (%d MiB free), which needs %d MiB plus what is written there meanwhile: "+
			"free space, or use pg_dump", dir, d.Free>>20, backupStartBytes>>20)
	}
	return nil
}

// Write fails when space runs out, because a backup to the same disk could outrun watch.
func (dir backupSpace) Write(b []byte) (int, error) { return len(b), dir.require(backupStopBytes) }

// watch returns an error when space runs out, or nil when ctx ends.
func (dir backupSpace) watch(ctx context.Context) error {
	for delay.Sleep(ctx, backupSpaceEvery) == nil {
		if err := dir.require(backupStopBytes); err != nil {
			return err
		}
	}
	return nil
}
