package deadletter

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"

	"queenmq/queen/internal/httptxn"
	"queenmq/queen/internal/kv"
	"queenmq/queen/internal/model"
	"queenmq/queen/internal/private"
	"queenmq/queen/internal/share"
	"queenmq/queen/queentype"
)

// Limits of the dead letters that share a commit. Each copy needs a marker.
const (
	batchLettersMax = min(kv.OpsMax, httptxn.TransactionPartitionsMax)
	batchBytesMax   = 1 << 20
)

// batch replays the first dead letters together, and returns how many the caller must visit, at least one. The
// visit reports the outcome, or replays a dead letter alone if the batch has left it out.
//
// A batch that fails has no outcomes, so only a replay alone can blame a dead letter. The batches then
// start small again, which finds that dead letter in a few attempts.
func (r *replay) batch(ctx context.Context, letters []queentype.DeadLetter) (n int) {
	if r.ids != nil || r.keys != nil { // each replay must be checked against the one before
		return 1
	}
	var members []*queentype.DeadLetter
	for size := 0; n < min(len(letters), r.batchSize, r.tried.letters); n++ {
		l := &letters[n]
		size += letterSize(l)
		if n > 0 && size > min(batchBytesMax, r.tried.bytes) {
			break
		}
		if _, done := r.done[l.ID]; !done && !l.Lost && private.DeadLetterOf(l).LoadErr == nil && !r.ordered[l.Group] {
			members = append(members, l)
		}
	}
	r.batchSize = min(2*r.batchSize, batchLettersMax)
	if len(members) < 2 {
		return n
	}
	together := r.copyBatch
	if r.toGroup {
		together = r.giveBackBatch
	}
	if err := together(ctx, members); err != nil {
		r.batchSize = 2
	}
	// The next batch takes the rest after a failure, or if the markers of other groups have filled this one.
	if i := slices.IndexFunc(members, func(l *queentype.DeadLetter) bool { _, done := r.done[l.ID]; return !done }); i >= 0 {
		return max(1, slices.IndexFunc(letters, func(l queentype.DeadLetter) bool { return l.ID == members[i].ID }))
	}
	return n
}

// giveBackBatch is giveBack with one commit for each group. It leaves out the dead letters of a failed call.
func (r *replay) giveBackBatch(ctx context.Context, letters []*queentype.DeadLetter) (failure error) {
	members, returned := map[string][]*queentype.DeadLetter{}, map[string][]share.Returned{}
	for _, l := range letters {
		log, err := r.catalog.PartitionByName(ctx, l.Queue, l.Message.Partition)
		if err != nil {
			return err
		}
		members[l.Group] = append(members[l.Group], l)
		returned[l.Group] = append(returned[l.Group], share.Returned{Letter: l.ID, Log: log, Key: l.Message.Key})
	}
	for group, letters := range members {
		statuses, err := r.shares.ReplayMany(ctx, cmp.Or(group, model.DefaultGroup), returned[group])
		failure = cmp.Or(failure, err)
		for i, status := range statuses {
			pushed, err := r.givenBack(letters[i], status)
			r.done[letters[i].ID] = outcome{pushed, err}
		}
	}
	return failure
}

// reportGivenBack visits the dead letters that a batch has returned to their group behind those of a failed call.
func (r *replay) reportGivenBack(ctx context.Context, unvisited []queentype.DeadLetter) {
	for i := range unvisited {
		if got, done := r.done[unvisited[i].ID]; done && r.toGroup && got.err == nil {
			r.visit(ctx, &unvisited[i])
		}
	}
}

// copyBatch does for several dead letters what letter does for one, in as many commits. After an error, the
// markers tell the later attempts whether the copies were stored.
func (r *replay) copyBatch(ctx context.Context, letters []*queentype.DeadLetter) error {
	siblings, err := r.siblings(ctx, letters)
	if err != nil {
		return err
	}
	var msgs []queentype.Message
	var ops []queentype.KVOp
	var ids []int64
	var covered [][]int64 // by message
	for _, l := range letters {
		own := append([]int64{l.ID}, siblings[l.ID]...)
		if slices.ContainsFunc(own, func(id int64) bool { return slices.Contains(ids, id) }) {
			continue // another group's dead letter has the same message
		}
		if len(ids)+len(own) > kv.OpsMax {
			break
		}
		msgs, ops = append(msgs, replayMessage(l)), append(ops, firstMarkers(own)...)
		ids, covered = append(ids, own...), append(covered, own)
	}
	if len(msgs) == 0 {
		return nil
	}
	replayed := func(context.Context) (json.RawMessage, error) { return json.Marshal(map[string]any{"letters": ids}) }
	got, err := r.transactions.Replay(ctx, msgs, ops, httptxn.ReplayChecks{Letters: replayed})
	if err != nil || got.Reason != httptxn.RollbackNone {
		return cmp.Or(err, got.Err)
	}
	if _, err := r.deleteLetters(ctx, ids); err != nil {
		return err
	}
	_, err = r.keyValues.Apply(ctx, markers(ids, replaySeconds))
	for i, own := range covered {
		for _, id := range own {
			r.done[id] = outcome{got.Pushed[i], err}
		}
	}
	return nil
}
