package reader

import (
	"context"
	"errors"
	"fmt"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
)

// Changed lists the partitions that were written to. The results cover every write by any
// broker before safe, a time on the database clock. Pass safe as the next Since to miss no
// write.
func (rd *Reader) Changed(ctx context.Context, qs []queentype.ChangesQuery) (safe time.Time, out []queentype.Changes, err error) {
	safe, err = rd.db.SafeTime(ctx)
	if err != nil {
		return safe, nil, dbcall.Wrap("read the database time", err)
	}
	out = make([]queentype.Changes, len(qs))
	for i, q := range qs {
		if q.Limit < 1 || q.Limit > queentype.ChangesMax {
			out[i].Err = fmt.Errorf("%w: limit is %d, must be 1 to %d", queentype.ErrInvalidRequest, q.Limit, queentype.ChangesMax)
			continue
		}
		out[i], err = rd.changed(ctx, q)
		if err != nil {
			return safe, nil, err
		}
	}
	return safe, out, nil
}

func (rd *Reader) changed(ctx context.Context, q queentype.ChangesQuery) (c queentype.Changes, err error) {
	cached, err := rd.catalog.Queue(ctx, queentype.QueueRef{Name: q.Queue})
	if errors.Is(err, queentype.ErrUnknownQueue) {
		return queentype.Changes{Err: err}, nil
	}
	if err != nil {
		return c, err
	}
	var since *time.Time
	if !q.Since.IsZero() {
		since = &q.Since
	}
	rows, err := rd.db.ChangedPartitions(ctx, cached.ID, since, q.From, q.Limit+1)
	if err != nil {
		return c, dbcall.Wrap("list changed partitions", err)
	}
	if len(rows) > q.Limit {
		c.More = rows[q.Limit].Number
		rows = rows[:q.Limit]
	}
	for _, r := range rows {
		c.Partitions = append(c.Partitions, queentype.ChangedPartition{
			ID: r.ID, Number: r.Number, Name: r.Name, LogStart: r.LogStart, LastOffset: r.LastOffset, LastWriteAt: dbcall.TimeOrZero(r.LastWriteAt),
		})
	}
	return c, nil
}

// newestEntriesMax limits the entries of the feed that NewestWrites reads.
const newestEntriesMax = 5000

// NewestWrites returns up to limit partitions of a queue that were written last. With a position, it returns only
// those written after it. Its cost does not depend on the number of partitions.
func (rd *Reader) NewestWrites(ctx context.Context, queue string, after []int64, limit int) (queentype.NewestWrites, error) {
	cached, err := rd.catalog.Queue(ctx, queentype.QueueRef{Name: queue})
	if err != nil {
		return queentype.NewestWrites{}, err
	}
	got, err := rd.db.NewestWrites(ctx, cached.ID, after, newestEntriesMax, limit)
	if err != nil {
		return queentype.NewestWrites{}, dbcall.Wrap("find the newest writes", err)
	}
	w := queentype.NewestWrites{From: map[int]int64{}, Before: map[int]int64{}, Position: got.Position, More: got.More}
	for i, number := range got.Numbers {
		w.From[number], w.Before[number] = got.Starts[i], got.Ends[i]
	}
	return w, nil
}
