package store

import (
	"cmp"
	"context"
	"math"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
)

// ScanCursor is the progress of a scan for a group's unfinished partitions. The zero value starts one.
//
// A scan reads what the group's checkpoint has not ruled out: the rows of unfinished_partitions, then
// the partitions that the checkpoint has yet to scan, then the feed after it. Without a valid checkpoint,
// it reads all partitions.
type ScanCursor struct {
	due      dueKey      // of the last row read; null once that part has ended
	scanFrom pgtype.Int4 // the next partition number; null likewise
	feed     FeedPosition

	// The scan ends with what existed at its start, however fast more arrives.
	newestPartition, endNumber, nextXact int64
}

// dueKey is a position among a group's rows of unfinished_partitions.
type dueKey struct {
	at        pgtype.Timestamptz
	partition pgtype.Int8
}

// Position returns a position after which the feed has all writes that the scan did not see.
func (c ScanCursor) Position() FeedPosition { return c.feed }

// ScanPage is the next part of a scan.
type ScanPage struct {
	Unfinished []UnfinishedPartition // roughly the oldest work first; a partition may be repeated
	Checked    int                   // partitions, finished ones included
	Next       ScanCursor
	More       bool
}

// UnfinishedPartition is a partition that a group could claim.
type UnfinishedPartition struct {
	PartitionRow
	In time.Duration // the time until it can be claimed, by the database's clock
}

// scanState is the row of the statement unfinished_scan that ends a page.
type scanState struct {
	checked                         pgtype.Int8
	due                             dueKey
	scanFrom                        pgtype.Int4
	endNumber                       pgtype.Int8
	snapshot                        pgtype.Text
	moreEntries                     pgtype.Bool
	xact, nextXact, newestPartition pgtype.Int8
}

// ScanUnfinished returns the next page of each selection's scan. It checks up to about limit partitions
// from each of the scan's three parts. A scan may omit partitions that wait for longer than horizon. The
// result is only a hint, and Claim decides.
func (db *DB) ScanUnfinished(ctx context.Context, selections []Selection, from []ScanCursor, limit int, horizon time.Duration) ([]ScanPage, error) {
	pages, states := make([]ScanPage, len(selections)), make([]scanState, len(selections))
	scan := func(row pgx.CollectableRow) (none struct{}, err error) {
		var i int
		var p nullablePartition
		var ms pgtype.Int8
		var s scanState
		if err := row.Scan(&i, &p.id, &p.number, &p.name, &p.logStart, &p.next, &ms, &s.checked, &s.due.at, &s.due.partition,
			&s.scanFrom, &s.endNumber, &s.snapshot, &s.moreEntries, &s.xact, &s.nextXact, &s.newestPartition); err != nil {
			return none, err
		}
		if page := &pages[i-1]; p.id.Valid {
			page.Unfinished = append(page.Unfinished, UnfinishedPartition{p.row(selections[i-1].Queue), time.Duration(ms.Int64) * time.Millisecond})
		} else {
			states[i-1] = s
		}
		return none, nil
	}
	_, epoch, err := queryWithEpoch(ctx, db, unfinishedScanSQL, namedArgs{
		{"queues", column(selections, func(s *Selection) int64 { return s.Queue })},
		{"groups", column(selections, func(s *Selection) string { return s.Group })},
		{"names", column(selections, func(s *Selection) string { return s.Partition })},
		{"positions", column(from, func(c *ScanCursor) string { return c.feed.snapshot })},
		{"due_ats", column(from, func(c *ScanCursor) pgtype.Timestamptz { return c.due.at })},
		{"due_partitions", column(from, func(c *ScanCursor) int64 { return c.due.partition.Int64 })},
		{"scan_froms", column(from, func(c *ScanCursor) pgtype.Int4 { return c.scanFrom })},
		{"limit", limit},
		{"horizon", horizon},
	}, scan)
	if err != nil {
		return nil, err
	}
	for i := range pages {
		page := &pages[i]
		page.Checked = int(states[i].checked.Int64)
		page.Next, page.More = from[i].after(&states[i], epoch)
		for n := range page.Unfinished {
			page.Unfinished[n].Incarnation = epoch
		}
	}
	return pages, nil
}

// after returns the cursor that follows a page, and whether the scan has more.
func (c ScanCursor) after(s *scanState, epoch int32) (next ScanCursor, more bool) {
	if c.feed.snapshot != "" && c.feed.epoch != epoch {
		return ScanCursor{}, true
	}
	next = ScanCursor{
		due: s.due, scanFrom: s.scanFrom, feed: FeedPosition{s.snapshot.String, epoch},
		newestPartition: cmp.Or(c.newestPartition, s.newestPartition.Int64), nextXact: cmp.Or(c.nextXact, s.nextXact.Int64),
		endNumber: cmp.Or(c.endNumber, s.endNumber.Int64),
	}
	if s.due.at.Valid && s.due.partition.Int64 > next.newestPartition {
		next.due.partition.Int64 = math.MaxInt64 // continue with the rows of later times
	}
	if int64(s.scanFrom.Int32) >= next.endNumber && !s.due.at.Valid {
		next.scanFrom.Valid = false
	}
	return next, s.due.at.Valid || s.scanFrom.Valid || s.moreEntries.Bool && s.xact.Int64 < next.nextXact
}

// Claimable is a partition in which a group has messages to claim after WaitMs.
type Claimable struct{ Partition, WaitMs, LogEnd int64 }

// UnfinishedAmong returns those of the partitions that a group could claim, now or later.
func (db *DB) UnfinishedAmong(ctx context.Context, group string, partitions []int64) ([]Claimable, error) {
	return query[Claimable](ctx, db, unfinishedAmongSQL, namedArgs{{"group", group}, {"partitions", partitions}})
}

// OrderByLastService returns the indexes of partitions, starting with the partition that has served the group least recently.
func (db *DB) OrderByLastService(ctx context.Context, group string, partitions []int64) ([]int, error) {
	return query[int](ctx, db, partitionsByLastServiceSQL, namedArgs{{"group", group}, {"partitions", partitions}})
}
