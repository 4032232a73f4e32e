package store_test

import (
	"errors"
	"regexp"
	"testing"

	"github.com/google/uuid"

	"queenmq/store"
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
		change := func(name string, args store.Args) error {
			revisions := []*uuid.UUID{revision, nil}
			revision = new(uuid.New())
			return w.query(name, append(args, store.Args{{"call", revision}, {"subject", "s"}, {"revisions", revisions}, {"settings", "{}"}}...))
		}
		err := errors.Join(
			change("registry_add", store.Args{
				{"version", 1},
				{"lookup_key", hash},
				{"fingerprint", hash},
				{"document", "{}"},
				{"references", "[]"},
				{"id", 0},
				{"guid", nil},
				{"deleted", false},
				{"reuse", false},
			}),
			change("registry_add", store.Args{
				{"version", 2},
				{"lookup_key", hash},
				{"fingerprint", uuid.New()},
				{"document", "{}"},
				{"references", `[{"subject":"s","version":1,"fingerprint":"` + hash.String() + `"}]`},
				{"id", 7},
				{"guid", uuid.New()},
				{"deleted", false},
				{"reuse", true},
			}),
			w.query("registry_subject", store.Args{{"subject", "s"}}),
			w.query("registry_subjects_from", store.Args{{"limit", 10}, {"from", "s"}}),
			w.query("registry_versions_of_subjects", store.Args{{"subjects", []string{"s"}}}),
			w.query("registry_small_versions", store.Args{{"subjects", []string{"s"}}, {"versions", []int32{1}}, {"bytes", 100}}),
			w.query("registry_versions_of_schema", store.Args{{"id", 1}}),
			w.query("registry_version", store.Args{{"first", 1}, {"last", 9}, {"subject", "s"}, {"deleted", false}}),
			w.query("registry_version_by_key", store.Args{
				{"last", 9}, {"key", hash}, {"deleted", false},
			}),
			w.query("registry_summaries", store.Args{{"subjects", []string{"s"}}, {"ids", []int32{1}}}),
			w.query("registry_schema", store.Args{{"id", 1}}),
			w.query("registry_ids_of_guid", store.Args{{"guid", hash}}),
			w.query("registry_referrers", store.Args{{"subject", "s"}, {"version", 1}}),
			w.query("registry_users", store.Args{{"subjects", []string{"s"}}}),
			change("registry_delete", store.Args{{"first", 1}, {"last", 2}, {"permanent", false}}),
			change("registry_delete", store.Args{{"first", 1}, {"last", 2}, {"permanent", true}}))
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
