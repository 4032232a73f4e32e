package reader

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"queenmq/dedup"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/record"
	"queenmq/queen/internal/segment"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Limits of FindID.
const (
	idMatchesMax     = 100
	idMatchReadsMax  = 16       // matches whose messages are read at once
	idPartitionsStep = 250      // partitions per query
	idPartitionsMany = 10_000   // partitions beyond this number are mostly small
	idLargeStep      = 1000     // partitions per query beyond idPartitionsMany
	idScanBytesMax   = 64 << 20 // messages read in search of a purged id
	idScanReadBytes  = 1 << 20
	idScanReadCost   = 32 << 10                          // charged per read, which limits the number of reads
	idScanRowsMax    = idScanBytesMax/idScanReadCost + 1 // more partitions than a scan can read
)

// FindID lists the copies of an id. It looks them up in the deduplication index, and then scans the
// messages that are older than the index. It stops early if ctx nears its deadline.
func (rd *Reader) FindID(ctx context.Context, q queentype.IDQuery) (queentype.IDSearch, error) {
	if len(q.ID) == 0 || len(q.ID) > queentype.IDBytesMax {
		return queentype.IDSearch{}, fmt.Errorf("%w: the id has %d bytes, must have 1 to %d", queentype.ErrInvalidRequest, len(q.ID), queentype.IDBytesMax)
	}
	late := NearsDeadline(ctx)
	result, rows, err := rd.findInIndex(ctx, q, late)
	if err != nil || !result.Complete {
		return result, err
	}
	older, complete, err := rd.scanForID(ctx, q, rows, result.Matches, late)
	if err != nil && len(result.Matches) == 0 { // otherwise an unreadable old message must not hide the matches
		return queentype.IDSearch{}, err
	}
	result.Matches, result.Complete = groupMatches(append(result.Matches, older...), rows), complete
	return result, nil
}

// findInIndex returns the copies in the index, and the rows of their partitions and of those with older messages.
// Complete refers to the index alone.
func (rd *Reader) findInIndex(ctx context.Context, q queentype.IDQuery, late func() bool) (result queentype.IDSearch, rows []store.IDRow, _ error) {
	span, wide, err := rd.spanToSearch(ctx, q)
	if err != nil {
		return result, nil, err
	}
	var original []store.IDRow
	if wide {
		original, err = rd.queueWideOriginal(ctx, span.Queue, q.ID)
		if err != nil {
			return result, nil, dbcall.Wrap("find an id", err)
		}
	}
	// Any other occurrence is older than the original, and not worth a long search.
	searched := original == nil || span.To-span.From <= idLargeStep
	if searched {
		rows, result.TimedOut, err = rd.indexedIDs(ctx, span, q.ID, late)
		if err != nil {
			return result, nil, err
		}
	}
	isOriginal := func(row store.IDRow) bool {
		return original != nil && row.Partition == original[0].Partition && row.Offset >= 0
	}
	if !slices.ContainsFunc(rows[:min(len(rows), idMatchesMax)], isOriginal) {
		rows = append(original, slices.DeleteFunc(rows, func(row store.IDRow) bool { return original != nil && row.Partition == original[0].Partition })...)
	}
	copies, all, err := rd.indexedCopies(ctx, span.Queue, q.ID, rows)
	if err != nil {
		return result, nil, err
	}
	matches, errs := make([]queentype.IDMatch, len(copies)), make([]error, len(copies))
	var reads errgroup.Group
	reads.SetLimit(idMatchReadsMax)
	for i, row := range copies {
		reads.Go(func() error {
			matches[i], errs[i] = rd.describeMatch(ctx, q.Queue, row)
			return nil
		})
	}
	_ = reads.Wait()
	for i, row := range copies {
		if errors.Is(errs[i], queentype.ErrUnknownPartition) {
			continue
		} else if errs[i] != nil {
			return queentype.IDSearch{}, nil, errs[i]
		}
		matches[i].QueueWide = isOriginal(row) && row.Until != nil
		result.Matches = append(result.Matches, matches[i])
	}
	result.Matches, result.Complete = groupMatches(result.Matches, rows), searched && all && !result.TimedOut
	return result, rows, nil
}

// indexedCopies returns the rows that have the id, and then their partitions' other copies, newest first.
// So the many copies of one partition cannot displace another partition. all is false if some were left out.
func (rd *Reader) indexedCopies(ctx context.Context, queue int64, id []byte, rows []store.IDRow) (copies []store.IDRow, all bool, _ error) {
	hits := slices.DeleteFunc(slices.Clone(rows), func(row store.IDRow) bool { return row.Offset < 0 })
	copies = slices.Clone(hits)
	for _, hit := range hits {
		if hit.Copies == 1 || len(copies) > idMatchesMax {
			continue
		}
		span := store.Span{Queue: queue, From: hit.Number, To: hit.Number + 1}
		others, err := rd.db.FindIDCopies(ctx, span, dedup.Of(id), generatedID(id), idMatchesMax+1)
		if err != nil {
			return nil, false, dbcall.Wrap("find an id", err)
		}
		others = slices.DeleteFunc(others, func(row store.IDRow) bool {
			return row.Offset < 0 || row.Offset == hit.Offset || row.Partition != hit.Partition // its number may have been reused
		})
		slices.SortFunc(others, func(a, b store.IDRow) int { return cmp.Compare(b.Offset, a.Offset) })
		copies = append(copies, others...)
	}
	return copies[:min(len(copies), idMatchesMax)], len(copies) <= idMatchesMax, nil
}

// groupMatches puts matches in the order of their partitions' rows. The first match of a partition decides
// what a push would do, so the others get its window.
func groupMatches(matches []queentype.IDMatch, rows []store.IDRow) (grouped []queentype.IDMatch) {
	for _, row := range rows {
		first := len(grouped)
		for _, m := range matches {
			if m.PartitionID != row.Partition {
				continue
			}
			if len(grouped) > first {
				m.DeduplicatedUntil, m.QueueWide = grouped[first].DeduplicatedUntil, grouped[first].QueueWide
			}
			grouped = append(grouped, m)
		}
	}
	return grouped
}

// generatedID returns nil unless id has the form of a generated one.
func generatedID(id []byte) *store.UID {
	if hi, lo, ok := segment.ParseID(id); ok {
		return &store.UID{Hi: hi, Lo: lo}
	}
	return nil
}

// NearsDeadline returns a function that reports whether only a fifth of the time of ctx is left.
func NearsDeadline(ctx context.Context) func() bool {
	deadline, limited := ctx.Deadline()
	stop := deadline.Add(-time.Until(deadline) / 5)
	return func() bool { return limited && time.Now().After(stop) }
}

// describeMatch checks whether the message of an indexed id still exists.
func (rd *Reader) describeMatch(ctx context.Context, queue string, row store.IDRow) (queentype.IDMatch, error) {
	match := queentype.IDMatch{
		Partition: row.Name, PartitionID: row.Partition, Offset: row.Offset,
		StoredAt: dbcall.TimeOrZero(row.StoredAt), DeduplicatedUntil: dbcall.TimeOrZero(row.Until), InTransaction: row.Open,
	}
	if row.Open {
		return match, nil
	}
	marks, err := rd.db.Marks(ctx, []int64{row.Partition})
	if err != nil || !marks[0].Found || row.Offset < marks[0].LogStart {
		return match, dbcall.Wrap("find an id", err)
	}
	if row.Offset >= marks[0].LastStable() {
		match.Stored = true
		return match, nil
	}
	messages, err := rd.fetchRetained(ctx, queentype.FetchItem{Queue: queue, Partition: row.Name, Offset: row.Offset, MaxBytes: 1, NoReadAhead: true})
	if len(messages) > 0 && messages[0].Offset == row.Offset {
		match.Stored, match.MessageID = true, messages[0].ID
	}
	return match, err
}

// spanToSearch returns the selected partitions, and whether the queue's ids are unique across all.
func (rd *Reader) spanToSearch(ctx context.Context, q queentype.IDQuery) (span store.Span, wide bool, _ error) {
	if err := queentype.ValidateName("queue", q.Queue); err != nil {
		return span, false, err
	}
	// The cached catalog may lack a partition that another broker has just created.
	queues, err := rd.db.Queues(ctx, []string{q.Queue}, nil)
	if err != nil {
		return span, false, dbcall.Wrap("find an id", err)
	}
	if len(queues) == 0 {
		return span, false, catalog.UnknownQueueError(queentype.QueueRef{Name: q.Queue})
	}
	span = store.Span{Queue: queues[0].ID, To: queues[0].Partitions}
	if q.Partition != "" {
		if err := rd.catalog.SyncDeletions(ctx); err != nil {
			return span, false, err
		}
		p, err := rd.catalog.PartitionByName(ctx, q.Queue, q.Partition)
		if err != nil {
			return span, false, err
		}
		span.From, span.To = int(p.Number), int(p.Number)+1
	}
	return span, queues[0].DedupQueueWide, nil
}

// queueWideOriginal returns the row of the partition whose message makes an id count in the whole queue, or nil.
func (rd *Reader) queueWideOriginal(ctx context.Context, queue int64, id []byte) ([]store.IDRow, error) {
	numbers, err := rd.db.FindIndexedIDs(ctx, queue, [][16]byte{dedup.Of(id)})
	if err != nil || len(numbers) == 0 {
		return nil, err
	}
	rows, err := rd.db.FindID(ctx, store.Span{Queue: queue, From: numbers[0], To: numbers[0] + 1}, dedup.Of(id), nil)
	if err != nil || len(rows) == 0 || rows[0].Offset < 0 {
		return nil, err
	}
	return rows, nil
}

// indexedIDs queries the index of a span of partitions. It keeps only one row of each kind more than
// FindID can use. timedOut means that it left partitions out because it was late.
func (rd *Reader) indexedIDs(ctx context.Context, all store.Span, id []byte, late func() bool) (kept []store.IDRow, timedOut bool, err error) {
	matches, unindexed := 0, 0
	timedOut, err = rd.queryIndex(ctx, all, id, late, func(rows []store.IDRow) (more bool, _ error) {
		for _, row := range rows {
			if row.Offset >= 0 {
				kept, matches = append(kept, row), matches+1
			} else if unindexed < idScanRowsMax {
				kept, unindexed = append(kept, row), unindexed+1
			}
		}
		return matches <= idMatchesMax, nil
	})
	return kept, timedOut, err
}

// SearchIndex passes the results of store.DB.FindID to visit, some partitions at a time. If the id counts
// in the whole queue, that is only its original. timedOut means that it stopped because it was late.
func (rd *Reader) SearchIndex(ctx context.Context, q queentype.IDQuery, late func() bool, visit func([]store.IDRow) (more bool, _ error)) (timedOut bool, _ error) {
	span, wide, err := rd.spanToSearch(ctx, q)
	if err != nil {
		return false, err
	}
	if wide && q.Partition == "" {
		original, err := rd.queueWideOriginal(ctx, span.Queue, q.ID)
		if err != nil {
			return false, dbcall.Wrap("find an id", err)
		}
		if original != nil {
			_, err = visit(original)
			return false, err
		}
	}
	return rd.queryIndex(ctx, span, q.ID, late, visit)
}

func (rd *Reader) queryIndex(ctx context.Context, all store.Span, id []byte, late func() bool, visit func([]store.IDRow) (more bool, _ error)) (timedOut bool, _ error) {
	for from, to := all.From, all.To; from < to; {
		span := store.Span{Queue: all.Queue, From: from, To: min(from+idPartitionsStep, to)}
		if from >= idPartitionsMany {
			span.To = min(from+idLargeStep, to)
		}
		rows, err := rd.db.FindID(ctx, span, dedup.Of(id), generatedID(id))
		if err != nil {
			return false, dbcall.Wrap("find an id", err)
		}
		more, err := visit(rows)
		if err != nil || !more || span.To == to {
			return false, err
		}
		following, err := rd.db.PartitionPage(ctx, span.Queue, span.To, 1) // numbers may have gaps
		if err != nil || len(following) == 0 {
			return false, dbcall.Wrap("find an id", err)
		}
		from = following[0].Number
		if late() {
			return true, nil
		}
	}
	return false, nil
}

// scanForID reads the messages below each partition's index, and returns the copies that known lacks, newest first.
// It begins with the partitions whose index has the id, because a copy is most likely there.
func (rd *Reader) scanForID(ctx context.Context, q queentype.IDQuery, rows []store.IDRow, known []queentype.IDMatch, late func() bool) (found []queentype.IDMatch, complete bool, _ error) {
	rows = slices.Clone(rows)
	slices.SortStableFunc(rows, func(a, b store.IDRow) int { return cmp.Compare(b.Copies, a.Copies) })
	budget := idScanBytesMax
	for _, row := range rows {
		for offset := row.LogStart; offset < row.IndexFrom; {
			budget -= idScanReadCost
			if budget < 0 || late() {
				return found, false, nil
			}
			messages, err := rd.fetchRetained(ctx, queentype.FetchItem{Queue: q.Queue, Partition: row.Name, Offset: offset, MaxBytes: idScanReadBytes})
			if err != nil && !errors.Is(err, queentype.ErrUnknownPartition) {
				return found, false, err
			}
			if len(messages) == 0 {
				break
			}
			for _, m := range messages {
				budget -= record.MessageSize(&m)
				offset = m.Offset + 1
				isKnown := func(k queentype.IDMatch) bool { return k.PartitionID == row.Partition && k.Offset == m.Offset }
				if m.Offset >= row.IndexFrom || !bytes.Equal(m.TransactionID, q.ID) || slices.ContainsFunc(known, isKnown) {
					continue
				}
				if len(known)+len(found) == idMatchesMax {
					return found, false, nil
				}
				found = slices.Insert(found, 0, queentype.IDMatch{
					Partition: row.Name, PartitionID: row.Partition, Offset: m.Offset, StoredAt: m.CreatedAt, Stored: true, MessageID: m.ID,
				})
			}
		}
	}
	return found, true, nil
}

// fetchRetained reads from an offset, or from the log start if that is higher. It returns
// ErrUnknownPartition if the partition has been deleted, but not its queue.
func (rd *Reader) fetchRetained(ctx context.Context, item queentype.FetchItem) ([]queentype.StoredMessage, error) {
	for {
		got, err := rd.Fetch(ctx, queentype.FetchRequest{Items: []queentype.FetchItem{item}, MaxBytes: item.MaxBytes})
		if err != nil {
			return nil, err
		}
		if errors.Is(got[0].Err, queentype.ErrUnknownQueue) { // a read cannot tell which was deleted
			_, err = rd.catalog.Queue(ctx, queentype.QueueRef{Name: item.Queue})
			return nil, cmp.Or(err, queentype.ErrUnknownPartition)
		}
		if !errors.Is(got[0].Err, queentype.ErrOffsetOutOfRange) || got[0].LogStart <= item.Offset {
			return got[0].Messages, got[0].Err
		}
		item.Offset = got[0].LogStart
	}
}

// GaplessEnds returns for each range an offset below which every offset of the range holds one
// message. It reads no message data, so the offset may be lower than necessary.
func (rd *Reader) GaplessEnds(ctx context.Context, ranges []store.OffsetRange) ([]int64, error) {
	ends, err := rd.db.GaplessEnds(ctx, ranges)
	return ends, dbcall.Wrap("count messages", err)
}
