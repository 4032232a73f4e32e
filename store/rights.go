package store

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// checkRequiredFunctions must pass before a migration. The schema makes every write call these
// functions, also the writes of a broker of the previous release.
func checkRequiredFunctions(ctx context.Context, conn *pgx.Conn) error {
	_, err := conn.Exec(ctx, requiredFunctionsSQL.text)
	if isDenied(err) {
		return fmt.Errorf("%w: have a superuser run GRANT EXECUTE ON FUNCTION pg_current_xact_id, pg_current_snapshot TO PUBLIC in this database: %w", ErrForbidden, err)
	}
	return err
}

// schemaRights holds the current role's privileges on the schema.
type schemaRights struct {
	exists                bool
	owner, role, database string
	usage, create         bool
}

func findSchema(ctx context.Context, q querier, schema string) (r schemaRights, err error) {
	rows, err := q.Query(ctx, schemaFindSQL.text, schemaFindSQL.bind(namedArgs{{"schema", schema}})...)
	if err != nil {
		return r, fmt.Errorf("find schema: %w", err)
	}
	r, err = pgx.CollectExactlyOneRow(rows, func(row pgx.CollectableRow) (r schemaRights, err error) {
		err = row.Scan(&r.exists, &r.owner, &r.role, &r.database, &r.usage, &r.create)
		return r, err
	})
	if err != nil {
		return r, fmt.Errorf("find schema: %w", err)
	}
	return r, nil
}

// mayUse rejects a role without USAGE on the schema. PostgreSQL silently drops such a schema from
// the search path, so the migration would create temporary tables that vanish with the connection.
func (r schemaRights) mayUse(schema string) error {
	if r.usage {
		return nil
	}
	return fmt.Errorf("%w: role %q may not use schema %q: connect as role %q, or have it run GRANT %s TO %s",
		ErrForbidden, r.role, schema, r.owner, quote(r.owner), quote(r.role))
}

// explain turns PostgreSQL's "permission denied" into an error that says how to fix it.
func (r schemaRights) explain(schema string, err error) error {
	var pe *pgconn.PgError
	if !errors.As(err, &pe) || pe.Code != "42501" {
		return err
	}
	if !r.exists {
		return fmt.Errorf("%w: role %q may not create a schema in database %q: name an existing schema with --database-schema, "+
			"or have the database's owner run GRANT CREATE ON DATABASE %s TO %s, or CREATE SCHEMA %s AUTHORIZATION %s: %w",
			ErrForbidden, r.role, r.database, quote(r.database), quote(r.role), quote(schema), quote(r.role), err)
	}
	return fmt.Errorf("%w: role %q needs SELECT, INSERT, UPDATE and DELETE on all tables of schema %q and USAGE on its sequences, and to migrate it must own them: "+
		"connect as role %q, or have it run GRANT %s TO %s: %w",
		ErrForbidden, r.role, schema, r.owner, quote(r.owner), quote(r.role), err)
}

func quote(name string) string { return pgx.Identifier{name}.Sanitize() }
