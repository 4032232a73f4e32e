package store

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
)

// AllQueues returns every queue, ordered by name.
func (db *DB) AllQueues(ctx context.Context) ([]QueueRow, error) {
	return queryRows(ctx, db, queueListSQL, nil, decodedSettings{}.scan)
}

// decodedSettings holds the settings of the listed queues by their JSON. Decoding is most of the
// cost of a row, and many queues have the same settings.
type decodedSettings map[string]*QueueRow

func (d decodedSettings) scan(row pgx.CollectableRow) (q QueueRow, err error) {
	values := row.RawValues()
	text := values[len(values)-1]
	settings := d[string(text)]
	if settings == nil {
		settings = new(QueueRow)
		if err := json.Unmarshal(text, settings); err != nil {
			return q, err
		}
		d[string(text)] = settings
	}
	q = *settings
	q.Configs, q.RetentionGroups, q.FormerCounts = maps.Clone(q.Configs), slices.Clone(q.RetentionGroups), slices.Clone(q.FormerCounts)
	q.WorkerGroups = slices.Clone(q.WorkerGroups)
	var topicID pgtype.UUID
	err = row.Scan(&q.ID, &q.Name, &topicID, &q.CreatedAt, &q.Version, &q.Partitions, &q.FreeNumbers, nil)
	q.TopicID = topicID.Bytes
	return q, err
}

// QueueCounts holds the fields of a QueueRow that can change without a new catalog version, and that version.
type QueueCounts struct {
	TopicID                 uuid.UUID
	Partitions, FreeNumbers int
	Version                 int64
}

// QueueCounts returns the current counts of those of the queues that exist, in any order.
func (db *DB) QueueCounts(ctx context.Context, topicIDs []uuid.UUID) ([]QueueCounts, error) {
	return queryRows(ctx, db, queueCountsSQL, namedArgs{{"topic_ids", uuidArrayOf(topicIDs)}}, func(row pgx.CollectableRow) (c QueueCounts, err error) {
		var topicID pgtype.UUID
		err = row.Scan(&topicID, &c.Partitions, &c.FreeNumbers, &c.Version)
		c.TopicID = topicID.Bytes
		return c, err
	})
}
