//go:build release

package main

import (
	"archive/tar"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"

	"queenmq/store/localpg"
	"queenmq/store/storetest"
)

// memoryTempDir prefers a directory in memory, because each restore syncs a thousand files.
func memoryTempDir(t *testing.T) string {
	t.Helper()
	var shm syscall.Statfs_t
	if syscall.Statfs("/dev/shm", &shm) == nil && shm.Bavail*uint64(shm.Bsize) > 4<<30 {
		if dir, err := os.MkdirTemp("/dev/shm", "queen-test-"); err == nil {
			t.Cleanup(func() { _ = os.RemoveAll(dir) })
			return dir
		}
	}
	return openTempDir(t)
}

// checkBackupHoldsObjects closes an object while a backup copies objects. Its deletion must wait.
func checkBackupHoldsObjects(t *testing.T, dataDir string) {
	t.Helper()
	ctx := t.Context()
	url, err := localpg.URLOf(dataDir)
	if err != nil {
		t.Fatal(err)
	}
	conn, err := pgx.Connect(ctx, url)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(ctx) // rolls back
	held := false
	err = localpg.Backup(ctx, localpg.Config{DataDir: dataDir}, io.Discard, func(_, _ int64) {}, func(*tar.Writer) error {
		tx, err := conn.Begin(ctx)
		if err != nil {
			return err
		}
		return tx.QueryRow(ctx, storetest.SQL(`UPDATE queen.objects SET delete_at = now() RETURNING closed_lsn > (queen.slowest_standby()).lsn`)).Scan(&held)
	})
	if err != nil || !held {
		t.Fatalf("an object that is closed during a backup is not held: %v", err)
	}
}

func TestBackupIncludesAFileStore(t *testing.T) {
	t.Parallel()
	root := memoryTempDir(t)
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	owner := os.Geteuid()
	if owner == 0 {
		owner = 1 // daemon, which Queen never chooses by name
		must(os.Chown(root, owner, owner))
	}
	// In a command line, @ stands for the test's directory.
	f := func(wantCode int, want, line string) {
		t.Helper()
		if code, out, log := runQueen(strings.Fields(strings.ReplaceAll(line, "@", root+"/"))...); code != wantCode || !strings.Contains(out+log, want) {
			t.Fatalf("queen %s: code %d, stdout %q, stderr %s; want code %d and %q", line, code, out, log, wantCode, want)
		}
	}
	b := serve(t, root+"/source", "--object-store=file://"+root+"/objects", "--direct-min-bytes=1")
	var objects []string
	for i := 0; len(objects) == 0 && i < 1000; i++ { // the store may not be writable at once
		f(0, "queued", "push orders 1 --url=http://"+readyPattern.FindStringSubmatch(b.ready)[2])
		objects, _ = filepath.Glob(root + "/objects/0*")
	}
	f(0, "objects included: 1", "backup @whole --data-dir @source")
	checkBackupHoldsObjects(t, root+"/source")
	f(0, "does not include the records", "backup @bare --data-dir @source --objects=none")
	marker, err := os.ReadFile(root + "/objects/queen-store")
	must(err, os.Remove(objects[0])) // as garbage collection would, some time after the backup
	f(1, "missing: object "+filepath.Base(objects[0]), "backup @partial --data-dir @source")

	f(0, `with records of the topics ["orders"]`, "restore @bare --data-dir @a")
	f(1, "another cluster may be using", "restore @whole --data-dir @b")
	f(1, "neither empty nor", "restore @whole --data-dir @b --object-store file://@source")
	whole, err := os.ReadFile(root + "/whole")
	must(err, os.WriteFile(root+"/damaged", append(whole[:len(whole)-4], "oops"...), 0o600))
	f(1, "damaged or incomplete", "restore @damaged --data-dir @b --object-store file://@new/objects")
	must(os.Remove(root + "/damaged"))
	f(0, "start the broker with this --object-store", "restore @whole --data-dir @b --object-store file://@new/objects")
	f(0, "intact objects: 1", "storage verify --data-dir @b --object-store file://@new/objects")
	f(0, "owner: this database", "storage status --data-dir @b --object-store file://@new/objects")

	// A store that was restored or copied earlier has an older state of each file that was open.
	must(os.WriteFile(root+"/new/objects/"+filepath.Base(objects[0]), make([]byte, 4096), 0o600))
	f(1, "differs from the backup", "restore @whole --data-dir @c --object-store file://@new/objects")

	f(0, "objects: 1; the store is read-only", "restore @whole --data-dir @c --object-store file://@objects")
	if now, err := os.ReadFile(root + "/objects/queen-store"); err != nil || string(now) != string(marker) {
		t.Errorf("the source's marker became %q: %v", now, err)
	}

	// Scripts that copy the store themselves need no access to the recorded directory.
	must(os.Rename(root+"/objects", root+"/moved"), os.WriteFile(root+"/objects", nil, 0o600))
	f(0, "warning: the backup does not include", "backup @unreachable --data-dir @source")
	f(1, "--objects=none", "backup @all --data-dir @source --objects=all")
	f(0, "objects were not restored", "restore @whole --data-dir @d")
	must(os.Remove(root+"/objects"), os.Rename(root+"/moved", root+"/objects"))
	b.end(t, syscall.SIGTERM)
	f(0, "adopted", "storage adopt --yes --data-dir @c --object-store file://@objects")

	must(filepath.Walk(root, func(path string, info fs.FileInfo, err error) error {
		if err == nil && int(info.Sys().(*syscall.Stat_t).Uid) != owner {
			t.Fatalf("%s does not belong to the owner of its directory", path)
		}
		return err
	}))
}

// A volume often belongs to root, and lets the service user write through its group.
func TestRootKeepsTheOwnerOfAGroupWritableStore(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		t.Skip("only root can change owners")
	}
	const owner = 1
	root := memoryTempDir(t)
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	run := func(line string) {
		t.Helper()
		if code, out, log := runQueen(strings.Fields(strings.ReplaceAll(line, "@", root+"/"))...); code != 0 {
			t.Fatalf("queen %s: code %d, stdout %q, stderr %s", line, code, out, log)
		}
	}
	wantOwner := func(step string) {
		t.Helper()
		files, err := filepath.Glob(root + "/volume/*")
		must(err)
		if len(files) != 3 {
			t.Fatalf("after %s, the store has %q, want an object, the marker and the lineage record", step, files)
		}
		for _, file := range files {
			var info syscall.Stat_t
			must(syscall.Stat(file, &info))
			if info.Uid != owner {
				t.Errorf("after %s, %s belongs to user %d", step, file, info.Uid)
			}
		}
	}
	must(os.Chown(root, owner, owner), os.Mkdir(root+"/volume", 0o700), os.Chown(root+"/volume", 0, owner), os.Chmod(root+"/volume", 0o770))
	b := serve(t, root+"/source", "--object-store=file://"+root+"/objects", "--direct-min-bytes=1")
	var objects []string
	for i := 0; len(objects) == 0 && i < 1000; i++ { // the store may not be writable at once
		run("push orders 1 --url=http://" + readyPattern.FindStringSubmatch(b.ready)[2])
		objects, _ = filepath.Glob(root + "/objects/0*")
	}
	b.end(t, syscall.SIGTERM)
	run("backup @whole --data-dir @source")
	run("restore @whole --data-dir @copy --object-store file://@volume")
	wantOwner("restore")
	run("storage adopt --yes --data-dir @copy --object-store file://@volume")
	wantOwner("adopt")
}
