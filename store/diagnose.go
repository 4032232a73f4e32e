package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// Diagnosis holds the facts needed to find problems in a database.
type Diagnosis struct {
	Health
	Settings map[string]string // those of the statement diagnosis_settings, as a broker's session sees them
	Tables   []TableStats      // most dead rows first
	Freezing Freezing

	Installations []string      // the schemas of the database in which Queen is installed
	Publications  []Publication // those that cover tables of Queen, or will
	DumpErr       error         // why an application's pg_dump fails on those tables, or why that is unknown
	// StandbysWithoutFeedback names the standbys on which Queen's dead rows can cancel the queries of an application.
	StandbysWithoutFeedback []string

	Pooled        bool            // the connection goes through a pooler in session mode
	TightestLimit ConnectionLimit // the limit with the fewest connections left; zero if unknown

	BrokerConnections int         // the most that one broker opens
	ServerErr         error       // why brokers refuse the server, apart from durability
	SchemaErr         error       // why this binary cannot use the schema
	Brokers           []BrokerRow // live brokers; nil if SchemaErr is set

	ObjectStore    ObjectStoreState // zero if SchemaErr is set
	ObjectDeletion ObjectDeletion   // zero without a store

	Outbox    OutboxBacklog // zero if SchemaErr or OutboxErr is set
	OutboxErr error         // why the outbox could not be counted

	// KeyDisagreements is nil if SchemaErr or KeyDisagreementsErr is set.
	KeyDisagreements    []KeyDisagreement
	KeyDisagreementsErr error

	// PartitionScopeTopics still have the dedup scope that was the default in older releases.
	PartitionScopeTopics []string
	PartitionScopeErr    error

	Timers    TimerTotals // zero if SchemaErr or TimersErr is set
	TimersErr error       // why the timers could not be counted

	IdleGroups    IdleGroups // zero if SchemaErr or IdleGroupsErr is set
	IdleGroupsErr error      // why the search for idle groups failed

	Jobs    []GroupJobs // the groups with held or expired jobs; nil if SchemaErr or JobsErr is set
	JobsErr error       // why they could not be counted

	WorkerWarnings    []WorkerWarning // nil if SchemaErr or WorkerWarningsErr is set
	WorkerWarningsErr error

	WaitingSinks    []WaitingSink // nil if SchemaErr or WaitingSinksErr is set
	WaitingSinksErr error

	FailingTasks    []FailingTask // nil if SchemaErr or FailingTasksErr is set
	FailingTasksErr error

	AnonymousBypassesLogin bool // ANONYMOUS is a superuser although other users exist
}

// FailingTask is a background task that keeps failing at a live broker, or has stalled.
type FailingTask struct {
	Broker    int32
	Name      string
	For       time.Duration // since its last success
	LastError string        // empty if it has stalled without an error
}

// GroupJobs counts the jobs of a group that need an operator's attention.
type GroupJobs struct {
	Queue, Group string // an empty Group is the default group
	Held         int64
	Expired      int64 // deleted by retention in the last hour, before they were finished
}

// TableStats holds PostgreSQL's estimates for one table.
type TableStats struct {
	Name               string // qualified and quoted
	LiveRows, DeadRows int64
	AutovacuumOff      bool
}

// Diagnose inspects a database without writing to it. Unlike Open, it accepts a server
// that is unsafe or read-only, and a schema of any version.
func Diagnose(ctx context.Context, cfg Config) (*Diagnosis, error) {
	cfg = cfg.withDefaults()
	conn, err := connectUnchecked(ctx, cfg)
	if err != nil {
		return nil, err
	}
	defer disconnect(ctx, conn)
	d := &Diagnosis{}
	if err := d.readServer(ctx, conn, cfg.Schema); err != nil {
		return nil, err
	}
	d.BrokerConnections, d.Pooled = cfg.connLimit(), sessionOf(conn).pooled
	d.TightestLimit, _ = tightestLimit(ctx, conn) // the role may not be allowed to count connections
	cfg.UnsafeDatabase = true                     // the caller judges Settings
	d.ServerErr = checkServer(ctx, conn, cfg)
	if d.ServerErr == nil {
		d.ServerErr = checkRequiredFunctions(ctx, conn)
	}
	db := &DB{cfg: cfg} // without a pool: only its version check is used
	d.SchemaErr = db.checkVersions(ctx, conn)
	if errors.Is(d.SchemaErr, errEmptySchema) && slices.Contains(d.Installations, cfg.Schema) {
		_, refusal := checkEmptySchema(ctx, conn, cfg.Schema, migrationFiles)
		d.SchemaErr = cmp.Or(refusal, d.SchemaErr)
		return d, nil
	}
	if rights, err := findSchema(ctx, conn, cfg.Schema); err == nil && rights.exists && !rights.usage {
		d.SchemaErr = rights.mayUse(cfg.Schema) // the schema would seem to be missing
		return d, nil
	}
	if d.SchemaErr == nil {
		d.SchemaErr = checkFunctions(ctx, conn, cfg.Schema)
	}
	if d.SchemaErr == nil {
		rows, _ := conn.Query(ctx, brokerListSQL.text, brokerListSQL.bind(namedArgs{{"dead_ms", BrokerDeadAfter.Milliseconds()}})...) // CollectRows returns the error
		d.Brokers, d.SchemaErr = pgx.CollectRows(rows, scanBroker)
	} else if err := checkNames(ctx, conn, cfg.Schema, migrationFiles, shippedFunctions()); errors.Is(err, ErrNameConflict) {
		d.SchemaErr = err
	}
	if err := checkObjects(ctx, conn, cfg.Schema); errors.Is(err, ErrSchemaDamaged) || d.SchemaErr == nil && err != nil {
		d.SchemaErr, d.Brokers = err, nil
	}
	if d.SchemaErr == nil {
		d.SchemaErr = conn.QueryRow(ctx, objectStoreReadSQL.text, objectStoreReadSQL.bind(namedArgs{{"dead_ms", BrokerDeadAfter.Milliseconds()}})...).Scan(&d.ObjectStore)
	}
	if d.ObjectStore.Recorded {
		d.SchemaErr = conn.QueryRow(ctx, objectsHeldSQL.text).Scan(&d.ObjectDeletion)
	}
	if d.SchemaErr == nil {
		d.SchemaErr = conn.QueryRow(ctx, anonymousBypassSQL.text).Scan(&d.AnonymousBypassesLogin)
	}
	if d.SchemaErr == nil {
		d.SchemaErr = conn.QueryRow(ctx, storageUseSQL.text).Scan(&d.Storage)
	}
	if d.SchemaErr == nil {
		rows, _ := conn.Query(ctx, keyDisagreementsAllSQL.text) // CollectRows returns the error
		d.KeyDisagreements, d.KeyDisagreementsErr = pgx.CollectRows(rows, pgx.RowToStructByPos[KeyDisagreement])
		topics, _ := conn.Query(ctx, partitionScopeTopicsSQL.text) // CollectRows returns the error
		d.PartitionScopeTopics, d.PartitionScopeErr = pgx.CollectRows(topics, pgx.RowTo[string])
		d.OutboxErr = conn.QueryRow(ctx, outboxBacklogSQL.text).Scan(&d.Outbox)
		d.TimersErr = conn.QueryRow(ctx, timerTotalsSQL.text, timerTotalsSQL.bind(namedArgs{{"count_max", timerTotalsCounted}})...).Scan(&d.Timers)
		jobs, _ := conn.Query(ctx, jobsDiagnosisSQL.text) // CollectRows returns the error
		d.Jobs, d.JobsErr = pgx.CollectRows(jobs, pgx.RowToStructByPos[GroupJobs])
		workers, _ := conn.Query(ctx, workerWarningsAllSQL.text) // CollectRows returns the error
		d.WorkerWarnings, d.WorkerWarningsErr = pgx.CollectRows(workers, pgx.RowToStructByPos[WorkerWarning])
		sinks, _ := conn.Query(ctx, sinksWaitingSQL.text, sinksWaitingSQL.bind(namedArgs{{"topic", ""}})...) // CollectRows returns the error
		d.WaitingSinks, d.WaitingSinksErr = pgx.CollectRows(sinks, pgx.RowToStructByPos[WaitingSink])
		tasks, _ := conn.Query(ctx, failingTasksSQL.text, failingTasksSQL.bind(namedArgs{{"dead_ms", BrokerDeadAfter.Milliseconds()}})...) // CollectRows returns the error
		d.FailingTasks, d.FailingTasksErr = pgx.CollectRows(tasks, pgx.RowTo[FailingTask])
		d.IdleGroups, d.IdleGroupsErr = readIdleGroups(ctx, conn, idlePartitionsMax)
	}
	return d, nil
}

// readServer reads the facts that need no migrated schema.
func (d *Diagnosis) readServer(ctx context.Context, conn *pgx.Conn, schema string) (err error) {
	d.Health, err = readHealth(func(sql *sqlStatement, args namedArgs) (fields []byte, err error) {
		err = conn.QueryRow(ctx, sql.text, sql.bind(args)...).Scan(&fields)
		return fields, err
	})
	if err != nil {
		return fmt.Errorf("read server health: %w", err)
	}
	if err := conn.QueryRow(ctx, diagnosisSettingsSQL.text).Scan(&d.Settings); err != nil {
		return fmt.Errorf("read settings: %w", err)
	}
	var stats struct{ Tables []TableStats }
	if err := conn.QueryRow(ctx, diagnosisSQL.text, diagnosisSQL.bind(namedArgs{{"schema", schema}})...).Scan(&stats); isDenied(err) {
		d.Denied = append(d.Denied, SourceTables)
	} else if err != nil {
		return fmt.Errorf("read table statistics: %w", err)
	}
	d.Tables = stats.Tables
	d.Freezing, err = readFreezing(ctx, conn)
	if err != nil {
		return err
	}
	if err := conn.QueryRow(ctx, publicationsSQL.text, publicationsSQL.bind(namedArgs{{"schema", schema}, {"tables", TableNames()}})...).Scan(&d.Publications); isDenied(err) {
		d.Denied = append(d.Denied, SourcePublications)
	} else if err != nil {
		return fmt.Errorf("list publications: %w", err)
	}
	d.Installations, err = installations(ctx, conn)
	if err == nil {
		if err := conn.QueryRow(ctx, noFeedbackSQL.text, noFeedbackSQL.bind(namedArgs{{"installations", d.Installations}, {"tables", TableNames()}})...).Scan(&d.StandbysWithoutFeedback); err != nil && !isDenied(err) {
			return fmt.Errorf("find standbys without feedback: %w", err)
		}
		d.DumpErr = checkDumpReaders(ctx, conn, schema, d.Installations)
	}
	return err
}

// ClearBrokers frees the broker IDs and coordinator slots in a restored copy that no
// broker uses yet, removes its group members, and makes the object store read-only for it.
// It accepts a schema of any version, and does not migrate it.
func ClearBrokers(ctx context.Context, cfg Config) error {
	conn, err := connectUnchecked(ctx, cfg.withDefaults())
	if err != nil {
		return err
	}
	defer disconnect(ctx, conn)
	if _, err := conn.Exec(ctx, brokersClearSQL.text); err != nil {
		return fmt.Errorf("remove broker registrations: %w", err)
	}
	return nil
}

// connectUnchecked opens one connection, to a writable host of the URL if there is one.
func connectUnchecked(ctx context.Context, cfg Config) (*pgx.Conn, error) {
	cc, err := cfg.connConfig()
	if err != nil {
		return nil, err
	}
	conn, err := cfg.connect(ctx, cc, true)
	if errors.Is(err, pgconn.ErrReadOnlyConnection) {
		cc.ValidateConnect = nil
		conn, err = cfg.connect(ctx, cc, true)
	}
	if err != nil {
		return nil, openError(err)
	}
	return conn, nil
}
