package groups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/delay"
)

// commitRowsMax limits the offsets written, and so the row locks held, by one SQL call. A
// coordinator takeover waits for calls in flight. Larger commits are not atomic, which is
// safe because Kafka clients retry the whole request.
const commitRowsMax = 2000

// CommitOffsets stores a group's offsets under its coordinator's fence and returns a
// result per partition. A rejected partition does not affect the others. If a later SQL
// call fails, earlier offsets stay committed and the rest carry the error. Offsets are
// stored as given. An HTTP consumer resumes at the log start if the offset is below it, at
// the commit-time log end if it is above that, and at the point of loss if a failover lost
// messages. A non-nil error means that nothing is known to be stored; ErrNotCoordinator
// means another broker owns the group.
//
// If ctx is canceled, it returns ErrOutcomeUnknown at once. The SQL call in flight goes on, because interrupting it
// would cost a connection, and a slow database would store no commit at all. That call has its serial by then, so
// it cannot overwrite a later commit. It may still read cs.
func (svc *OffsetStore) CommitOffsets(ctx context.Context, group string, fence store.Fence, cs []queentype.Cursor) ([]queentype.Cursor, error) {
	group, err := queentype.StoredGroupName(group)
	if err != nil {
		return nil, err
	}
	w := svc.order.begin(group, fence)
	var results []queentype.Cursor
	go func() {
		defer svc.order.end(w)
		results, err = svc.commitInOrder(ctx, w, cs)
	}()
	select {
	case <-w.ended:
		return results, err
	case <-ctx.Done():
		svc.order.abandon(w)
		return nil, fmt.Errorf("%w: commit offsets: %w", queentype.ErrOutcomeUnknown, context.Cause(ctx))
	}
}

// commitInOrder is CommitOffsets for a write that has begun. Once ctx has ended, it finishes only the attempt that has begun.
func (svc *OffsetStore) commitInOrder(ctx context.Context, w *orderedWrite, cs []queentype.Cursor) ([]queentype.Cursor, error) {
	group := w.group
	out, moves := svc.resolveCommit(ctx, cs)
	fence := svc.order.narrow(w, moves)
	for _, ended := range svc.order.abandonedBefore(w) { // or each retry would take another connection
		select {
		case <-ended:
		case <-ctx.Done():
		}
	}
	stored, err := svc.commit(group, moves, func(rows []store.CursorRow) ([]bool, error) {
		return svc.storeCommit(ctx, store.OffsetCommit{Group: group, Fence: fence, Cursors: rows})
	}, func(m move, deleted bool) {
		if deleted {
			out[m.i].Err = catalog.UnknownQueueError(cs[m.i].Partition.Queue)
		}
	})
	svc.order.observe(w, err)
	if errors.Is(err, store.ErrFenced) {
		svc.brokers.SlotsChanged()
	}
	if err != nil {
		err = GroupError("commit offsets", group, err)
		if stored == 0 {
			return nil, err
		}
		for _, m := range moves[stored:] {
			out[m.i].Err = err
		}
	}
	return out, nil
}

// resolveCommit returns a copy of cs with the errors of rejected offsets, and the offsets to store.
func (svc *OffsetStore) resolveCommit(ctx context.Context, cs []queentype.Cursor) ([]queentype.Cursor, []move) {
	out := make([]queentype.Cursor, len(cs))
	moves := make([]move, 0, len(cs))
	resolver := svc.catalog.Resolver(len(cs), func(i int) queentype.QueueRef { return cs[i].Partition.Queue })
	for i, c := range cs {
		out[i] = c
		p, err := resolver.Partition(ctx, c.Partition)
		if err == nil {
			err = p.Queue.RequireNumbered()
		}
		switch {
		case err != nil:
			out[i].Err = err
		case len(c.Metadata) > queentype.MetadataBytesMax:
			out[i].Err = fmt.Errorf("%w: %d bytes, the limit is %d", queentype.ErrMetadataTooLarge, len(c.Metadata), queentype.MetadataBytesMax)
		default:
			moves = append(moves, move{i, p, store.CursorRow{
				Partition: p.ID, Offset: c.Offset, Epoch: c.Epoch, Metadata: []byte(c.Metadata),
			}})
		}
	}
	return out, moves
}

// move is an offset to store for one partition.
type move struct {
	i   int // index in the request
	to  *catalog.Partition
	row store.CursorRow
}

// commit sorts moves into lock order and stores them in chunks, stopping at the first
// error. It returns the number processed, and reports for each whether its partition was
// deleted.
//
// SQL keeps both the committed offset, which Kafka clients read back, and the nearest
// valid offset. An offset beyond the log end would otherwise hide messages from HTTP
// consumers and let retention by consumption delete them. It is clamped at commit time,
// because clamping at the next pop would skip the messages written in between.
func (svc *OffsetStore) commit(group string, moves []move, write func([]store.CursorRow) (deleted []bool, err error), report func(m move, deleted bool)) (int, error) {
	slices.SortStableFunc(moves, func(a, b move) int { return cmp.Compare(a.row.Partition, b.row.Partition) })
	done := 0
	for step := range slices.Chunk(moves, commitRowsMax) {
		rows := make([]store.CursorRow, len(step))
		for i, m := range step {
			rows[i] = m.row
		}
		deleted, err := write(rows)
		if err != nil {
			return done, err
		}
		for i, m := range step {
			report(m, deleted[i])
			svc.onMove(group, m.to) // the commit voids any lease
		}
		done += len(step)
	}
	return done, nil
}

// SubscribeKafkaGroup records that a member of a Kafka consumer group begins to read queues, as the
// group's first commit in a queue also does. DeleteCompleted then waits for the group in all
// partitions, and the group starts at the beginning of the named partitions that are created later.
// The subscription ends with the group's offsets in the queue. After an error, the caller must retry.
func (svc *OffsetStore) SubscribeKafkaGroup(ctx context.Context, group string, refs []queentype.QueueRef) error {
	group, err := queentype.StoredGroupName(group)
	if err != nil {
		return err
	}
	if err := svc.catalog.SyncDeletions(ctx); err != nil {
		return err
	}
	queues, err := svc.catalog.LookUp(ctx, refs)
	var ids []int64
	for _, q := range queues {
		if q != nil {
			ids = append(ids, q.ID)
		}
	}
	if len(ids) == 0 {
		return err
	}
	return dbcall.Wrap("subscribe group", svc.db.SubscribeKafkaGroup(ctx, group, ids))
}

// FetchOffsets returns a group's committed offsets, or all of them if refs is nil. A partition
// without one has offset −1, or its log start if it is a named partition that is newer than the group.
func (svc *OffsetStore) FetchOffsets(ctx context.Context, group string, refs []queentype.PartitionRef) ([]queentype.Cursor, error) {
	group, err := queentype.StoredGroupName(group)
	if err != nil {
		return nil, err
	}
	if refs == nil {
		return svc.allOffsets(ctx, group)
	}
	out := make([]queentype.Cursor, len(refs))
	parts := make([]*catalog.Partition, len(refs))
	ids := make([]int64, 0, len(refs))
	resolver := svc.catalog.Resolver(len(refs), func(i int) queentype.QueueRef { return refs[i].Queue })
	for i, r := range refs {
		out[i] = queentype.Cursor{Partition: r, Offset: -1, Epoch: -1}
		p, err := resolver.Partition(ctx, r)
		if err != nil {
			out[i].Err = err
			continue
		}
		parts[i] = p
		ids = append(ids, p.ID)
	}
	rows, err := svc.db.Cursors(ctx, group, ids)
	if err != nil {
		return nil, dbcall.Wrap("fetch offsets", err)
	}
	at := make(map[int64]store.CursorRow, len(rows))
	for _, r := range rows {
		at[r.Partition] = r
	}
	for i, p := range parts {
		if p == nil {
			continue
		}
		if r, ok := at[p.ID]; ok {
			out[i] = cursorOf(p.Ref(), r)
		}
	}
	return out, nil
}

func (svc *OffsetStore) allOffsets(ctx context.Context, group string) (_ []queentype.Cursor, err error) {
	var rows []store.CursorRow
	if svc.listMax > 0 {
		rows, err = svc.db.CursorsInSmallQueues(ctx, group, svc.listMax)
	} else {
		rows, err = svc.db.Cursors(ctx, group, nil)
	}
	if err != nil {
		return nil, dbcall.Wrap("fetch offsets", err)
	}
	out := make([]queentype.Cursor, 0, len(rows))
	for _, r := range rows {
		ref := queentype.PartitionRef{Queue: queentype.QueueRef{Name: r.Queue, TopicID: r.TopicID}, Number: int32(r.Number)}
		out = append(out, cursorOf(ref, r))
	}
	return out, nil
}

func cursorOf(ref queentype.PartitionRef, r store.CursorRow) queentype.Cursor {
	return queentype.Cursor{
		Partition: ref, Offset: r.Committed, Epoch: r.Epoch, Metadata: string(r.Metadata), CommittedAt: r.CommittedAt,
	}
}

// fastRowsMax keeps large commits, which gain nothing there, out of the shared calls.
const fastRowsMax = 100

// fastCommit is one request's part of a shared call.
type fastCommit struct {
	store.OffsetCommit
	stored bool
	err    error
}

// storeCommit is store.CommitCursors for a Kafka commit. It waits for a lock or a restarting database as for a slow
// one, because clients retry only a few times. Its calls take only their deadline from the request.
func (svc *OffsetStore) storeCommit(request context.Context, c store.OffsetCommit) (deleted []bool, err error) {
	ctx := svc.ctx
	if deadline, ok := request.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline)
		defer cancel()
	}
	for began, retries := time.Now(), 0; request.Err() == nil; retries++ {
		stale := false // a client can give up unnoticed, so only its own retry may follow a reset
		deleted, err = svc.attemptCommit(ctx, c, func(afterReset bool) bool {
			stale = afterReset && retries > 0
			return !stale && request.Err() == nil
		})
		if stale || !errors.Is(err, store.ErrUnavailable) || ctx.Err() != nil || time.Since(began) >= svc.retrier.WriteTimeout {
			return deleted, err
		}
		delay.Sleep(request, svc.retrier.Backoff.Delay(retries))
	}
	return nil, context.Cause(request)
}

// attemptCommit first tries the fast path, on which all groups share commits.
func (svc *OffsetStore) attemptCommit(ctx context.Context, c store.OffsetCommit, proceed func(afterReset bool) bool) (deleted []bool, err error) {
	if len(c.Cursors) <= fastRowsMax {
		fast := &fastCommit{OffsetCommit: c}
		svc.fast.Do(ctx, fast)
		if fast.stored || fast.err != nil {
			return make([]bool, len(c.Cursors)), fast.err
		}
	}
	return svc.db.CommitCursors(ctx, c.Group, c.Fence, c.Cursors, true, proceed)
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
