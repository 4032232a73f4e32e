package jobs

import (
	"cmp"
	"context"
	"fmt"

	"queenmq/dedup"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// With dedupUntil=completed, a group has at most one unfinished job per id. A replay must keep to that.

var errHeld = fmt.Errorf("%w: the queue has dedupUntil=completed, and the group has another unfinished job with this id", queentype.ErrPolicy)

type (
	copiesQuery struct {
		Partition int64
		Group     string
		Hashes    [][16]byte
	}
	copyRow struct {
		Index  int32
		Offset int64
	}
	// idCheck has the arguments of the SQL function replay_conflict. Hash is that of the message id, or zero for no check.
	idCheck struct {
		Letter   int64
		Hash     [16]byte
		Copies   []int64
		Searched int64
	}
	conflictRow struct {
		PartitionName string
		RecordOffset  int64
	}
)

// idIndex has the other messages with the ids of a page's dead letters. One search serves all of a group in a partition.
type idIndex struct {
	db      *store.DB
	letters []queentype.DeadLetter
	found   map[int64]idCheck // by the letter's id
}

// check returns the arguments for a dead letter's replay, or errHeld. A nil index accepts every letter.
func (x *idIndex) check(ctx context.Context, l *queentype.DeadLetter) (idCheck, error) {
	if x == nil {
		return idCheck{Letter: l.ID}, nil
	}
	if _, ok := x.found[l.ID]; !ok {
		if err := x.search(ctx, l); err != nil {
			return idCheck{}, dbcall.Wrap("replay", err)
		}
	}
	c := x.found[l.ID]
	conflicts, err := store.Query[conflictRow](ctx, x.db, store.ReplayConflictSQL, store.Args{
		{"letter", c.Letter}, {"hash", c.Hash}, {"copies", c.Copies}, {"searched", c.Searched},
	})
	if len(conflicts) > 0 {
		return idCheck{}, fmt.Errorf("%w, at offset %d of partition %.80q; replay the dead letter once that has finished, or purge it",
			errHeld, conflicts[0].RecordOffset, conflicts[0].PartitionName)
	}
	return x.found[l.ID], dbcall.Wrap("replay", err)
}

// search finds the copies for the dead letters that have the partition and group of l.
func (x *idIndex) search(ctx context.Context, l *queentype.DeadLetter) error {
	query := copiesQuery{Partition: l.Message.PartitionID, Group: cmp.Or(l.Group, queentype.DefaultGroup)}
	var letters []idCheck
	for i := range x.letters {
		if other := &x.letters[i]; other.Message.PartitionID == query.Partition && other.Group == l.Group {
			letters = append(letters, idCheck{Letter: other.ID, Hash: dedup.Of(other.Message.TransactionID)})
			query.Hashes = append(query.Hashes, letters[len(letters)-1].Hash)
		}
	}
	rows, err := store.Query[copyRow](ctx, x.db, store.ReplayCopiesSQL, store.Args{{"partition", query.Partition}, {"group", query.Group}, {"hashes", query.Hashes}})
	if err != nil {
		return err
	}
	var searched int64
	for _, row := range rows {
		if row.Index < 0 {
			searched = row.Offset
		} else {
			letters[row.Index].Copies = append(letters[row.Index].Copies, row.Offset)
		}
	}
	for _, letter := range letters {
		letter.Searched = searched
		x.found[letter.Letter] = letter
	}
	return nil
}
