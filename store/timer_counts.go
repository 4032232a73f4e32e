package store

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
)

// timerTotalsCounted limits the timers that TimerTotals reads.
const timerTotalsCounted = 100_000

// TimerTotals describes the timers of all queues.
type TimerTotals struct {
	Pending int64         // an estimate above 100,000
	Failing int64         // with a failed attempt; counted up to 100,000
	Overdue time.Duration // how long the oldest due timer has waited for its next attempt
}

// TimerTotals returns the totals of all timers. Its cost does not grow with their number.
func (db *DB) TimerTotals(ctx context.Context) (TimerTotals, error) {
	return only(Query[TimerTotals](ctx, db, timerTotalsSQL, Args{{"count_max", timerTotalsCounted}}))
}

// TimerQueues returns the names of up to rowsMax queues that have timers, in order, starting
// with the first name above after.
func (db *DB) TimerQueues(ctx context.Context, after string, rowsMax int) ([]string, error) {
	return Query[string](ctx, db, timerQueuesSQL, Args{{"limit", rowsMax}, {"after", after}})
}

// TimerCount is the number of timers of a queue.
type TimerCount struct {
	Queue   string
	Pending int
	Failing int // the pending timers with a failed attempt
}

// CountTimers counts up to countMax timers of each queue.
func (db *DB) CountTimers(ctx context.Context, queues []string, countMax int) ([]TimerCount, error) {
	return queryRows(ctx, db, timerCountsSQL, Args{{"queues", queues}, {"count_max", countMax}}, pgx.RowToStructByPos[TimerCount])
}
