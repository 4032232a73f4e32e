//go:build release

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"queenmq/compat/testkit/poll"
)

func TestEveryInterfaceShowsWhatStopsDeletion(t *testing.T) {
	t.Parallel()
	root := memoryTempDir(t)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(os.Chmod(root, 0o755))
	storeFlag := "--object-store=file://" + root + "/objects"
	b := serve(t, root+"/data", storeFlag, "--merge-after=1s")
	command := func(line, want string) {
		t.Helper()
		if _, out, log := runQueen(append(strings.Fields(line), "--data-dir", root+"/data", storeFlag)...); !strings.Contains(out+log, want) {
			t.Errorf("queen %s lacks %q:\n%s%s", line, want, out, log)
		}
	}
	// awaitPage repeats a step until a page of the broker has a text.
	awaitPage := func(path, want string, step func()) {
		t.Helper()
		poll.NoError(t, want, func() error {
			step()
			if page := b.page(t, "GET", path, ""); !strings.Contains(page, want) {
				return fmt.Errorf("%s has:\n%s", path, page)
			}
			return nil
		})
	}
	records, _ := filepath.Glob(root + "/objects/queen-lineage-*")
	own, err := os.ReadFile(records[0])
	must(err)
	foreign := regexp.MustCompile(`"ID":".{8}`).ReplaceAll(own, []byte(`"ID":"00000001`))
	must(os.WriteFile(root+"/objects/01980000-abcd-7123-8123-456789abcdef", []byte("x"), 0o644))

	awaitPage("/console/", "another copy of this database", func() { must(os.WriteFile(records[0], foreign, 0o644)) })
	awaitPage("/metrics", "\nqueen_object_store_authority 0", func() {})
	command("doctor", "another copy of this database may use the store")
	command("storage status", "held objects: 0 (0 B), because another copy")
	command("storage prune --yes", "was not deleted")

	must(os.WriteFile(records[0], []byte("x"), 0o644))
	command("doctor", "is damaged")
	command("storage status", "is damaged")

	must(os.WriteFile(records[0], foreign, 0o644))
	command("storage adopt --yes", "warning: another copy")
	awaitPage("/metrics", "\nqueen_object_store_authority 1", func() {})
	command("storage prune --yes", "deleted objects: 1")
	b.end(t, syscall.SIGTERM)

	command("storage status", "held objects: 0 (0 B), until brokers have seen") // after a restart of PostgreSQL

	// Waiting does not help while another copy uses the store.
	records, _ = filepath.Glob(root + "/objects/queen-lineage-*")
	for _, record := range records {
		must(os.WriteFile(record, foreign, 0o644))
	}
	_, out, _ := runQueen("storage", "status", "--data-dir", root+"/data", storeFlag)
	if !strings.Contains(out, "owner: another copy") || strings.Contains(out, "takes a minute") {
		t.Errorf("queen storage status must name the other copy, and promise no end of the wait:\n%s", out)
	}
}
