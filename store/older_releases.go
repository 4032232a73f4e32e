package store

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"queenmq/store/delay"
)

// The previous release is the only one whose brokers may run beside this build. Every migration run excludes the
// older ones. So later migrations and all code may rely on its schema and its feature level.
const (
	previousRelease       = "0.8.0"
	previousSchemaVersion = 108
	previousFeatureLevel  = featureOrderedReplays
)

// excludableSchemaVersion is the schema version from which older releases are excluded. The migrations after it drop
// what those releases need, and the tables of earlier versions cannot record an exclusion.
const excludableSchemaVersion = 69

// olderBrokerPoll is the pause between two reads of the older brokers' heartbeats.
const olderBrokerPoll = 100 * time.Millisecond

// checkNoOlderBroker fails if a broker that is older than the previous release is running. Only a new heartbeat
// shows that: a recent one may come from a killed broker, or with a copy of the database, and an old one from
// a broker that is about to reconnect.
func checkNoOlderBroker(ctx context.Context, conn *pgx.Conn) error {
	read := func() ([]BrokerRow, error) {
		rows, _ := conn.Query(ctx, olderBrokersSQL.text, olderBrokersSQL.bind(namedArgs{{"version", previousSchemaVersion}})...) // CollectRows returns the error
		return pgx.CollectRows(rows, func(row pgx.CollectableRow) (b BrokerRow, err error) {
			err = row.Scan(b.fields()...)
			return b, err
		})
	}
	first, err := read()
	if pe, ok := errors.AsType[*pgconn.PgError](err); ok && pe.Code == "42P01" {
		return nil // the schema is empty
	}
	var running []string
	for end, rows := time.Now().Add(BrokerDeadAfter), first; err == nil && len(running) < len(rows) && time.Now().Before(end); {
		if err := delay.Sleep(ctx, olderBrokerPoll); err != nil {
			return err
		}
		rows, err = read()
		running = nil
		for _, b := range rows {
			if !slices.ContainsFunc(first, func(was BrokerRow) bool { return was.ID == b.ID && was.HeartbeatAt.Equal(b.HeartbeatAt) }) {
				running = append(running, fmt.Sprintf("broker %d at %s:%d runs version %q", b.ID, b.Host, b.Port, b.Release()))
			}
		}
	}
	if err != nil {
		return fmt.Errorf("find older brokers: %w", err)
	}
	if running != nil {
		return fmt.Errorf("%s, but only %s can run beside this release: stop all older brokers and try again, or first upgrade them to %[2]s one at a time",
			strings.Join(running, ", "), previousRelease)
	}
	return nil
}

// excludeOlderReleases keeps the releases before the previous one from starting, and their frozen brokers from
// writing when they resume. It does nothing if they are excluded already, or if the schema version is too low.
func excludeOlderReleases(ctx context.Context, conn *pgx.Conn, version, known int) error {
	if version < excludableSchemaVersion || known < previousSchemaVersion {
		return nil
	}
	err := pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
		changed, err := tx.Exec(ctx, olderReleasesExcludeSQL.text, olderReleasesExcludeSQL.bind(namedArgs{
			{"version", previousSchemaVersion}, {"level", previousFeatureLevel},
		})...)
		if err == nil && changed.RowsAffected() > 0 {
			_, err = tx.Exec(ctx, olderFunctionsRefuseSQL.text)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("exclude the releases before %s: %w", previousRelease, err)
	}
	return nil
}

// unnumbered lists the releases whose binaries report a commit or "devel" instead of a number.
var unnumbered = []struct {
	number, commit string
	levelEntry     string // in brokers.functions; 0.1.0 has none
}{
	{"0.1.0", "1bac6cae0a837a063621619f6c26297965656209", ""},
	{"0.2.0", "c8842a8f867d36c8632b36db80956e84198dd1f9", "feature_level=3"},
}

// levelEntry returns the entry of brokers.functions for the highest feature level that a broker supports.
func levelEntry(level FeatureLevel) string { return fmt.Sprint("feature_level=", int(level)) }

// shortCommitMin is the length of the shortest commit that git describe prints.
const shortCommitMin = 7

// releaseName returns the number of the release that reports its commit as its version. It returns
// any other version unchanged.
func releaseName(version string) string {
	for _, r := range unnumbered {
		if len(version) >= shortCommitMin && strings.HasPrefix(r.commit, version) {
			return r.number
		}
	}
	return version
}

// Release returns the broker's version for display. It is like [releaseName], but also recognizes
// a release that reports "devel" or nothing, by its feature level.
func (b BrokerRow) Release() string {
	if b.Version != "devel" && b.Version != "" {
		return releaseName(b.Version)
	}
	var entry string
	if i := slices.IndexFunc(b.Functions, func(f string) bool { return strings.HasPrefix(f, "feature_level=") }); i >= 0 {
		entry = b.Functions[i]
	}
	for _, r := range unnumbered {
		if r.levelEntry == entry {
			return r.number
		}
	}
	return "devel"
}
