package store

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
)

var dumpReadersSQL = statement("dump_readers")

// checkDumpReaders returns ErrForbidden if Queen's tables make the pg_dump of an application's role fail.
func checkDumpReaders(ctx context.Context, conn *pgx.Conn, schema string, installations []string) error {
	relations := slices.Clone(tableNames())
	for _, o := range currentObjects() {
		if strings.HasPrefix(o.label, "sequence ") {
			relations = append(relations, o.name)
		}
	}
	var roles []string
	var owner string
	var shared bool
	if err := conn.QueryRow(ctx, dumpReadersSQL, schema, relations, installations).Scan(&roles, &owner, &shared); err != nil {
		return fmt.Errorf("find the roles that may run pg_dump: %w", err)
	}
	if len(roles) == 0 {
		return nil
	}
	grantees := strings.Join(column(roles, func(role *string) string { return quote(*role) }), ", ")
	grant := fmt.Sprintf("GRANT USAGE ON SCHEMA %s TO %s;", quote(schema), grantees)
	for _, kind := range []string{"TABLES", "SEQUENCES"} {
		grant += fmt.Sprintf(" GRANT SELECT ON ALL %s IN SCHEMA %s TO %s; ALTER DEFAULT PRIVILEGES FOR ROLE %s IN SCHEMA %[2]s GRANT SELECT ON %[1]s TO %[3]s;",
			kind, quote(schema), grantees, quote(owner))
	}
	other := "add --exclude-schema='" + strings.ReplaceAll(quote(schema), "'", `'\''`) + "' to pg_dump, and back Queen up with its own role"
	if shared { // excluding the schema would leave the application's tables out of its backup
		other = "give Queen a schema of its own"
	}
	return &adviceError{
		ErrForbidden, fmt.Sprintf("pg_dump fails for the roles %q, which may not read Queen's tables and sequences in schema %q", roles, schema),
		other + "; or let those roles read all messages and password hashes: " + grant,
	}
}
