package deadletter

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/httptxn"
	"queenmq/queen/internal/kv"
	"queenmq/queen/internal/model"
	"queenmq/queen/internal/private"
	"queenmq/queen/queentype"
	"queenmq/store"
)

const (
	replayHeader    = "queen-replay-of"
	replaySuffixMax = 32 // bytes reserved for a replay id's suffix
)

// replayMessage builds the message to push. Its id is deterministic and differs from the
// original, which may still be in the deduplication window.
func replayMessage(l *queentype.DeadLetter) queentype.Message {
	m := &l.Message
	id := m.TransactionID
	if n := model.IDBytesMax - replaySuffixMax; len(id) > n {
		id = id[:n]
	}
	id = append(append(id[:len(id):len(id)], "#replay-"...), strconv.FormatInt(l.ID, 10)...)
	return queentype.Message{
		Queue: l.Queue, Partition: m.Partition, ID: id, Key: m.Key, Value: m.Value, TraceID: m.TraceID,
		Headers: append(m.Headers[:len(m.Headers):len(m.Headers)], queentype.Header{Key: replayHeader, Value: m.TransactionID}),
	}
}

// Replay markers are keyed by dead letter id. A marker expires replaySeconds after its
// dead letter is deleted, which covers concurrent replays that had already read it.
const (
	replayNS      = "queen.replayed"
	replaySeconds = 3600
)

// markers returns the operations that record the replay of dead letters, as far as one call holds them.
func markers(ids []int64, ttlSeconds int64) []queentype.KVOp {
	ops := make([]queentype.KVOp, min(len(ids), kv.OpsMax))
	for i := range ops {
		ops[i] = queentype.KVOp{Op: queentype.KVPut, NS: replayNS, Key: strconv.FormatInt(ids[i], 10), Value: []byte("true"), TTLSeconds: ttlSeconds, Forever: ttlSeconds == 0}
	}
	return ops
}

// firstMarkers returns the markers that commit with a copy. They refuse it if the first dead letter was replayed before.
func firstMarkers(ids []int64) []queentype.KVOp {
	ops := markers(ids, 0)
	ops[0].Op, ops[0].Required = queentype.KVPutIfAbsent, true
	return ops
}

// letter pushes the message of a dead letter. Every group receives the copy, so it then deletes
// the dead letters of all groups in scope for that message. The push commits together with their
// markers, so a second replay of any of them stores nothing.
func (r *replay) letter(ctx context.Context, l *queentype.DeadLetter) (queentype.Pushed, error) {
	if out, ok := r.done[l.ID]; ok {
		return out.pushed, out.err
	}
	switch {
	case private.DeadLetterOf(l).LoadErr != nil:
		return queentype.Pushed{}, private.DeadLetterOf(l).LoadErr
	case l.Lost:
		return queentype.Pushed{}, fmt.Errorf("%w: the message was deleted before it was dead-lettered; purge it", model.ErrUnresolvable)
	case r.toGroup:
		return r.giveBack(ctx, l)
	}
	out, ids, err := r.push(ctx, l)
	if err != nil {
		return queentype.Pushed{}, err
	}
	if _, err := r.deleteLetters(ctx, ids); err != nil {
		return out, dbcall.Wrap("replay", err)
	}
	for _, id := range ids {
		r.done[id] = outcome{pushed: out}
	}
	_, err = r.keyValues.Apply(ctx, markers(ids, replaySeconds))
	return out, err
}

// replayedLetters returns the parameter p_replay of the SQL function transaction, or errHeld.
// The copy of l covers ids, which begin with its own.
func (r *replay) replayedLetters(ctx context.Context, l *queentype.DeadLetter, ids []int64) (json.RawMessage, error) {
	checked, err := r.ids.check(ctx, l)
	if err != nil {
		return nil, err
	}
	replay := map[string]any{"letters": ids}
	if r.ids != nil {
		replay["hash"], replay["copies"], replay["searched"] = uuid.UUID(checked.Hash), checked.Copies, checked.Searched
	}
	return json.Marshal(replay)
}

// push stores the copy unless an earlier replay has, and returns the dead letters that it covers.
func (r *replay) push(ctx context.Context, l *queentype.DeadLetter) (out queentype.Pushed, ids []int64, err error) {
	m := replayMessage(l)
	out, ids = queentype.Pushed{Status: queentype.Duplicate, TransactionID: m.ID, Partition: m.Partition, Offset: -1}, []int64{l.ID}
	if _, err := r.ids.check(ctx, l); err != nil { // before writers have to wait
		return out, ids, r.unlessReplayed(ctx, l, err)
	}
	checks := httptxn.ReplayChecks{Letters: func(ctx context.Context) (json.RawMessage, error) { return r.replayedLetters(ctx, l, ids) }}
	if r.keys != nil && m.Key != nil {
		checks.Log = func(ctx context.Context) (int64, error) { return r.keys.check(ctx, &l.Message) }
		if _, err := checks.Log(ctx); err != nil { // the long scan, before writers have to wait
			return out, ids, r.unlessReplayed(ctx, l, err)
		}
	}
	others, err := r.siblings(ctx, []*queentype.DeadLetter{l})
	if err != nil {
		return out, nil, dbcall.Wrap("list dead letters", err)
	}
	ids = append(ids, others[l.ID]...)
	got, err := r.transactions.Replay(ctx, []queentype.Message{m}, firstMarkers(ids), checks)
	switch {
	case err != nil:
		return out, ids[:1], r.unlessReplayed(ctx, l, err)
	case got.Reason == httptxn.RollbackNone:
		return got.Pushed[0], ids, nil
	case got.Reason == queentype.RollbackDuplicate:
		return got.Pushed[0], ids[:1], nil
	case got.Reason == queentype.RollbackKVPrecondition: // replayed before
		return out, ids[:1], nil
	default:
		return out, nil, got.Err
	}
}

type (
	siblingsQuery struct{ Letters, Partitions, Offsets []int64 }
	siblingRow    struct{ Letter, Sibling int64 }
)

var replaySiblings = store.Query[siblingsQuery, siblingRow]("replay_siblings")

// siblings returns, by the id of each dead letter, the other dead letters of its message in the scope of the replay.
func (r *replay) siblings(ctx context.Context, letters []*queentype.DeadLetter) (map[int64][]int64, error) {
	var q siblingsQuery
	for _, l := range letters {
		q.Letters, q.Partitions, q.Offsets = append(q.Letters, l.ID), append(q.Partitions, l.Message.PartitionID), append(q.Offsets, l.Message.Offset)
	}
	rows, err := replaySiblings(ctx, r.db, q)
	if err != nil {
		return nil, err
	}
	if r.scope.Among != nil && len(rows) > 0 {
		f := r.scope
		for _, row := range rows {
			f.IDs = append(f.IDs, row.Sibling)
		}
		inScope, _, err := r.db.DeadLetters(ctx, f, len(rows), 0)
		if err != nil {
			return nil, err
		}
		allowed := map[int64]bool{}
		for _, l := range inScope {
			allowed[l.ID] = true
		}
		rows = slices.DeleteFunc(rows, func(row siblingRow) bool { return !allowed[row.Sibling] })
	}
	found := map[int64][]int64{}
	for _, row := range rows {
		found[row.Letter] = append(found[row.Letter], row.Sibling)
	}
	return found, nil
}

// unlessReplayed returns nil in place of ErrSuperseded or errHeld if the dead letter has a marker, because
// the other record is then its own copy. It saves the query if the refusal would not be reported.
func (r *replay) unlessReplayed(ctx context.Context, l *queentype.DeadLetter, cause error) error {
	if !hasNewer(cause) && !errors.Is(cause, errHeld) || r.passed.spent() {
		return cause
	}
	got, err := r.keyValues.Apply(ctx, []queentype.KVOp{{Op: queentype.KVGet, NS: replayNS, Key: strconv.FormatInt(l.ID, 10)}})
	if err != nil || got.Results[0].Applied {
		return err
	}
	return cause
}
