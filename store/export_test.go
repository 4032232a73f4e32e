package store

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"queenmq/store/internal/connpool"
	"queenmq/store/internal/pgbinary"
)

// BuildRunOf is BuildRun with runs small enough for a test.
func BuildRunOf(db *DB, ctx context.Context, partition int64, ids, fanout, levelMax int) (bool, error) {
	return db.buildRun(ctx, partition, runShape{ids: ids, fanout: fanout, levelMax: levelMax})
}

// BuildRunBeyond is BuildRunOf, but merges only when there are more than few runs.
func BuildRunBeyond(db *DB, ctx context.Context, partition int64, ids, few int) (bool, error) {
	return db.buildRun(ctx, partition, runShape{ids: ids, few: few, fanout: 2, levelMax: 1})
}

// Lane runs a test's statements on the connections of one kind of work.
type Lane struct{ *connpool.Lane }

// Pools returns the ordinary lanes.
func (db *DB) Pools() (write, read, admin Lane) { return Lane{db.write}, Lane{db.read}, Lane{db.admin} }

// Reconnect drops all connections.
func (db *DB) Reconnect() { db.reset() }

// SchemaObjects returns the objects that checkObjects expects of the migrations.
func SchemaObjects() (labels []string) {
	migrations, _ := readFiles(migrationFiles, migrationPattern)
	for _, o := range schemaObjects(migrations) {
		labels = append(labels, o.label)
	}
	return labels
}

type rowFunc func(...any) error

func (f rowFunc) Scan(dst ...any) error { return f(dst...) }

// QueryRow runs a statement when its row is scanned.
func (l Lane) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	return rowFunc(func(dst ...any) error {
		conn, err := l.Acquire(ctx)
		if err != nil {
			return err
		}
		defer conn.Release()
		return conn.QueryRow(ctx, sql, args...).Scan(dst...)
	})
}

// Exec runs a statement.
func (l Lane) Exec(ctx context.Context, sql string) (pgconn.CommandTag, error) {
	conn, err := l.Acquire(ctx)
	if err != nil {
		return pgconn.CommandTag{}, err
	}
	defer conn.Release()
	return conn.Conn().Exec(ctx, sql)
}

// Long runs f with the given statement timeout.
func (db *DB) Long(ctx context.Context, timeout time.Duration, f func(context.Context, *pgx.Conn) error) error {
	return db.long(ctx, "test", timeout, f)
}

// Pin gives a test's own connection the settings of a pooled one.
func (c Config) Pin(cc *pgconn.Config) {
	maps.Copy(cc.RuntimeParams, c.settings())
	cc.RuntimeParams["queen.feature_level"] = strconv.Itoa(int(c.supportedLevel()))
}

// NewestFeatureLevel is the highest level this release supports.
const NewestFeatureLevel = newestFeatureLevel

// WithExtraLevels returns the configuration of a release that supports n more feature levels.
func (c Config) WithExtraLevels(n FeatureLevel) Config {
	c.extraLevels = n
	return c
}

// WithoutSearch returns a configuration that never polls other hosts for a promotion.
func (c Config) WithoutSearch() Config {
	c.noSearch = true
	return c
}

// AppendCall returns the statement of Append and its arguments.
func AppendCall(segs []Segment, wait bool) (sql string, args []any) {
	return appendSQL.text, appendArgs(segs, 1, wait, join(dataOf(segs)).b, writeDeadline{})
}

// FastAppendArgs returns the arguments of the statement append_fast, or with one those of the statement append_one.
func FastAppendArgs(segs []Segment, one bool) []any {
	c, data := newFastColumns(segs), join(dataOf(segs)).b
	if one {
		return c.argsOfOne(1, data, writeDeadline{})
	}
	return c.args(1, data, writeDeadline{})
}

// SegmentArgs returns the arguments that describe segments, followed by more.
var SegmentArgs = segmentArgs

// Args has the arguments of a statement.
type Args = namedArgs

// Query runs a statement.
func Query[Row any](ctx context.Context, db *DB, s *sqlStatement, args Args) ([]Row, error) {
	return query[Row](ctx, db, s, args)
}

// StatementNames lists the statements of query/.
func StatementNames() []string { return slices.Sorted(maps.Keys(sqlTexts)) }

// StatementText returns the text of a statement, without the wrapper of its kind.
func StatementText(name string) string { return findText(name).text }

// Bind orders the arguments of a statement.
func Bind(name string, args namedArgs) []any { return connStatement(name).bind(args) }

// The kinds of statements.
const (
	KindRead     = kindRead
	KindOptional = kindOptional
	KindWrite    = kindWrite
	KindPoll     = kindPoll
	KindLocal    = kindLocal
)

// Kind is the type of those constants.
type Kind = kind

// StatementOf declares a statement of a test.
func StatementOf(k kind, text string) *sqlStatement {
	return newStatement(numberParams("test", text), k, poolAdmin, "test a query")
}

// DeadlineOf returns the argument @deadline.
var DeadlineOf = deadlineOf

// RegisterTypes gives a test's own connection the types of a pooled one.
func RegisterTypes(m *pgtype.Map) {
	pgbinary.RegisterArrays(m)
}

// Migration internals, for tests with files of their own.
var (
	MigrationFiles  = migrationFiles
	FunctionFiles   = shippedFunctions()
	FunctionSources = functionSources
	FunctionsOf     = definitions
	InstalledName   = functionSet.Name
	MigrateOn       = migrateOn
)

// QueryWriter runs a statement on a connection of the kind Append uses and scans its one row.
func (db *DB) QueryWriter(ctx context.Context, sql string, args []any, dst ...any) error {
	return Lane{db.write}.QueryRow(ctx, functionSet.Resolve(sql), args...).Scan(dst...)
}

// SortRun returns the sorted entries of a run, and the end index of each block.
func SortRun(in []int64, perBlock int) (entries []int64, ends []int32) {
	return runEntries(in).sorted(perBlock)
}

// IdleGroupsWithin is DB.IdleGroups with a lower limit on partitions.
var IdleGroupsWithin = readIdleGroups

// ClaimWith is Claim with a choice of whether to try claim_plain.
func (db *DB) ClaimWith(ctx context.Context, r ClaimRequest, many bool) ([]Claim, []Refused, error) {
	return db.claim(ctx, r, many)
}

// TxnEndArgs returns the arguments of the statements txn_end and txn_ends.
var TxnEndArgs = txnEndArgs

// EncodeShareAcks returns the acks of a call as share_apply reads them.
var EncodeShareAcks = encodeShareAcks

// PreviousSchemaVersion is the number of migrations of the previous release.
const PreviousSchemaVersion = previousSchemaVersion

// AnyBrokerID lets Register choose the id.
const AnyBrokerID int32 = -1

// RaiseFeatureLevel raises the feature level as the first write in a new format does. It reports whether the cluster has the level now.
func (db *DB) RaiseFeatureLevel(ctx context.Context, level FeatureLevel) (bool, error) {
	if level > db.cfg.supportedLevel() {
		return false, nil
	}
	raise := StatementOf(kindWrite, functionSet.Resolve("SELECT WHERE feature_level_use(@level, 60000)"))
	_, err := query[struct{}](ctx, db, raise, namedArgs{{"level", level}})
	if err != nil && !errors.Is(err, ErrOlderBroker) {
		return false, err
	}
	current, err := db.refreshVersions(ctx)
	return current >= level, err
}

// ErrChangedText is the error for a migration that was edited.
var ErrChangedText = errChangedText
