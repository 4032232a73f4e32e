package store

import (
	"context"

	"github.com/google/uuid"
)

// TopicDefault is the cluster-wide default of one topic config.
type TopicDefault struct {
	Value   string     `json:"value"`   // as it was set
	Options QueuePatch `json:"options"` // the columns that enforce Value
	Builtin QueuePatch `json:"builtin"` // the same columns at their built-in default
}

// TopicDefaults returns the values of the cluster-wide defaults by topic config name.
func (db *DB) TopicDefaults(ctx context.Context) (map[string]string, error) {
	return only(Query[map[string]string](ctx, db, topicDefaultsSQL, nil))
}

// SetTopicDefaults changes cluster-wide defaults and the topics that inherit them. A
// nil entry removes a default. Retries with the same call id take effect once.
func (db *DB) SetTopicDefaults(ctx context.Context, call uuid.UUID, changes map[string]*TopicDefault) error {
	_, err := Query[int64](ctx, db, topicDefaultsSetSQL, Args{{"call", call}, {"changes", changes}})
	return optionsError(err)
}
