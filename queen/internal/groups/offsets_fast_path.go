package groups

import (
	"context"

	"queenmq/queen/internal/dbcall"
	"queenmq/store"
)

// fastRowsMax keeps large commits, which gain nothing there, out of the shared calls.
const fastRowsMax = 100

// fastCommit is one request's part of a shared call.
type fastCommit struct {
	store.OffsetCommit
	stored bool
	err    error
}

// storeCommit is store.CommitCursors for a Kafka commit. It first tries the fast path, on which
// all groups share commits.
func (svc *OffsetStore) storeCommit(ctx context.Context, c store.OffsetCommit) (deleted []bool, err error) {
	if len(c.Cursors) <= fastRowsMax {
		fast := &fastCommit{OffsetCommit: c}
		svc.fast.Do(ctx, fast)
		if fast.stored || fast.err != nil {
			return make([]bool, len(c.Cursors)), fast.err
		}
	}
	return svc.db.CommitCursors(ctx, c.Group, c.Fence, c.Cursors, true)
}

// commitFast is the call of OffsetStore.fast.
func (svc *OffsetStore) commitFast(ctx context.Context, requests []*fastCommit) {
	commits := make([]store.OffsetCommit, len(requests))
	for i, r := range requests {
		commits[i] = r.OffsetCommit
	}
	stored, err := svc.db.CommitFast(ctx, commits)
	for i, r := range requests {
		r.stored, r.err = stored[i], dbcall.SharedError(err)
	}
}
