package storetest

import (
	"context"
	"testing"

	"queenmq/store"
	"queenmq/store/internal/sqlfunc"
)

var functions = sqlfunc.FromNames(store.FunctionNames())

// SQL lets a test call Queen's internal functions by the names of their files. It returns the statement
// with their installed names. The functions themselves may change in any release.
func SQL(statement string) string { return functions.Resolve(statement) }

// RaiseLogStart raises a partition's log start to start as a purge does, but never beyond the log's end. It returns
// the resulting log start.
func RaiseLogStart(t testing.TB, db *store.DB, partition, start int64) (at int64, err error) {
	t.Helper()
	pool := Pool(t, db)
	defer pool.Close()
	err = pool.QueryRow(t.Context(), SQL(`SELECT log_start_raise($1, $2)`), partition, start).Scan(&at)
	return at, err
}

// CheckpointsDue lists the checkpoints that would be due if every group were scanning and every queue were large.
func CheckpointsDue(ctx context.Context, db *store.DB) ([]store.Checkpoint, error) {
	queues, err := db.AllQueues(ctx)
	if err != nil {
		return nil, err
	}
	var ids []int64
	for _, q := range queues {
		ids = append(ids, q.ID)
	}
	subscribed, err := db.SubscribedGroups(ctx, ids)
	if err != nil {
		return nil, err
	}
	var all []store.GroupQueue
	for queue, groups := range subscribed {
		for _, g := range groups {
			all = append(all, store.GroupQueue{Queue: queue, Group: g.Group})
		}
	}
	return db.CheckpointsDue(ctx, 0, all)
}
