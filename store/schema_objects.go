package store

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/jackc/pgx/v5"
)

// schemaObject is something that a migration creates.
type schemaObject struct {
	label string // such as "table queues" or "column queues.name"
	name  string // of the function or relation; for a part of a table, of that table
}

// These patterns rely on the layout of the migrations. A test compares their result with the catalog.
var (
	sqlComment     = regexp.MustCompile(`--.*`)
	tableStatement = regexp.MustCompile(`(?ms)(?:^|')(?:CREATE|CREATE UNLOGGED|ALTER) TABLE (\w+)(.*?);`)
	columnName     = regexp.MustCompile(`(?m)(?:^    |ADD COLUMN )([a-z]\w*) `)
	// The disk guard creates its triggers from a list of names and events.
	triggerName = regexp.MustCompile(`(?ms)(?:^CREATE (?:OR REPLACE |CONSTRAINT )?TRIGGER |\(')(\w+)(?: |', ')(?:BEFORE|AFTER) .*?\bON (\w+)`)
	droppedName = regexp.MustCompile(`(?m)^DROP (FUNCTION|TYPE|TRIGGER \w+ ON|INDEX)(?: CONCURRENTLY IF EXISTS)?( \w+);`)
)

// schemaObjects returns the objects that the migrations create and do not drop. A table precedes its parts.
func schemaObjects(migrations []sqlFile) (objects []schemaObject) {
	seen := map[string]bool{}
	add := func(label, name string) {
		if !seen[label] {
			seen[label], objects = true, append(objects, schemaObject{label, name})
		}
	}
	for _, f := range migrations {
		text := sqlComment.ReplaceAllString(f.text, "")
		for _, m := range createdName.FindAllStringSubmatch(text, -1) {
			if kind, name := m[1], m[2]; kind != "" {
				add(strings.ToLower(kind)+" "+name, name)
			}
		}
		for _, m := range tableStatement.FindAllStringSubmatch(text, -1) {
			table, definition := m[1], m[2]
			for _, column := range columnName.FindAllStringSubmatch(definition, -1) {
				add("column "+table+"."+column[1], table)
			}
			if strings.Contains(definition, "PRIMARY KEY") {
				add("primary key of "+table, table)
			}
		}
		for _, m := range triggerName.FindAllStringSubmatch(text, -1) {
			add("trigger "+m[1]+" on "+m[2], m[2])
		}
		for _, m := range droppedName.FindAllStringSubmatch(text, -1) {
			label := strings.ToLower(m[1] + m[2])
			seen[label], objects = false, slices.DeleteFunc(objects, func(o schemaObject) bool { return o.label == label })
		}
	}
	return objects
}

// currentObjects returns the objects of all migrations. Finding them is slow, and each start needs them twice.
var currentObjects = sync.OnceValue(func() []schemaObject {
	migrations, err := readFiles(migrationFiles, migrationPattern)
	if err != nil {
		panic("BUG: " + err.Error())
	}
	return slices.Clip(schemaObjects(migrations))
})

// checkObjects returns ErrSchemaDamaged if the schema lacks an object of a file that was applied
// to it. The error also matches ErrNotMigrated if Migrate can create all that is missing.
func checkObjects(ctx context.Context, conn *pgx.Conn, schema string) error {
	shipped, applied, err := filesAndApplied(ctx, conn, migrationFiles, shippedFunctions())
	if err != nil {
		return err
	}
	stored, _ := readVersions(ctx, conn) // zero if the tables are damaged
	recorded := len(applied) > 0
	var migrations []sqlFile
	var functions []schemaObject
	for i, f := range shipped {
		if _, ok := applied[f.name]; ok && isFunction(f.name) {
			functions = append(functions, schemaObject{"function " + f.name, f.name})
		} else if ok || recorded && i < stored.schema && !isFunction(f.name) { // a migration commits before its record
			migrations = append(migrations, f)
		}
		delete(applied, f.name)
	}
	for name := range applied {
		if !isFunction(name) {
			return nil // the migration of a newer release may have dropped objects
		}
	}
	if len(migrations) == 0 {
		return checkFilesTable(ctx, conn, schema)
	}
	objects := currentObjects()
	if len(migrations) < countMigrations(migrationFiles) {
		objects = schemaObjects(migrations)
	}
	objects = append(objects, schemaObject{"table " + versionTable, versionTable}, schemaObject{"column " + versionTable + ".version", versionTable})
	if missing, err := missingObjects(ctx, conn, objects); err != nil {
		return err
	} else if missing != "" {
		return fmt.Errorf("%w: schema %q lacks %s", ErrSchemaDamaged, schema, missing)
	}
	missing, err := missingObjects(ctx, conn, functions)
	if missing != "" {
		return fmt.Errorf("%w: %w: schema %q lacks %s", ErrSchemaDamaged, ErrNotMigrated, schema, missing)
	}
	return err
}

// checkFilesTable returns ErrSchemaDamaged if the schema has the log, but not the record of the
// applied files. Without this check, Queen's tables would pass for those of another program.
func checkFilesTable(ctx context.Context, conn *pgx.Conn, schema string) error {
	const files = "table schema_files"
	missing, err := missingObjects(ctx, conn, []schemaObject{
		{files, "schema_files"}, {"table log_segments", "log_segments"}, {"table log_partitions", "log_partitions"}, {"table " + versionTable, versionTable},
	})
	if missing == files {
		return fmt.Errorf("%w: schema %q lacks %s; restore that table with its rows from a backup", ErrSchemaDamaged, schema, files)
	}
	return err
}

// missingShown limits the objects that an error names.
const missingShown = 20

// missingObjects lists the objects that the current schema lacks, without the parts of missing tables.
func missingObjects(ctx context.Context, conn *pgx.Conn, objects []schemaObject) (string, error) {
	found, err := findObjects(ctx, conn, objects)
	if err != nil {
		return "", err
	}
	var missing []string
	for _, o := range objects {
		if !slices.Contains(found, o.label) && !slices.Contains(missing, "table "+o.name) {
			missing = append(missing, o.label)
		}
	}
	return listMissing(missing), nil
}

// findObjects returns the labels of the current schema's objects that share a name with one of the given objects.
func findObjects(ctx context.Context, conn *pgx.Conn, objects []schemaObject) ([]string, error) {
	names := column(objects, func(o *schemaObject) string { return o.name })
	rows, _ := conn.Query(ctx, objectsListSQL.text, objectsListSQL.bind(namedArgs{{"names", slices.Compact(names)}})...) // CollectRows returns the error
	found, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return nil, fmt.Errorf("list the objects of the schema: %w", err)
	}
	return found, nil
}

// listMissing joins the first names of missing objects, for an error.
func listMissing(missing []string) string {
	if more := len(missing) - missingShown; more > 0 {
		missing = append(missing[:missingShown], fmt.Sprintf("and %d more", more))
	}
	return strings.Join(missing, ", ")
}
