package jobs

import (
	"cmp"
	"context"
	"fmt"

	"github.com/google/uuid"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/share"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// batchLettersMax limits the dead letters that share a commit. The group's acks wait for that commit.
const batchLettersMax = 256

// refusals has the error for each status of the SQL function dead_letters_replay but "held". That of "replayed" is nil.
var refusals = map[string]error{
	"gone":       fmt.Errorf("%w: the dead letter was purged or replayed meanwhile", queentype.ErrUnresolvable),
	"unknown":    fmt.Errorf("%w: the dead letter's group was deleted; start its workers and replay again, or purge the dead letter", queentype.ErrPolicy),
	"kafka":      fmt.Errorf("%w: Kafka consumers now read for the dead letter's group, and cannot get one message back; push it again, and purge the dead letter", queentype.ErrGroupType),
	"unfinished": fmt.Errorf("%w: the group has yet to finish this message, as after a seek; purge the dead letter, or replay it afterwards", queentype.ErrPolicy),
}

var errLost = fmt.Errorf("%w: the message was deleted before it was dead-lettered; purge it", queentype.ErrUnresolvable)

func replayError(r store.Replayed) error {
	if r.Status == "held" {
		return heldError(r.Partition, r.Offset)
	}
	return refusals[r.Status]
}

// batch replays the first dead letters, with one commit for each group. It returns an error or nil for each that it has tried.
func (r *replay) batch(ctx context.Context, letters []queentype.DeadLetter) []error {
	n, size := 1, letterSize(&letters[0])
	for ; n < min(len(letters), batchLettersMax, r.tried.letters); n++ {
		size += letterSize(&letters[n])
		if size > r.tried.bytes {
			break
		}
	}
	errs := make([]error, n)
	byGroup := map[string][]int{}
	for i := range n {
		l := &letters[i]
		errs[i] = l.LoadErr
		if errs[i] == nil && l.Lost {
			errs[i] = errLost
		}
		if errs[i] == nil {
			byGroup[l.Group] = append(byGroup[l.Group], i)
		}
	}
	for group, index := range byGroup {
		results, err := r.toGroup(ctx, cmp.Or(group, queentype.DefaultGroup), letters, index)
		for at, i := range index {
			errs[i] = err
			if err == nil {
				errs[i] = replayError(results[at])
			}
		}
	}
	return errs
}

// toGroup returns the dead letters at index to their group, and returns a result for each.
func (r *replay) toGroup(ctx context.Context, group string, letters []queentype.DeadLetter, index []int) (_ []store.Replayed, err error) {
	call := store.Replay{Call: uuid.Must(uuid.NewV7())}
	partitions := map[int64]*catalog.Partition{}
	for _, i := range index {
		l := &letters[i]
		call.Letters, call.Keys = append(call.Letters, l.ID), append(call.Keys, share.KeyHash(l.Message.Key))
		if err := r.ids.addTo(ctx, &call, l); err != nil {
			return nil, err
		}
		partitions[l.Message.PartitionID], err = r.catalog.PartitionByName(ctx, l.Queue, l.Message.Partition)
		if err != nil {
			return nil, err
		}
	}
	var results []store.Replayed
	err = r.retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
		results, err = r.db.ReplayDeadLetters(ctx, &call)
		return err
	})
	for id, p := range partitions {
		r.shares.Invalidate(store.ShareKey{Partition: id, Group: group})
		r.onReplay(group, p)
	}
	if err != nil {
		return nil, dbcall.Wrap("replay", err)
	}
	return results, nil
}
