//go:build release

package store_test

import (
	"errors"
	"strings"
	"testing"

	"queenmq/store"
	"queenmq/store/storetest"
)

func TestMigrationStopsEarlyWithoutARequiredFunction(t *testing.T) {
	t.Parallel()
	s := storetest.NewServer(t)
	admin := poolIn(t, s.URL, "app")
	exec(t, admin, `CREATE ROLE app LOGIN; CREATE SCHEMA AUTHORIZATION app`)
	cfg := store.Config{URL: s.URL + " user=app", Schema: "app", UnsafeDatabase: true}
	const fix = "GRANT EXECUTE ON FUNCTION pg_current_xact_id, pg_current_snapshot TO PUBLIC"
	for _, function := range []string{"pg_current_xact_id", "pg_current_snapshot"} {
		exec(t, admin, `REVOKE EXECUTE ON FUNCTION `+function+` FROM PUBLIC`)
		err := store.Migrate(t.Context(), cfg)
		if !errors.Is(err, store.ErrForbidden) || errors.Is(err, store.ErrUnavailable) || !strings.Contains(err.Error(), fix) {
			t.Errorf("Migrate without %s: %v", function, err)
		}
		if n := query[int](t, admin, `SELECT count(*) FROM pg_tables WHERE schemaname = 'app'`); n > 0 {
			t.Errorf("Migrate without %s created %d tables", function, n)
		}
		d, err := store.Diagnose(t.Context(), cfg)
		if err != nil || !errors.Is(d.ServerErr, store.ErrForbidden) {
			t.Errorf("Diagnose without %s: %+v, %v", function, d, err)
		}
		exec(t, admin, fix)
	}
	if err := store.Migrate(t.Context(), cfg); err != nil {
		t.Errorf("Migrate after the advised grant: %v", err)
	}
}

func TestSuperuserIsDeniedNothing(t *testing.T) {
	t.Parallel()
	d, err := store.Diagnose(t.Context(), storetest.NewSchema(t))
	if err != nil || len(d.Denied) != 0 || d.SizeBytes == 0 || d.Connections == 0 {
		t.Errorf("%+v, %v", d, err)
	}
}
