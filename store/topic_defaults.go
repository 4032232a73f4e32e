package store

import (
	"context"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
)

var (
	topicDefaultsSQL    = statement("topic_defaults")
	topicDefaultsSetSQL = statement("topic_defaults_set")
)

// TopicDefault is the cluster-wide default of one topic config.
type TopicDefault struct {
	Value   string     `json:"value"`   // as it was set
	Options QueuePatch `json:"options"` // the columns that enforce Value
	Builtin QueuePatch `json:"builtin"` // the same columns at their built-in default
}

// TopicDefaults returns the values of the cluster-wide defaults by topic config name.
func (db *DB) TopicDefaults(ctx context.Context) (map[string]string, error) {
	return only(readRows(ctx, db, db.read, "read topic defaults", pgx.RowTo[map[string]string], topicDefaultsSQL))
}

// SetTopicDefaults changes cluster-wide defaults and the topics that inherit them. A
// nil entry removes a default. Retries with the same call id take effect once.
func (db *DB) SetTopicDefaults(ctx context.Context, call uuid.UUID, changes map[string]*TopicDefault) error {
	_, err := writeRows(ctx, db, db.admin, "set topic defaults", pgx.RowTo[int64], topicDefaultsSetSQL, call, changes)
	return optionsError(err)
}
