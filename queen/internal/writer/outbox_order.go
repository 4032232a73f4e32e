package writer

import (
	"context"
	"fmt"
	"math"
	"time"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/delay"
)

// A push from SQL gets its offset only when a broker publishes it. In a queue with order by key, a later push of
// the same key waits for that. The call that appends a row also deletes it, so a row that is gone has the lower offset.

const (
	outboxPollMin = 2 * time.Millisecond
	outboxPollMax = 50 * time.Millisecond
	outboxWaitMax = 10 * time.Second // the wait normally takes one poll of the outbox
)

type (
	outboxKeysQuery struct {
		Queue       string
		Keys        [][]byte
		Last, Since int64
		Epoch       int32
		Open        []int64
	}
	outboxKeysRow struct {
		Last, Since int64
		Epoch       int32
		Open        []int64
	}
)

// awaitOutbox returns once the committed pushes from SQL that have one of the keys are in the log.
func (w *Writer) awaitOutbox(ctx context.Context, q *catalog.Queue, keys [][]byte) error {
	if len(keys) == 0 {
		return nil
	}
	query, deadline := outboxKeysQuery{Queue: q.Name(), Keys: keys, Last: math.MaxInt64}, time.Now().Add(outboxWaitMax)
	for pause := outboxPollMin; ; pause = min(2*pause, outboxPollMax) {
		if h := q.Outbox.Load(); h != nil {
			query.Epoch, query.Since, query.Open = h.Epoch, h.Since, h.Open
		}
		var rows []outboxKeysRow
		if err := w.catalog.Retry(ctx, func(ctx context.Context) (err error) {
			rows, err = store.Query[outboxKeysRow](ctx, w.db, store.OutboxKeysSQL, store.Args{
				{"queue", query.Queue}, {"keys", query.Keys}, {"last", query.Last}, {"since", query.Since}, {"epoch", query.Epoch}, {"open", query.Open},
			})
			return err
		}); err != nil {
			return dbcall.Wrap("read the outbox", err)
		}
		row := rows[0]
		q.Outbox.Store(&catalog.OutboxHorizon{Epoch: row.Epoch, Since: row.Since, Open: row.Open})
		if row.Last == 0 {
			return nil
		}
		query.Last = row.Last // later rows need not come first
		delay.Sleep(ctx, pause)
		if ctx.Err() != nil || time.Now().After(deadline) {
			return fmt.Errorf("%w: an earlier message with the same key was pushed to %q from SQL, and still waits in the outbox; retry", queentype.ErrUnavailable, q.Name())
		}
	}
}
