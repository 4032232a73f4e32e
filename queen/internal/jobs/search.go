package jobs

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"queenmq/dedup"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/reader"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// The id index answers for as long as it has an id. An unfinished message can outlast that, so the
// group's unfinished messages below the index are read too: first those that it has begun, and then
// its backlog. The backlog is skipped once an unfinished copy is known, so that only the search for an
// old job that waits or has ended depends on it.

// Limits of a search.
const (
	copiesMax   = 100    // of one id in a partition's index
	backlogsMax = 10_000 // partitions whose backlog is read
	backlogStep = 10_000 // offsets per read
	startedStep = 128    // begun jobs whose ids are in memory at once
)

// search is the state of one search for an id.
type search struct {
	*scope
	ref    *queentype.JobRef
	late   func() bool
	copies map[place][]int64
	begun  bool // a copy below the index is begun and unfinished

	unindexed []backlog // of the partitions without the id in their index
	overflow  bool      // there are more than backlogsMax
}

// backlog is the offsets below a partition's index that may hold jobs that the group has not begun.
// It has passed those below next, so a job there can only be waiting for its key.
type backlog struct {
	place
	from, next, before int64
}

func backlogOf(row *store.IDRow, at store.JobPosition) backlog {
	return backlog{place{row.Partition, row.Name}, max(at.Lowest, row.LogStart), max(at.Next, row.LogStart), row.IndexFrom}
}

// search returns the offsets that have an id, by partition.
func (s *scope) search(ctx context.Context, ref *queentype.JobRef) (map[place][]int64, error) {
	q := &search{scope: s, ref: ref, late: reader.NearsDeadline(ctx), copies: map[place][]int64{}}
	var hits []store.IDRow
	timedOut, err := s.cfg.Reader.SearchIndex(ctx, queentype.IDQuery{Queue: ref.Queue, Partition: ref.Partition, ID: ref.ID}, q.late,
		func(rows []store.IDRow) (more bool, _ error) {
			var others []store.IDRow
			for _, row := range rows {
				if row.Offset >= 0 {
					hits = append(hits, row)
				} else {
					others = append(others, row)
				}
			}
			return len(hits) <= choicesMax, q.noteBacklogs(ctx, others)
		})
	for _, hit := range hits {
		q.add(place{hit.Partition, hit.Name}, hit.Offset)
	}
	switch {
	case err != nil || len(hits) > 1:
	case timedOut:
		err = q.incomplete()
	case len(hits) == 1:
		err = q.completeHit(ctx, &hits[0])
	default:
		err = q.searchUnindexed(ctx)
	}
	return q.copies, err
}

func (q *search) add(p place, offsets ...int64) { q.copies[p] = append(q.copies[p], offsets...) }

func (q *search) incomplete() error {
	if q.ref.Partition == "" {
		return fmt.Errorf("%w: queue %q has too many partitions or old messages to search for the id; name the partition", queentype.ErrInvalidRequest, q.ref.Queue)
	}
	return fmt.Errorf("%w: partition %q has too many old messages to search for the id; name the offset", queentype.ErrInvalidRequest, q.ref.Partition)
}

// noteBacklogs records the backlogs of partitions that have messages below their index.
func (q *search) noteBacklogs(ctx context.Context, rows []store.IDRow) error {
	if len(rows) == 0 || q.overflow {
		return nil
	}
	ids := make([]int64, len(rows))
	for i := range rows {
		ids[i] = rows[i].Partition
	}
	positions, err := q.cfg.DB.JobPositions(ctx, q.GroupQueue, ids)
	for i, at := range positions {
		if b := backlogOf(&rows[i], at); b.from < b.before {
			q.unindexed = append(q.unindexed, b)
		}
	}
	q.overflow = len(q.unindexed) > backlogsMax
	return dbcall.Wrap("find a job", err)
}

// completeHit adds the other copies that matter, if the index of one partition has the id.
func (q *search) completeHit(ctx context.Context, hit *store.IDRow) error {
	if hit.Open {
		return fmt.Errorf("%w: the message %.80q is in an open Kafka transaction, and no job until that commits", queentype.ErrUnresolvable, q.ref.ID)
	}
	p := place{hit.Partition, hit.Name}
	positions, err := q.cfg.DB.JobPositions(ctx, q.GroupQueue, []int64{p.id})
	if err != nil {
		return dbcall.Wrap("find a job", err)
	}
	at := positions[0]
	copies, err := q.indexedCopies(ctx, p.id, q.ref.ID, min(at.Lowest, hit.Offset), copiesMax)
	if err != nil {
		return err
	}
	q.add(p, copies...)
	rows, err := q.cfg.DB.JobStates(ctx, store.ShareKey{Partition: p.id, Group: q.Group}, q.copies[p])
	if err != nil {
		return dbcall.Wrap("find a job", err)
	}
	open := slices.ContainsFunc(rows, func(r store.JobRow) bool { return unfinished(queentype.JobState(r.State)) })
	switch {
	case !open && q.ref.Partition == "":
		err = q.searchStarted(ctx, 0)
	case at.Lowest < hit.IndexFrom:
		err = q.searchStarted(ctx, p.id)
	}
	if open || q.begun || err != nil {
		return err
	}
	return q.searchBacklogs(ctx, append(q.unindexed, backlogOf(hit, at)))
}

// indexedCopies returns up to limit offsets of an id in a partition's index, from an offset on.
func (s *scope) indexedCopies(ctx context.Context, partition int64, id []byte, from int64, limit int) (offsets []int64, _ error) {
	var uids []store.UID
	if hi, lo, ok := segment.ParseID(id); ok {
		uids = []store.UID{{Hi: hi, Lo: lo}}
	}
	for len(offsets) < limit {
		byHash, byUID, err := s.cfg.DB.ResolveIDs(ctx, partition, from, [][16]byte{dedup.Of(id)}, uids)
		found := slices.DeleteFunc(append(byHash, byUID...), func(o int64) bool { return o < 0 })
		if len(found) == 0 {
			return offsets, dbcall.Wrap("find a job", err)
		}
		offsets = append(offsets, slices.Min(found))
		from = slices.Min(found) + 1
	}
	return offsets, nil
}

// searchUnindexed searches for an id that has left the index.
func (q *search) searchUnindexed(ctx context.Context) error {
	var only int64
	if q.ref.Partition != "" {
		p, err := q.cfg.Catalog.PartitionByName(ctx, q.ref.Queue, q.ref.Partition)
		if err != nil {
			return err
		}
		only = p.ID
	}
	if err := q.searchStarted(ctx, only); err != nil || len(q.copies) > 0 {
		return err
	}
	letters, _, err := q.cfg.DeadLetters.DeadLetters(ctx, queentype.DeadQuery{
		Queue: q.ref.Queue, Filter: queentype.Filter{Partition: q.ref.Partition}, Group: new(q.groupName()),
		TransactionID: q.ref.ID, Limit: copiesMax, SkipCount: true,
	})
	if err != nil {
		return err
	}
	for i := range letters {
		m := &letters[i].Message
		q.add(place{m.PartitionID, m.Partition}, m.Offset)
	}
	if err := q.searchBacklogs(ctx, q.unindexed); err != nil {
		return err
	}
	if len(q.copies) > 0 {
		return nil
	}
	return q.searchFinished(ctx)
}

// searchStarted reads the jobs below the index that the group has begun, in one partition or with 0 in all.
func (q *search) searchStarted(ctx context.Context, only int64) error {
	for from := [2]int64{only, 0}; ; {
		if q.late() {
			return q.incomplete()
		}
		rows, err := q.cfg.DB.UnindexedJobs(ctx, q.GroupQueue, only, from, queentype.JobPageMax)
		if err != nil {
			return dbcall.Wrap("find a job", err)
		}
		for step := range slices.Chunk(rows, startedStep) {
			jobs, err := q.describeStarted(ctx, step)
			if err != nil {
				return err
			}
			for i := range jobs {
				if j := &jobs[i]; bytes.Equal(j.ID, q.ref.ID) {
					q.add(place{j.PartitionID, j.Partition}, j.Offset)
					q.begun = q.begun || unfinished(j.State)
				}
			}
		}
		if len(rows) < queentype.JobPageMax {
			return nil
		}
		last := rows[len(rows)-1]
		from = [2]int64{last.Partition, last.Offset + 1}
	}
}

func (q *search) searchBacklogs(ctx context.Context, backlogs []backlog) error {
	if q.overflow {
		return q.incomplete()
	}
	passed := false
	for _, b := range backlogs {
		passed = passed || b.from < min(b.next, b.before)
		if err := q.searchBacklog(ctx, b); err != nil {
			return err
		}
	}
	if !passed {
		return nil
	}
	var only int64
	if len(backlogs) == 1 {
		only = backlogs[0].id
	}
	return q.searchStarted(ctx, only) // a job that waited for its key may have begun meanwhile
}

// searchBacklog reads a backlog up to the first step that has the id.
func (q *search) searchBacklog(ctx context.Context, b backlog) (err error) {
	for found := false; b.from < b.before && !found && err == nil; {
		if q.late() {
			return q.incomplete()
		}
		step := [2]int64{b.from, min(b.from+backlogStep, b.before) - 1}
		var waiting []int64
		if b.from < b.next {
			waiting, err = q.cfg.DB.PassedOffsets(ctx, q.in(b.id), b.from, min(b.next, b.before), backlogStep)
			if err != nil {
				return dbcall.Wrap("find a job", err)
			}
			if len(waiting) == 0 {
				b.from = b.next
				continue
			}
			step = [2]int64{waiting[0], waiting[len(waiting)-1]}
		}
		err = q.cfg.Reader.ScanIDs(ctx, b.id, [][2]int64{step}, func(m queentype.StoredMessage) {
			if bytes.Equal(m.TransactionID, q.ref.ID) && (waiting == nil || slices.Contains(waiting, m.Offset)) {
				q.add(b.place, m.Offset)
				found = true
			}
		})
		b.from = step[1] + 1
	}
	return err
}

// searchFinished searches as queen find does, which reads a limited number of old messages.
func (q *search) searchFinished(ctx context.Context) error {
	found, err := q.cfg.Reader.FindID(ctx, queentype.IDQuery{Queue: q.ref.Queue, Partition: q.ref.Partition, ID: q.ref.ID})
	for _, m := range found.Matches {
		if !m.InTransaction {
			q.add(place{m.PartitionID, m.Partition}, m.Offset)
		}
	}
	if err == nil && len(q.copies) == 0 && !found.Complete {
		return fmt.Errorf("%w: queue %q has no unfinished job or dead letter %.80q; %w", queentype.ErrUnresolvable, q.ref.Queue, q.ref.ID, errUnsearched)
	}
	return err
}
