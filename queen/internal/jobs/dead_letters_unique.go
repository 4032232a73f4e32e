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

// heldError names the other job with a dead letter's id.
func heldError(partition string, offset int64) error {
	return fmt.Errorf("%w: the queue has dedupUntil=completed, and the group has another unfinished job with this id, "+
		"at offset %d of partition %.80q; replay the dead letter once that has finished, or purge it", queentype.ErrPolicy, offset, partition)
}

// idInPartition is the hash of a message id in a partition.
type idInPartition struct {
	Partition int64
	Hash      [16]byte
}

func idOf(l *queentype.DeadLetter) idInPartition {
	return idInPartition{l.Message.PartitionID, dedup.Of(l.Message.TransactionID)}
}

// idSearch has the messages with the ids of a group's dead letters. It takes no lock, so SQL searches the later messages under one.
type idSearch struct {
	copies   map[idInPartition][]int64 // offsets
	searched map[int64]int64           // by partition, the offset at which the search has ended
}

// idIndex searches for the ids of a page's dead letters, once for each group.
type idIndex struct {
	db      *store.DB
	letters []queentype.DeadLetter
	byGroup map[string]*idSearch
}

// addTo adds the arguments that check a dead letter's id. A nil index checks none.
func (x *idIndex) addTo(ctx context.Context, call *store.Replay, l *queentype.DeadLetter) error {
	if x == nil {
		return nil
	}
	if x.byGroup[l.Group] == nil {
		if err := x.search(ctx, l.Group); err != nil {
			return dbcall.Wrap("replay", err)
		}
	}
	found, id := x.byGroup[l.Group], idOf(l)
	call.Hashes, call.Searched = append(call.Hashes, id.Hash), append(call.Searched, found.searched[id.Partition])
	for _, offset := range found.copies[id] {
		if offset != l.Message.Offset {
			call.Copies = append(call.Copies, store.LetterCopy{Letter: l.ID, Offset: offset})
		}
	}
	return nil
}

func (x *idIndex) search(ctx context.Context, group string) error {
	found := &idSearch{map[idInPartition][]int64{}, map[int64]int64{}}
	var partitions []int64
	var hashes [][16]byte
	for i := range x.letters {
		id := idOf(&x.letters[i])
		if _, seen := found.copies[id]; !seen && x.letters[i].Group == group {
			found.copies[id] = nil
			partitions, hashes = append(partitions, id.Partition), append(hashes, id.Hash)
		}
	}
	rows, err := x.db.ReplayCopies(ctx, cmp.Or(group, queentype.DefaultGroup), partitions, hashes)
	if err != nil {
		return err
	}
	for _, row := range rows {
		if id := (idInPartition{row.Partition, row.Hash}); row.Hash != [16]byte{} {
			found.copies[id] = append(found.copies[id], row.Offset)
		} else {
			found.searched[row.Partition] = row.Offset
		}
	}
	x.byGroup[group] = found
	return nil
}
