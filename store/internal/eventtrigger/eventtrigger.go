// Package eventtrigger explains a DDL statement of Queen that failed in an application's event trigger.
//
// Such a trigger runs with Queen's role and search_path. That path cannot include the application's schemas: Queen's
// functions store it, and some run with their owner's rights.
package eventtrigger

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// triggersSQL lists the event triggers. Of several with one function, those that can fire come first.
const triggersSQL = `
SELECT e.evtname::text, quote_ident(n.nspname), quote_ident(p.proname)
  FROM pg_catalog.pg_event_trigger e JOIN pg_catalog.pg_proc p ON p.oid = e.evtfoid JOIN pg_catalog.pg_namespace n ON n.oid = p.pronamespace
 ORDER BY e.evtenabled = 'D', 1`

// Explain returns an error that names the trigger and the fix if err was raised in an event trigger, and otherwise nil.
// The failed transaction on conn must have ended.
func Explain(ctx context.Context, conn *pgx.Conn, err error) error {
	pe, ok := errors.AsType[*pgconn.PgError](err)
	if !ok || pe.Where == "" {
		return nil
	}
	rows, _ := conn.Query(ctx, triggersSQL)
	triggers, _ := pgx.CollectRows(rows, pgx.RowToStructByPos[struct{ Name, Schema, Function string }]) // err is still true without them
	for _, t := range triggers {
		// The context is localized, and names the function with or without its schema.
		function := t.Schema + "." + t.Function + "()"
		if !strings.Contains(pe.Where, " "+function) && !strings.Contains(pe.Where, " "+t.Function+"()") {
			continue
		}
		fix := "make it accept Queen's statements"
		switch pe.Code {
		case "42P01", "42883", "42704", "3F000", "42501": // an unknown table, function, type or schema, or a missing privilege
			fix = fmt.Sprintf("it runs with Queen's role and search_path, so have its owner run ALTER FUNCTION %s SECURITY DEFINER SET search_path = %s, pg_temp "+
				"(with the schemas of its tables)", function, t.Schema)
		}
		return fmt.Errorf("the event trigger %q failed: %s, or run ALTER EVENT TRIGGER %s DISABLE meanwhile; then try again: %w",
			t.Name, fix, pgx.Identifier{t.Name}.Sanitize(), err)
	}
	return nil
}
