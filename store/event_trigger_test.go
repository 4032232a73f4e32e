//go:build release

package store_test

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"queenmq/store"
	"queenmq/store/storetest"
)

func TestAFailingEventTriggerIsNamedWithItsFix(t *testing.T) {
	t.Parallel()
	s := storetest.NewServer(t)
	admin := poolIn(t, s.URL, "public")
	exec(t, admin, `CREATE ROLE queen LOGIN; GRANT CREATE ON DATABASE postgres TO queen; CREATE TABLE ddl_log (tag text);
		CREATE FUNCTION log() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END';
		CREATE FUNCTION audit_log() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END';
		CREATE EVENT TRIGGER "a harmless one" ON ddl_command_end EXECUTE FUNCTION log();
		CREATE EVENT TRIGGER "the ""audit""" ON ddl_command_end EXECUTE FUNCTION audit_log()`)
	cfg := store.Config{URL: s.URL + " user=queen"}
	const dropFunction = `DROP FUNCTION queen.%s`
	for _, c := range []struct{ name, before, body, fix string }{
		{"an unqualified table in a migration", "", `IF tg_tag = 'CREATE INDEX' THEN INSERT INTO ddl_log VALUES (tg_tag); END IF;`, `ALTER FUNCTION .* pg_temp`},
		{"a table that Queen may not write", fmt.Sprintf(dropFunction, store.InstalledName("ack")), `INSERT INTO public.ddl_log VALUES (tg_tag);`, `ALTER FUNCTION .* pg_temp`},
		{"a refusal", fmt.Sprintf(dropFunction, store.InstalledName("ack")), `RAISE 'no DDL on Fridays';`, `ALTER EVENT TRIGGER .* DISABLE`},
	} {
		exec(t, admin, c.before+`; CREATE OR REPLACE FUNCTION audit_log() RETURNS event_trigger LANGUAGE plpgsql
			AS $$BEGIN IF session_user = 'queen' THEN `+c.body+` END IF; END$$`)
		err := store.Migrate(t.Context(), cfg)
		if !strings.Contains(fmt.Sprint(err), `event trigger "the \"audit\"" failed`) || errors.Is(err, store.ErrForbidden) || errors.Is(err, store.ErrUnavailable) {
			t.Fatalf("%s: %v", c.name, err)
		}
		exec(t, admin, regexp.MustCompile(c.fix).FindString(err.Error()))
		if err := store.Migrate(t.Context(), cfg); err != nil {
			t.Fatalf("%s, after the fix: %v", c.name, err)
		}
		exec(t, poolIn(t, cfg.URL, "public"), `SELECT queen.grant_push('pg_monitor', 'orders')`)
	}
}
