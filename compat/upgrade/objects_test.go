//go:build release

package upgrade

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"queenmq/compat/broker"
	"queenmq/compat/testkit/poll"
)

// An idle broker of release 0.2.0 writes nothing to the object store. Only the copied database
// can show that the source is still running.
func TestUpgradeOfACopySparesTheSourcesObjects(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	objects := func() int {
		files, err := filepath.Glob(filepath.Join(store, "*-*-*-*-*"))
		check(t, err)
		return len(files)
	}
	args := []string{"--object-store=file://" + store, "--direct-min-bytes=1", "--object-delete-delay=10s", "--merge-after=1s"}
	source, copied := broker.Config{DataDir: broker.TempDataDir(t), Args: args}, broker.Config{DataDir: broker.TempDataDir(t), Args: args}
	old := start(t, releases[1].binary, source)
	old.push(t, "q", "a")
	copyDatabase(t, source.DataDir, copied.DataDir)

	rehearsal := start(t, currentBinary, copied)
	rehearsal.call(t, "DELETE /api/v1/resources/queues/q", "")
	poll.Until(t, "the copy's decision", func() bool { return objects() == 0 || strings.Contains(rehearsal.Log(), "unused objects are kept") })
	equal(t, "objects after the rehearsal", objects(), "1")

	check(t, old.Stop(timeout))
	upgraded := start(t, currentBinary, source)
	equal(t, "the source's records", upgraded.consume(t, "q", "%s"), `["a"]`)
	upgraded.call(t, "DELETE /api/v1/resources/queues/q", "")
	poll.Until(t, "the upgraded source to delete", func() bool { return objects() == 0 })
}

// copyDatabase makes a physical copy of a running embedded server.
func copyDatabase(t *testing.T, from, to string) {
	t.Helper()
	pg, err := broker.Postgres(from)
	check(t, err, os.Mkdir(to, 0o755))
	commandLine, err := os.ReadFile(filepath.Join(pg.Dir, "postmaster.opts"))
	server, _, _ := strings.Cut(string(commandLine), ` "`)
	_, copyErr := run(t.Context(), to, filepath.Join(filepath.Dir(server), "pg_basebackup"), "--pgdata=pg", "--checkpoint=fast", "--no-sync", "--dbname", pg.URL())
	check(t, err, copyErr)
	if os.Geteuid() == 0 {
		check(t, exec.Command("chown", "-R", "--reference", pg.Dir, filepath.Join(to, "pg")).Run())
	}
}
