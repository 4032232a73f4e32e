package store

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"queenmq/store/internal/eventtrigger"
)

// installFunctions creates the missing functions of a build that knows the given schema version, in one
// transaction. It never replaces a function, because a running broker may be calling it.
func installFunctions(ctx context.Context, conn *pgx.Conn, cfg Config, functions []sqlFile, known int) error {
	return pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		applied, err := appliedFiles(ctx, tx)
		if err != nil {
			return err
		}
		missing, err := missingFunctions(ctx, tx, fileNames(functions))
		if err != nil {
			return err
		}
		for _, f := range functions {
			if was, ok := applied[f.name]; ok && was != f.checksum() {
				return fmt.Errorf("%w: function %s was installed with different contents; %s", errChangedText, f.name, changedTextFix)
			}
			if !slices.Contains(missing, f.name) {
				continue
			}
			if _, err := tx.Exec(ctx, f.text); err != nil {
				return fmt.Errorf("create function %s: %w", f.name, err)
			}
		}
		if err := recordFiles(ctx, conn, functions); err != nil {
			return err
		}
		if _, err := tx.Exec(ctx, functionsKeepSQL.text, functionsKeepSQL.bind(namedArgs{
			{"names", fileNames(functions)}, {"version", known}, {"level", cfg.supportedLevel()},
		})...); err != nil {
			return fmt.Errorf("record the versions of the functions: %w", err)
		}
		return nil
	})
}

// dropObsoleteFunctions drops the functions of the builds that can no longer start on this schema. Each has its own
// transaction, so that their number is not limited by PostgreSQL's lock table. A function that cannot be dropped,
// perhaps because a user's view depends on it, does no harm and stays.
func dropObsoleteFunctions(ctx context.Context, conn *pgx.Conn, cfg Config) error {
	rows, _ := conn.Query(ctx, functionsObsoleteSQL.text) // CollectRows returns the error
	obsolete, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return fmt.Errorf("find obsolete functions: %w", err)
	}
	var failures []error
	for _, name := range obsolete {
		var drop pgx.Batch
		drop.Queue("DROP FUNCTION IF EXISTS " + quote(name))
		drop.Queue(fileDeleteSQL.text, fileDeleteSQL.bind(namedArgs{{"name", name}})...)
		if err := conn.SendBatch(ctx, &drop).Close(); err != nil {
			failures = append(failures, err)
		}
	}
	if failures != nil {
		cfg.Log.WarnContext(ctx, "could not drop functions of an older release; the next start tries again", "count", len(failures),
			"error", cmp.Or(eventtrigger.Explain(ctx, conn, failures[0]), failures[0]))
	}
	return nil
}

// checkFunctions returns ErrNotMigrated if the schema lacks functions of this build. The schema version does not
// show that, because a release may edit functions without a migration.
func checkFunctions(ctx context.Context, q querier, schema string) error {
	missing, err := missingFunctions(ctx, q, FunctionNames())
	if len(missing) > 0 {
		return fmt.Errorf("%w: schema %q lacks %s; run queen migrate", ErrNotMigrated, schema, listMissing(missing))
	}
	return err
}

// missingFunctions returns the names that the schema lacks, sorted.
func missingFunctions(ctx context.Context, q querier, names []string) ([]string, error) {
	rows, err := q.Query(ctx, functionsMissingSQL.text, functionsMissingSQL.bind(namedArgs{{"names", names}})...)
	if err == nil {
		names, err = pgx.CollectRows(rows, pgx.RowTo[string])
	}
	if err != nil {
		return nil, fmt.Errorf("find missing functions: %w", err)
	}
	return names, nil
}
