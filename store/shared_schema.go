package store

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// ErrNameConflict means that an object of another program has a name that a migration needs.
var ErrNameConflict = errors.New("name conflict")

// Installations lists the schemas of a database in which Queen is installed.
func Installations(ctx context.Context, cfg Config) ([]string, error) {
	conn, err := connectUnchecked(ctx, cfg.withDefaults())
	if err != nil {
		return nil, err
	}
	defer disconnect(ctx, conn)
	return installations(ctx, conn)
}

func installations(ctx context.Context, conn *pgx.Conn) ([]string, error) {
	rows, _ := conn.Query(ctx, installationsSQL.text) // CollectRows returns the error
	schemas, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return nil, fmt.Errorf("list installations: %w", err)
	}
	return schemas, nil
}

// createdName captures the kind and name in a CREATE statement, or else an implicit sequence
// that is used by name. PostgreSQL itself avoids conflicts of the other implicit names.
var createdName = regexp.MustCompile(`(?m)^CREATE (?:OR REPLACE |UNIQUE |UNLOGGED |MATERIALIZED )?(TABLE|VIEW|INDEX|SEQUENCE|TYPE|DOMAIN|FUNCTION) ` +
	`(?:CONCURRENTLY )?(?:IF NOT EXISTS )?(\w+)|\b(\w+)_id_seq\b`)

// neededNames returns the names that the migrations after the first applied ones add.
func neededNames(migrations []sqlFile, applied int) (relations, functions []string) {
	if applied >= len(migrations) {
		return nil, nil
	}
	own := map[string]bool{}
	for i, f := range migrations {
		// A migration without a transaction may have been interrupted halfway.
		begun := i < applied || i == applied && strings.Contains(f.text, noTransactionMarker)
		for _, m := range createdName.FindAllStringSubmatch(f.text, -1) {
			switch kind, name, sequenceOf := m[1], m[2], m[3]; {
			case sequenceOf != "":
				if !own[sequenceOf] {
					relations = append(relations, m[0])
				}
			case begun || own[name]:
				own[name] = true
			case kind == "FUNCTION":
				functions = append(functions, name)
			default:
				relations = append(relations, name)
			}
		}
	}
	return relations, functions
}

// checkNames returns ErrNameConflict if migrating would run into an object that Queen did
// not create. It runs before any change, because a migration would otherwise stop halfway,
// or take over an application's schema_version table.
func checkNames(ctx context.Context, conn *pgx.Conn, schema string, migrations fs.FS, functions []sqlFile) error {
	installed, err := installations(ctx, conn)
	if err != nil {
		return err
	}
	shipped, err := shippedFiles(migrations, functions)
	if err != nil {
		return err
	}
	var version int
	var recorded map[string]string
	var bookkeeping []string
	if !slices.Contains(installed, schema) {
		bookkeeping = []string{"schema_files", versionTable}
	} else {
		version, recorded, err = migrationProgress(ctx, conn)
		if err != nil {
			return err
		}
	}
	count := countMigrations(migrations)
	relations, routines := neededNames(shipped[:count], version)
	texts := map[string]string{}
	for _, f := range shipped[count:] {
		if _, ok := recorded[f.name]; !ok {
			routines, texts[f.name+"()"] = append(routines, f.name), f.text
		}
	}

	var taken []string
	var name, body string
	rows, _ := conn.Query(ctx, namesTakenSQL.text, namesTakenSQL.bind(namedArgs{
		{"schema", schema}, {"relations", append(relations, bookkeeping...)}, {"routines", routines},
	})...) // ForEachRow returns the error
	if _, err := pgx.ForEachRow(rows, []any{&name, &body}, func() error {
		if !strings.Contains(texts[name], "$$"+body+"$$") { // else Queen created it, and only its record is missing
			taken = append(taken, name)
		}
		return nil
	}); err != nil {
		return fmt.Errorf("check for name conflicts: %w", err)
	}
	if len(taken) > 0 {
		if err := checkFilesTable(ctx, conn, schema); err != nil {
			return err
		}
		return fmt.Errorf("%w: schema %q already uses names that Queen needs (%s); nothing was changed: "+
			"rename them, or install Queen in another schema with --database-schema", ErrNameConflict, schema, strings.Join(slices.Compact(taken), ", "))
	}
	return nil
}

// migrationProgress reads the bookkeeping of an installation of any version.
func migrationProgress(ctx context.Context, conn *pgx.Conn) (version int, recorded map[string]string, err error) {
	err = conn.QueryRow(ctx, "SELECT version FROM "+versionTable).Scan(&version)
	var pe *pgconn.PgError
	if missing := errors.As(err, &pe) && pe.Code == "42P01"; err != nil && !missing {
		return 0, nil, fmt.Errorf("read schema version: %w", err)
	}
	recorded, err = appliedFiles(ctx, conn)
	return version, recorded, err
}

var schemaName = regexp.MustCompile(`^[\pL\pN_][\pL\pN_$-]*$`)

// identifierBytesMax is the length at which PostgreSQL truncates names.
const identifierBytesMax = 63

// CheckSchemaName checks a schema name that a user has chosen. It is stricter than Migrate: it
// rejects lists and quoted names, which would create a new, empty installation under an
// unintended name. Callers put the name of the setting in front of the error.
func CheckSchemaName(name string) error {
	switch {
	case name == "":
		return errors.New("is empty: give it a value, or omit it")
	case !schemaName.MatchString(name) || len(name) > identifierBytesMax:
		return fmt.Errorf("%q must be one name of at most %d bytes: letters, digits, _ and -, without quotes", name, identifierBytesMax)
	case strings.HasPrefix(name, "pg_") || name == "information_schema":
		return fmt.Errorf("%q is reserved for PostgreSQL: choose another name", name)
	case strings.HasPrefix(name, "queen_bench_"):
		return fmt.Errorf("%q is reserved for queen bench, which drops such schemas: choose another name", name)
	}
	return nil
}
