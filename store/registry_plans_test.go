package store_test

import (
	"errors"
	"regexp"
	"testing"

	"github.com/google/uuid"

	"queenmq/store/storetest"
)

// On small tables, an index costs the same whichever of its columns a condition names, and a connection keeps its plans.
func TestRegistryEntersIndexesByTheirFirstColumn(t *testing.T) {
	t.Parallel()
	for _, prepare := range []string{"SELECT", "VACUUM ANALYZE registry_subjects, registry_schemas, registry_versions, registry_references"} {
		db := storetest.Isolated(t)
		pool := storetest.Pool(t, db)
		exec(t, pool, prepare)
		w, hash := newWatch(t, db), uuid.New()
		var revision *uuid.UUID
		change := func(name string, args ...any) error {
			revisions := []*uuid.UUID{revision, nil}
			revision = new(uuid.New())
			return w.query(name, append([]any{revision, "s", revisions, "{}"}, args...)...)
		}
		err := errors.Join(
			change("registry_add", 1, hash, hash, "{}", "[]", 0, nil, false, false),
			change("registry_add", 2, hash, uuid.New(), "{}", `[{"subject":"s","version":1,"fingerprint":"`+hash.String()+`"}]`, 7, uuid.New(), false, true),
			w.query("registry_subject", "s"), w.query("registry_subjects_from", 10, "s"), w.query("registry_versions_of_subject", "s"),
			w.query("registry_versions_of_schema", 1), w.query("registry_version", 1, 9, "s", false), w.query("registry_version_by_key", 9, hash, false),
			w.query("registry_summaries", []string{"s"}, []int32{1}),
			w.query("registry_schema", 1), w.query("registry_ids_of_guid", hash), w.query("registry_referrers", "s", 1),
			change("registry_delete", 1, 2, false), change("registry_delete", 1, 2, true))
		if left := query[int](t, pool, `SELECT count(*) FROM registry_schemas WHERE document IS NULL`); err != nil || left != 2 {
			t.Fatalf("%d schemas were added and deleted: %v", left, err)
		}
		scans := regexp.MustCompile(`Scan (?:Backward )?(?:using (\w+) )?on registry_(?:su|sc|v|r).*\n(?:\s*Index Cond: \(+(\w+))?`).FindAllStringSubmatch(w.plans.String(), -1)
		for _, scan := range scans {
			if scan[1] == "" || scan[2] != query[string](t, pool, `SELECT pg_get_indexdef($1::text::regclass, 1, true)`, scan[1]) {
				t.Errorf("after %.6s: %s", prepare, scan[0])
			}
		}
		if len(scans) < 30 {
			t.Errorf("only %d scans were seen", len(scans))
		}
	}
}
