package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"queenmq/cmd/queen/internal/database"
	"queenmq/cmd/queen/internal/terminal"
	"queenmq/store"
	"queenmq/store/localpg"
)

func checkDatabase(_ context.Context, f *facts, r *report) {
	switch {
	case errors.Is(f.dbErr, store.ErrUnsupportedServer):
		r.fail(f.dbErr.Error(), "change the pooler or the URL as described, or connect directly to PostgreSQL")
	case f.dbErr != nil:
		r.fail(f.dbErr.Error(), "use the broker's --database-url or --data-dir, and check PostgreSQL's log; "+
			"if no connection is left, raise the limit of the server or pooler, or lower the brokers' --database-max-connections")
	case errors.Is(f.db.ServerErr, store.ErrForbidden):
		r.fail(f.db.ServerErr.Error(), "grant the functions as described")
	case f.db.ServerErr != nil:
		r.fail(f.db.ServerErr.Error(), "use a UTF8 database on PostgreSQL 14 or newer")
	case f.db.Settings["transaction_read_only"] == "on":
		r.fail("the server is read-only", "point --database-url at the primary, promote this standby, or turn default_transaction_read_only off")
	case f.db.Restricted:
		r.warn("this role cannot see the state of standbys or other roles' transactions", "GRANT pg_read_all_stats to the broker's role")
	case len(f.db.Denied) > 0:
		r.otherwiseOK("PostgreSQL %s, which denies %s", f.db.Version, strings.Join(f.db.Denied, ", "))
	default:
		r.otherwiseOK("PostgreSQL %s, %s", f.db.Version, terminal.ByteSize(f.db.SizeBytes))
	}
}

func checkSchema(_ context.Context, f *facts, r *report) {
	schema := f.flags.DatabaseSchema.Name()
	advice, advised := errors.AsType[adviser](f.db.SchemaErr)
	switch err := f.db.SchemaErr; {
	case advised && errors.Is(err, store.ErrNotMigrated):
		r.warn(advice.Advice())
	case advised:
		r.fail(advice.Advice())
	case errors.Is(err, store.ErrSchemaDamaged) && errors.Is(err, store.ErrNotMigrated):
		r.fail(err.Error(), "run queen migrate, or restart a broker, to install the functions again")
	case errors.Is(err, store.ErrSchemaDamaged):
		r.fail(err.Error(), "restore a backup, or copy the definitions from pg_dump --schema-only of a new installation; "+
			"give applications their own role and schema, such as the application URL that the broker logs for embedded PostgreSQL")
	case errors.Is(err, store.ErrNameConflict):
		r.fail(err.Error(), "give Queen a schema of its own")
	case errors.Is(err, store.ErrNotMigrated) && len(f.db.Installations) > 0 && !slices.Contains(f.db.Installations, schema):
		r.warn(fmt.Sprintf("Queen is installed in %q, but not in schema %q", f.db.Installations, schema),
			"use the broker's --database-schema, or run queen migrate for a new installation")
	case errors.Is(err, store.ErrNotMigrated):
		r.warn("the schema is missing, or older than this binary", "run queen migrate, or start a broker of this version")
	case errors.Is(err, store.ErrNewerSchema):
		r.fail(err.Error(), "install the version that the other brokers run")
	case err != nil:
		r.fail(err.Error(), "give the role access to the tables of the schema "+schema)
	}
	r.otherwiseOK("up to date%s", otherReleases(f))
}

// otherReleases lists the brokers that run another version than this command, as during an upgrade.
func otherReleases(f *facts) (list string) {
	for _, b := range f.db.Brokers {
		if b.Release() != f.version {
			list += fmt.Sprintf("; broker %d runs %s", b.ID, b.Release())
		}
	}
	return list
}

func checkDurability(_ context.Context, f *facts, r *report) {
	problem := r.fail
	if f.flags.UnsafeDatabase {
		problem = r.warn
	}
	for _, name := range []string{"fsync", "full_page_writes"} {
		if f.db.Settings[name] != "on" {
			problem(name+" is off, so a crash can lose acknowledged messages", enableSetting(name))
		}
	}
	if f.db.Settings["data_checksums"] != "on" {
		r.warn("data checksums are off, so damaged pages can go unnoticed", "stop PostgreSQL and run pg_checksums --enable")
	}
	r.otherwiseOK("fsync, full_page_writes and data checksums are on")
}

func enableSetting(name string) string {
	return "ALTER SYSTEM SET " + name + " = on; SELECT pg_reload_conf();"
}

const (
	diskFreeFail        = 1 << 30
	diskFreeWarn        = 5 << 30 // embedded PostgreSQL allows 4 GB of WAL
	diskFreePercentWarn = 10
)

func checkDisk(ctx context.Context, f *facts, r *report) {
	if f.flags.DatabaseURL != "" {
		r.skip("PostgreSQL does not report free space; monitor it on the database host")
		return
	}
	var disk database.Disk
	dir, err := database.DataDir(f.flags.DataDir)
	if err == nil {
		disk, err = database.DiskOf(dir)
	}
	if err != nil {
		r.skip(err.Error())
		return
	}
	if full, err := localpg.DiskFull(ctx, dir); err == nil && full {
		r.fail("the disk is full, so writes are refused", "free space, delete topics or shorten retention; writes then resume by themselves")
	}
	judgeDisk(disk, r)
}

func judgeDisk(disk database.Disk, r *report) {
	const fix = "enlarge the disk, or limit growth: shorten retention, purge dead letters and delete unused queues"
	detail := fmt.Sprintf("%s of %s free", terminal.ByteSize(disk.FreeBytes), terminal.ByteSize(disk.SizeBytes))
	switch {
	case disk.FreeBytes < diskFreeFail:
		r.fail(detail, fix)
	case disk.FreeBytes < max(diskFreeWarn, disk.SizeBytes/100*diskFreePercentWarn):
		r.warn(detail, fix)
	}
	r.otherwiseOK("%s", detail)
}

// raiseLimit says how to raise a connection limit, by its scope.
var raiseLimit = map[string]string{
	"server":   "raise max_connections and restart PostgreSQL",
	"role":     "raise the limit with ALTER ROLE ... CONNECTION LIMIT",
	"database": "raise the limit with ALTER DATABASE ... CONNECTION LIMIT",
}

func checkConnections(_ context.Context, f *facts, r *report) {
	skipped := r.skipIfDenied(f, store.SourceSessions)
	if skipped {
		return
	}
	limit := cmp.Or(f.db.TightestLimit, store.ConnectionLimit{Scope: "server", Max: f.db.ConnectionsMax, Used: f.db.Connections})
	each, brokers := f.db.BrokerConnections, max(1, len(f.db.Brokers))
	left := max(limit.Max-(limit.Used-1), 0) // one is this command's
	detail := fmt.Sprintf("%d of %d left for the %s; a broker uses up to %d", left, limit.Max, limit.Scope, each)
	if brokers > 1 {
		detail += fmt.Sprintf(", and %d are running", brokers)
	}
	if f.db.Pooled {
		detail += fmt.Sprintf("; the pooler's pool_size is not visible and should be at least %d", brokers*each+store.SpareConns)
	}
	fix := raiseLimit[limit.Scope]
	switch {
	case limit.Max < brokers*store.MinConns:
		r.fail(detail, fmt.Sprintf("%s: each broker needs %d", fix, store.MinConns))
	case left == 0:
		r.fail(detail, fix+", or close other clients")
	case limit.Max < brokers*each:
		fits := max(store.MinConns, (limit.Max-store.SpareConns)/brokers)
		r.warn(detail, fmt.Sprintf("set --database-max-connections=%d, or %s", fits, fix))
	case left < store.SpareConns, len(f.db.Brokers) == 0 && left < each:
		r.warn(detail, fix+", or close other clients")
	}
	r.otherwiseOK("%s", detail)
}

// checkDumps cannot see the options of the application's pg_dump, so its warning stays until the user skips the check.
func checkDumps(_ context.Context, f *facts, r *report) {
	advice, fails := errors.AsType[adviser](f.db.DumpErr)
	switch {
	case fails && f.flags.DatabaseURL == "": // queen_app is kept from Queen's tables on purpose
		r.otherwiseOK("queen backup includes the application's tables; a pg_dump with the application's URL needs --exclude-schema=%s", f.flags.DatabaseSchema.Name())
	case fails:
		problem, fix := advice.Advice()
		r.warn(problem+"; if their dumps exclude it, pass --skip=dumps", fix)
	case f.db.DumpErr != nil:
		r.skip(f.db.DumpErr.Error())
	}
	r.otherwiseOK("the owners of the database and of its other tables may read Queen's, as pg_dump needs")
}
