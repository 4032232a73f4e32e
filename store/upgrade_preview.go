package store

import (
	"cmp"
	"context"
	"io/fs"
	"log/slog"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5"
)

// PreviousRelease is the release whose schema an [UpgradePreview] can read.
const PreviousRelease = previousRelease

// UpgradePreview lists what the upgrade of a schema will touch. It is specific to the previous release, as are
// query/upgrade_preview.sql and the files named upgrade_preview.go in other packages.
type UpgradePreview struct {
	// TooOld means that the schema is older than that of the previous release. The other fields are then zero.
	TooOld bool

	Refusals []error              // why Migrate would fail now
	Touched  map[string][]Touched // by finding
	Unread   map[string]error     // the findings whose statement has failed

	TableBytes    int64 // the size of Queen's tables
	TableBytesErr error
}

// Touched is a queue, user, role, subject or function that a change touches. Its statement describes Items and Others.
// In a list of groups, an empty name is the default group.
type Touched struct {
	Finding       string // set only by a statement with several findings
	Name          string
	Items, Others []string
}

// previews has the statement of each finding. The slowest ones come last, because a diagnosis has a deadline.
var previews = []struct {
	finding string
	sql     *Statement
}{
	{"anonymous", previewAnonymousSQL},
	{"default group ACLs", previewDefaultGroupACLsSQL},
	{"public functions", previewPublicFunctionsSQL},
	{"table grants", previewTableGrantsSQL},
	{"dedup source", previewDedupSourceSQL},
	{"dedup scope", partitionScopeTopicsSQL},
	{"key hash", previewKeyHashSQL},
	{"zero retention", previewZeroRetentionSQL},
	{"future starts", previewFutureStartsSQL},
	{"subjects", previewSubjectsSQL},
	{"Protobuf", previewProtobufSQL},
	{"timer keys", previewTimerKeysSQL},
	{"rejected messages", previewRejectedSQL},
	{"timer ids", previewTimerIDsSQL},
	{"cron steps", previewCronStepsSQL},
	{"kept windows", previewKeptWindowsSQL},
	{"dead letters", previewDeadLettersSQL},
	{"Kafka commits", previewKafkaCommitsSQL},
	{"recorded workers", previewWorkersSQL},
}

// migrationPlaceholder matches the subquery that previewStatement replaces. It has the types of the migration's query.
var migrationPlaceholder = regexp.MustCompile(`SELECT [^()]* /\* the migration's query \*/`)

// previewStatement declares a statement that contains the query with which a migration selects its rows, so that the two cannot
// disagree. The query starts with first, and ends before end.
func previewStatement(name, migration, first, end string) *Statement {
	file, _ := fs.ReadFile(migrationFiles, "schema/"+migration+".sql")
	_, rest, _ := strings.Cut(string(file), first)
	query, _, found := strings.Cut(rest, end)
	if !found {
		panic("BUG: migration " + migration + " lacks the query of statement " + name)
	}
	query = first + strings.Replace(query, " INTO v_chosen", "", 1) // only PL/pgSQL has variables
	s := connStatement(name)
	s.text = migrationPlaceholder.ReplaceAllLiteralString(s.text, query)
	return s
}

// previewUpgrade sets d.Upgrade if the schema is that of an earlier release. It does not once the migration has begun.
func (d *Diagnosis) previewUpgrade(ctx context.Context, conn *pgx.Conn, cfg Config) {
	var version int
	err := conn.QueryRow(ctx, versionStatedSQL.text).Scan(&version)
	if err != nil || version == 0 || version > previousSchemaVersion {
		return
	}
	p := &UpgradePreview{TooOld: version < previousSchemaVersion}
	d.Upgrade = p
	if p.TooOld {
		return
	}
	cfg.Log = slog.New(slog.DiscardHandler) // the publications that only cause a warning are in d.Publications
	for _, err := range []error{checkNoOlderBroker(ctx, conn), checkPublications(ctx, conn, cfg, migrationFiles, version)} {
		if err != nil {
			p.Refusals = append(p.Refusals, err)
		}
	}
	p.TableBytesErr = readBriefly(ctx, conn, func(tx pgx.Tx) error {
		if err := tx.QueryRow(ctx, storageUseSQL.text).Scan(&d.Storage); err != nil {
			return err
		}
		return tx.QueryRow(ctx, previewTableBytesSQL.text, previewTableBytesSQL.bind(Args{{"tables", TableNames()}})...).Scan(&p.TableBytes)
	})
	p.Touched, p.Unread = map[string][]Touched{}, map[string]error{}
	for _, preview := range previews {
		err := readBriefly(ctx, conn, func(tx pgx.Tx) error {
			rows, _ := tx.Query(ctx, preview.sql.text) // CollectRows returns the error
			all, err := pgx.CollectRows(rows, pgx.RowToStructByNameLax[Touched])
			for _, t := range all {
				finding := cmp.Or(t.Finding, preview.finding)
				p.Touched[finding] = append(p.Touched[finding], t)
			}
			return err
		})
		if err != nil {
			p.Unread[preview.finding] = err
		}
	}
}

// readBriefly runs read in a read-only transaction whose statements have timeouts.
func readBriefly(ctx context.Context, conn *pgx.Conn, read func(pgx.Tx) error) error {
	return pgx.BeginTxFunc(ctx, conn, pgx.TxOptions{AccessMode: pgx.ReadOnly}, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, previewSettingsSQL.text); err != nil {
			return err
		}
		return read(tx)
	})
}
