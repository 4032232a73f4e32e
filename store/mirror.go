package store

import (
	"context"
	"math"
	"time"

	"github.com/jackc/pgx/v5"
)

// MirrorSource identifies the Kafka topic that a mirror copies.
type MirrorSource struct {
	ClusterID string
	TopicID   string // empty before Kafka 2.8
}

// Mirror is a topic that is or was copied from Kafka. Until its promotion, only [DB.Import] writes
// to it and retention does not apply.
type Mirror struct {
	QueueID    int64
	Topic      string
	Partitions int
	MirrorSource
	Configs    map[string]string // the source's values as last applied; not set by Mirrors
	Groups     []string          // the groups whose offsets in it were copied; set only by Mirrors
	StartedAt  time.Time
	PromotedAt *time.Time

	// From the last MirrorReport.
	ReportedAt  *time.Time
	Lag         int64
	SecondsLeft *int64
	Error       string
	Stalled     string // empty once it was not reported for 30 seconds
	CaughtUpAt  *time.Time

	Now time.Time // the database's clock at the read
}

// MirrorPartition is the extent of a mirrored partition.
type MirrorPartition struct {
	LogStart    int64
	End         int64 // the next offset, or the next offset at the promotion
	SourceEpoch int32 // the source's leader epoch at End-1, or -1
}

// MirrorVerdict is the result of BeginMirror or PromoteMirror.
type MirrorVerdict string

// The verdicts. Only MirrorOK changes anything.
const (
	MirrorOK             MirrorVerdict = "ok"
	MirrorUnknown        MirrorVerdict = "unknown"    // there is no such queue or mirror
	MirrorOtherSource    MirrorVerdict = "source"     // the queue is or was a mirror of another topic
	MirrorPromoted       MirrorVerdict = "promoted"   // it was a mirror of this topic
	MirrorHTTPQueue      MirrorVerdict = "kind"       // it is no Kafka topic
	MirrorMorePartitions MirrorVerdict = "partitions" // it has more partitions than the source
	MirrorOtherData      MirrorVerdict = "data"       // it has been written to
	MirrorBehind         MirrorVerdict = "behind"     // a partition has not reached its offset
	MirrorUnread         MirrorVerdict = "unread"     // retention would delete a record that a group has yet to read
)

// BeginMirror makes an empty topic a mirror, or records the source's configs of one. With nil
// configs it only checks. It is idempotent.
func (db *DB) BeginMirror(ctx context.Context, queueID int64, source MirrorSource, partitions int, configs map[string]string) (MirrorVerdict, error) {
	var recorded any
	if configs != nil {
		recorded = configs
	}
	return only(query[MirrorVerdict](ctx, db, mirrorBeginSQL, namedArgs{
		{"queue", queueID}, {"cluster", source.ClusterID}, {"topic", source.TopicID}, {"partitions", partitions}, {"configs", recorded},
	}))
}

// Promotion holds the conditions for making a mirrored topic writable.
type Promotion struct {
	Ends  []int64 // the offset that each partition must have reached, by number; may be empty
	Force bool    // allow retention to delete records that a group has yet to read
}

// Promoted is the result of PromoteMirror.
type Promoted struct {
	Verdict MirrorVerdict
	Unread  *struct { // set with MirrorUnread
		Group     string
		Partition int
		Offset    int64
	}
}

// PromoteMirror makes a mirrored topic writable. It is idempotent.
func (db *DB) PromoteMirror(ctx context.Context, queueID int64, p Promotion) (Promoted, error) {
	return only(queryRows(ctx, db, mirrorPromoteSQL, namedArgs{{"queue", queueID}, {"ends", p.Ends}, {"force", p.Force}}, pgx.RowToStructByPos[Promoted]))
}

// Mirrors lists the topics that are or were mirrored, by name.
func (db *DB) Mirrors(ctx context.Context) ([]Mirror, error) {
	return queryRows(ctx, db, mirrorListSQL, namedArgs{{"first", 0}, {"last", int64(math.MaxInt64)}}, pgx.RowToStructByPos[Mirror])
}

// Mirror returns the mirror of a queue, or ErrNotFound.
func (db *DB) Mirror(ctx context.Context, queueID int64) (Mirror, error) {
	return only(queryRows(ctx, db, mirrorFindSQL, namedArgs{{"first", queueID}, {"last", queueID}}, pgx.RowToStructByPos[Mirror]))
}

// MirrorPartitions returns the copied partitions of a mirror, by number.
func (db *DB) MirrorPartitions(ctx context.Context, queueID int64) ([]MirrorPartition, error) {
	return queryRows(ctx, db, mirrorPartitionListSQL, namedArgs{{"queue", queueID}}, pgx.RowToStructByPos[MirrorPartition])
}

// MirrorReport is the progress of a mirrored topic, as its mirror sees it.
type MirrorReport struct {
	Topic         string
	Lag           int64
	SecondsLeft   *int64
	CaughtUpMsAgo *int64
	Error         string
	Stalled       string // why the lag is unknown; the rest of the last report is then kept
}

// ReportMirrors stores reports, and ignores those of topics that are not mirrored.
func (db *DB) ReportMirrors(ctx context.Context, reports []MirrorReport) error {
	_, err := query[struct{}](ctx, db, mirrorReportSQL, namedArgs{
		{"topics", column(reports, func(r *MirrorReport) string { return r.Topic })},
		{"lags", column(reports, func(r *MirrorReport) int64 { return r.Lag })},
		{"seconds_left", column(reports, func(r *MirrorReport) *int64 { return r.SecondsLeft })},
		{"caught_up_ms_ago", column(reports, func(r *MirrorReport) *int64 { return r.CaughtUpMsAgo })},
		{"errors", column(reports, func(r *MirrorReport) string { return r.Error })},
		{"stalled", column(reports, func(r *MirrorReport) string { return r.Stalled })},
	})
	return err
}

// MirrorGroup is the result of the last MirrorOffsets call for a group.
type MirrorGroup struct {
	Group      string
	Share      bool
	Active     bool  // it is or was used in this cluster, so not all topics were copied
	Behind     int64 // by how many offsets the stored positions trail those given
	ReportedAt time.Time
}

// MirrorGroupCopy is the result of CopyMirrorGroup.
type MirrorGroupCopy struct {
	MirrorGroup
	// UsedTopics names the topics that were left out. If it is empty although the group is Active,
	// all were, because another kind of group has the name.
	UsedTopics []string
}

// CopyMirrorGroup copies the position of a consumer group or share group, in each topic in which it
// was not used in this cluster. rows must be in ascending and distinct partitions. It is idempotent.
// With validate, it only reports what it would leave out.
func (db *DB) CopyMirrorGroup(ctx context.Context, group string, kafka *KafkaGroup, share bool, rows []CursorRow, validate bool) (MirrorGroupCopy, error) {
	slot, id := kafka.params()
	return only(queryRows(ctx, db, mirrorOffsetsSQL, namedArgs{
		{"group", group},
		{"slot", slot},
		{"id", id},
		{"share", share},
		{"partition", column(rows, func(r *CursorRow) int64 { return r.Partition })},
		{"offset", column(rows, func(r *CursorRow) int64 { return r.Offset })},
		{"metadata", column(rows, func(r *CursorRow) []byte { return append([]byte{}, r.Metadata...) })},
		{"validate", validate},
	}, pgx.RowToStructByPos[MirrorGroupCopy]))
}

// MirrorGroups lists the groups that a mirror has reported, by name.
func (db *DB) MirrorGroups(ctx context.Context) ([]MirrorGroup, error) {
	return queryRows(ctx, db, mirrorGroupListSQL, nil, pgx.RowToStructByPos[MirrorGroup])
}

// MirrorTransaction is a transactional id of a mirror's source.
type MirrorTransaction struct {
	ID         string // UTF-8
	ProducerID int64
	// CommittedEpoch is the producer's epoch if its last transaction has committed, and otherwise -1.
	CommittedEpoch int32
}

// PutMirrorTransactions stores transactional ids of the source. It is idempotent.
func (db *DB) PutMirrorTransactions(ctx context.Context, list []MirrorTransaction) error {
	_, err := query[struct{}](ctx, db, mirrorTransactionsPutSQL, namedArgs{
		{"ids", column(list, func(t *MirrorTransaction) []byte { return []byte(t.ID) })},
		{"producers", column(list, func(t *MirrorTransaction) int64 { return t.ProducerID })},
		{"epochs", column(list, func(t *MirrorTransaction) int32 { return t.CommittedEpoch })},
	})
	return err
}

// MirrorTransaction returns a transactional id of the source with a producer id, or ErrNotFound.
func (db *DB) MirrorTransaction(ctx context.Context, id string, producer int64) (MirrorTransaction, error) {
	return only(queryRows(ctx, db, mirrorTransactionFindSQL, namedArgs{{"id", []byte(id)}, {"producer", producer}}, pgx.RowToStructByPos[MirrorTransaction]))
}

// ExpireMirrorTransactions deletes up to rowsMax of those that were last copied at least age ago, and
// returns their number.
func (db *DB) ExpireMirrorTransactions(ctx context.Context, rowsMax int, age time.Duration) (int, error) {
	rows, err := query[struct{}](ctx, db, mirrorTransactionsExpireSQL, namedArgs{{"limit", rowsMax}, {"age_ms", age.Milliseconds()}})
	return len(rows), err
}
