//go:build long

package storetest

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"queenmq/store"
)

var (
	randomValue = regexp.MustCompile(`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|\\x[0-9a-f]{64}`)
	restrictKey = regexp.MustCompile(`(?m)^\\(un)?restrict .*$`)
)

// A copy of the template must not differ from a migrated schema, except for its random values.
func TestIsolatedSchemaEqualsAMigratedOne(t *testing.T) {
	t.Parallel()
	bin, err := findBin()
	if err != nil {
		t.Fatal(err)
	}
	dump := func(cfg store.Config, section string) string {
		out, err := exec.Command(filepath.Join(bin, "pg_dump"), "-d", cfg.URL, "-n", cfg.Schema, section).CombinedOutput()
		if err != nil {
			t.Fatalf("pg_dump: %v: %s", err, out)
		}
		return restrictKey.ReplaceAllString(strings.ReplaceAll(string(out), cfg.Schema, "s"), "")
	}
	a, b := IsolatedConfig(t), IsolatedConfig(t)
	got, want := strings.Split(dump(a, "--schema-only"), "\n"), strings.Split(dump(Config(t), "--schema-only"), "\n")
	if !slices.Equal(got, want) {
		got = slices.DeleteFunc(got, func(line string) bool { return slices.Contains(want, line) })
		t.Errorf("the definitions differ; only the copy has %q", got)
	}

	values := func(cfg store.Config) []string {
		var id string // pg_dump leaves out the rows of a materialized view
		if err := Pool(t, OpenConfig(t, cfg)).QueryRow(t.Context(), "SELECT id::text FROM object_store_copy").Scan(&id); err != nil {
			t.Fatal(err)
		}
		return randomValue.FindAllString(dump(cfg, "--data-only")+id, -1)
	}
	ours, theirs := values(a), values(b)
	if len(ours) < 4 {
		t.Errorf("found only the random values %q", ours)
	}
	for _, v := range ours {
		if slices.Contains(theirs, v) {
			t.Errorf("two copies share the random value %s: renew it in renew.sql", v)
		}
	}
}
