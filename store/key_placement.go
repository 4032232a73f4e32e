package store

import "context"

// KeyPlacement records how the writers of a topic choose the partition of a key. It is zero until the first keyed write.
type KeyPlacement struct {
	Hashes []string   `json:"hashes,omitempty"` // those that fit the topic's keys
	Likely []string   `json:"likely,omitempty"` // the default of the topic's first Kafka client, which pushes prefer to the first of Hashes
	Pushed bool       `json:"pushed,omitempty"` // Queen has chosen the partition of a key, so Hashes can only shrink
	Stray  *StrayKeys `json:"stray,omitempty"`
}

// StrayKeys describes a writer whose keys did not fit a topic's hashes.
type StrayKeys struct {
	Writer  string `json:"writer"`         // for users, with its names quoted
	Hash    string `json:"hash,omitempty"` // the writer's, if its keys have shown it
	Against string `json:"against"`        // the topic's hash at that time
	At      int64  `json:"at"`             // in Unix seconds; brokers renew it every hour while keys stray
}

// KeyDisagreement is a topic whose writers disagree on the partition of a key. Its Placement has a Stray.
type KeyDisagreement struct {
	Queue     string
	Placement KeyPlacement
}

// SetKeyPlacement stores a topic's placement if the topic still has the given catalog version, and reports whether it has.
func (db *DB) SetKeyPlacement(ctx context.Context, queue, version int64, placement KeyPlacement) (bool, error) {
	return only(query[bool](ctx, db, keyPlacementSetSQL, namedArgs{{"queue", queue}, {"version", version}, {"placement", placement}}))
}

// KeyDependents says which features of a queue need each key to stay in one partition.
type KeyDependents struct{ Order, Deduplication, Compaction bool }

// KeyDependents returns the features of a queue that depend on the key, or ErrNotFound.
func (db *DB) KeyDependents(ctx context.Context, queue int64) (KeyDependents, error) {
	return only(query[KeyDependents](ctx, db, keyDependentsSQL, namedArgs{{"queue", queue}}))
}

// KeyDisagreements returns the disagreement of a topic's writers, or for 0 those of the first topics.
func (db *DB) KeyDisagreements(ctx context.Context, queue int64) ([]KeyDisagreement, error) {
	return query[KeyDisagreement](ctx, db, keyDisagreementsSQL, namedArgs{{"queue", queue}})
}
