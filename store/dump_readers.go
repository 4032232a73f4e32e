package store

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
)

// dumpReaders is the result of the statement dump_readers.
type dumpReaders struct {
	schema  string
	failing []string // the roles whose pg_dump fails on Queen's tables, or will
	working []string // those of them that own a table, and can dump all that exists now
	owner   string   // of Queen's tables
	shared  bool     // the schema has other tables too
}

func findDumpReaders(ctx context.Context, conn *pgx.Conn, schema string, installations []string) (r dumpReaders, _ error) {
	relations := slices.Clone(TableNames())
	for _, o := range currentObjects() {
		if strings.HasPrefix(o.label, "sequence ") {
			relations = append(relations, o.name)
		}
	}
	r.schema = schema
	if err := conn.QueryRow(ctx, dumpReadersSQL.text, dumpReadersSQL.bind(namedArgs{{"schema", schema}, {"relations", relations}, {"installations", installations}})...).Scan(&r.failing, &r.working, &r.owner, &r.shared); err != nil {
		return r, fmt.Errorf("find the roles that may run pg_dump: %w", err)
	}
	return r, nil
}

// remedies returns the two ways to mend the dumps of roles. excluded follows the advice to exclude the schema.
func (r *dumpReaders) remedies(roles []string, excluded string) string {
	schema, grantees := quote(r.schema), strings.Join(column(roles, func(role *string) string { return quote(*role) }), ", ")
	grant := fmt.Sprintf("CREATE SCHEMA IF NOT EXISTS %s AUTHORIZATION %s; GRANT USAGE ON SCHEMA %[1]s TO %[3]s;", schema, quote(r.owner), grantees)
	for _, kind := range []string{"TABLES", "SEQUENCES"} {
		grant += fmt.Sprintf(" GRANT SELECT ON ALL %s IN SCHEMA %s TO %s; ALTER DEFAULT PRIVILEGES FOR ROLE %s IN SCHEMA %[2]s GRANT SELECT ON %[1]s TO %[3]s;",
			kind, schema, grantees, quote(r.owner))
	}
	other := "add --exclude-schema='" + strings.ReplaceAll(schema, "'", `'\''`) + "' to pg_dump, and back Queen up with its own role" + excluded
	if r.shared { // excluding the schema would leave the application's tables out of its backup
		other = "give Queen a schema of its own"
	}
	return other + "; or, as an administrator of the database, let those roles read all messages and password hashes: " + grant
}

// checkDumpReaders returns ErrForbidden if Queen's tables make the pg_dump of an application's role fail.
func checkDumpReaders(ctx context.Context, conn *pgx.Conn, schema string, installations []string) error {
	r, err := findDumpReaders(ctx, conn, schema, installations)
	if err != nil || len(r.failing) == 0 {
		return err
	}
	return &adviceError{
		ErrForbidden, fmt.Sprintf("pg_dump fails for the roles %q, which may not read Queen's tables and sequences in schema %q", r.failing, schema),
		r.remedies(r.failing, ""),
	}
}

// checkDumpsSurvive refuses a first installation that would break a pg_dump that works now. pg_dump skips no table that
// its role may not read, and a grant would expose the messages, so only the user can choose. A server that denies the catalogs passes.
func checkDumpsSurvive(ctx context.Context, conn *pgx.Conn, schema string, installations []string) error {
	r, err := findDumpReaders(ctx, conn, schema, installations)
	if isDenied(err) {
		return nil
	}
	if err != nil || len(r.working) == 0 {
		return err
	}
	return fmt.Errorf("installing Queen in schema %q would make pg_dump fail for the roles %q, which could not read its tables; nothing was changed: "+
		"if they run no pg_dump, pass --dumps-exclude-queen; otherwise %s", schema, r.working, r.remedies(r.working, ", and then pass that flag"))
}
