package store

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"queenmq/store/internal/pgbinary"
)

// TimerOp schedules or cancels a timer; see schema/functions/timers/timers_apply.sql.
type TimerOp struct {
	Op        string  `json:"op"` // schedule, cancel
	Queue     string  `json:"queue"`
	Key       string  `json:"key"`
	Partition *string `json:"partition,omitempty"` // nil routes it like a push without a partition
	ID        []byte  `json:"txn,omitempty"`       // the message's transactionId
	Payload   []byte  `json:"payload"`
	IDHi      int64   `json:"hi"` // the message id, which identifies this scheduling of the key
	IDLo      int64   `json:"lo"`
	DelayMs   int64   `json:"delay"` // from now, by the database's clock; a negative delay is due at once
	// At, unless zero, is the earliest due time.
	At        time.Time `json:"at,omitzero"`
	RecordKey []byte    `json:"record_key,omitzero"`
	Headers   [][]byte  `json:"headers,omitempty"` // name, value, name, value and so on
	Author    []byte    `json:"author,omitempty"`  // in a format that only the engine knows
	// StoredUntil, unless zero, is when the queue will forget ID, which it has already.
	StoredUntil time.Time `json:"stored_until,omitzero"`

	// Repeat, unless nil, is the rule of a repeating timer, in a format that only the engine knows. Its first time
	// is the first of Times that is still ahead, or without Times, DelayMs from now.
	Repeat []byte      `json:"repeat,omitempty"`
	Times  []time.Time `json:"times,omitempty"`
}

// TimerLockedError means that another transaction holds the timer of an operation. Nothing was changed.
type TimerLockedError struct {
	Op int `json:"locked"` // the operation's index
}

// Error implements error.
func (e *TimerLockedError) Error() string {
	return fmt.Sprintf("another transaction holds the timer of operation %d", e.Op)
}

// Unwrap returns ErrUnavailable, because the call can be retried.
func (e *TimerLockedError) Unwrap() error { return ErrUnavailable }

// TimerResult is the result of a TimerOp.
type TimerResult struct {
	Status  string `json:"status"`  // scheduled, rescheduled, unchanged, cancelled, absent
	Deliver *int64 `json:"deliver"` // the due time of the scheduled or cancelled timer, in Unix µs
	IDHi    int64  `json:"hi"`      // the message id of an unchanged timer
	IDLo    int64  `json:"lo"`
	ID      []byte `json:"txn"` // the transactionId of an unchanged timer that fires once
}

// Timers schedules and cancels timers in one autocommit call. After ErrOutcomeUnknown, a retry with
// the same call id returns the first attempt's result. It waits only briefly for a timer's row, and
// then returns a *TimerLockedError.
func (db *DB) Timers(ctx context.Context, call uuid.UUID, ops []TimerOp) ([]TimerResult, error) {
	text, err := json.Marshal(ops)
	if err != nil {
		return nil, fmt.Errorf("timers: %w", err)
	}
	response, err := only(query[[]byte](ctx, db, timersCallSQL, namedArgs{{"call", call}, {"ops", text}, {"deadline", deadlineOf(ctx, text)}}))
	if err != nil {
		return nil, err
	}
	if locked := new(TimerLockedError); response[0] == '{' {
		return nil, cmp.Or(json.Unmarshal(response, locked), error(locked))
	}
	var out []TimerResult
	if err := json.Unmarshal(response, &out); err != nil {
		return nil, fmt.Errorf("timers: %w", err)
	}
	return out, nil
}

// DueTimer is a timer that is next to fire.
type DueTimer struct {
	Queue, Key     string
	Partition      *string
	ID             []byte
	Payload        []byte // set only if the timer is due
	IDHi, IDLo     int64
	Attempts       int
	Wait           time.Duration // the time until it is due; 0 or less if it is due
	DueAt          time.Time
	RecordKey      []byte   // set only if the timer is due
	Headers        [][]byte // as in TimerOp; set only if the timer is due
	Size           int      // the bytes that count against TimerQuery.BytesMax
	TooManyHeaders bool     // the timer is due, but its message was not read

	DeliverAt time.Time // the time for which it was scheduled; failed attempts make DueAt later
	Repeat    []byte    // as in TimerOp; set only if the timer is due
	Author    []byte    // likewise
}

// TimerQuery selects timers by due time. A zero bound does not apply.
type TimerQuery struct {
	Since, Within time.Duration // before and after now
	After         time.Time
	// Queues lists the queues to skip, or with Only, the queues to read.
	Queues  []string
	Only    bool
	RowsMax int
	// Queue selects the due timers of one queue that follow After and AfterKey, by due time and
	// key. It reads no other timer. Since, Within, Queues and Only then do not apply.
	Queue, AfterKey string
	// BytesMax ends the list with the timer that reaches it. Each header counts HeaderOverhead
	// besides its contents.
	BytesMax, HeaderOverhead int
	HeadersMax               int // a timer with more headers is returned as TooManyHeaders
}

// FindDueTimers lists the matching timers that are next to fire. It omits the timers that an open
// transaction has cancelled or replaced.
func (db *DB) FindDueTimers(ctx context.Context, q TimerQuery) ([]DueTimer, error) {
	return queryRows(ctx, db, timersDueSQL, namedArgs{
		{"since_ms", orNull(q.Since.Milliseconds())},
		{"limit", q.RowsMax},
		{"queues", append([]string{}, q.Queues...)},
		{"only", q.Only},
		{"after", orNull(q.After)},
		{"within_ms", orNull(q.Within.Milliseconds())},
		{"queue", orNull(q.Queue)},
		{"after_key", q.AfterKey},
		{"bytes", orNull(q.BytesMax)},
		{"headers_max", orNull(q.HeadersMax)},
		{"header_overhead", q.HeaderOverhead},
	}, scanDueTimer)
}

func scanDueTimer(row pgx.CollectableRow) (t DueTimer, err error) {
	var wait int64
	err = row.Scan(&t.Queue, &t.Key, &t.Partition, &t.ID, &t.Payload, &t.RecordKey, &t.Headers, &t.IDHi, &t.IDLo, &t.Attempts, &wait, &t.DueAt, &t.Size, &t.TooManyHeaders,
		&t.DeliverAt)
	t.Repeat, t.ID, t.Headers = unpackRepeating(t.ID, t.Headers)
	t.Headers, t.Author = unpackAuthor(t.Headers)
	t.Wait = time.Duration(wait) * time.Millisecond
	return t, err
}

// unpackRepeating reads the columns txn and headers, in which a repeating timer also has its rule. See
// schema/functions/timers/README.md.
func unpackRepeating(txn []byte, elements [][]byte) (rule, id []byte, headers [][]byte) {
	if len(txn) > 0 || len(elements) < 3 {
		return nil, txn, elements
	}
	return elements[0], elements[1], elements[3:]
}

// unpackAuthor splits off the element that follows the names and values of the headers, if there is one.
func unpackAuthor(elements [][]byte) (headers [][]byte, author []byte) {
	if len(elements)%2 == 0 {
		return elements, nil
	}
	return elements[:len(elements)-1], elements[len(elements)-1]
}

// FiringTimer is a timer with the segment that holds its message. The segment's id base is the
// timer's message id.
type FiringTimer struct {
	Queue, Key string
	Segment    Segment

	// A repeating timer moves to the time Next and gets a new message id. Without Next, it does not fire.
	Next               time.Time
	NextIDHi, NextIDLo int64
}

// FireTimers appends the messages of due timers and deletes or moves the timers, in one autocommit call.
// The timers must be sorted by partition. res holds the result that Append would return for each. fired
// is false for a timer that was deleted, rescheduled, locked or not due. After ErrOutcomeUnknown, a
// retry fires only the timers that the first attempt did not.
//
// It reports SegmentBusy for a partition that stays locked for wait. Zero sets no limit.
func (db *DB) FireTimers(ctx context.Context, timers []FiringTimer, wait time.Duration) (res []SegmentResult, fired []bool, err error) {
	conn, err := db.acquire(ctx, timersFireSQL)
	if err != nil {
		return nil, nil, err
	}
	defer conn.Release()
	epoch := incarnationOf(conn.Conn()).Epoch
	rows, err := conn.Query(ctx, timersFireSQL.text, fireArgs(timers, epoch, wait)...)
	if err == nil {
		res, err = pgx.CollectRows(rows, func(row pgx.CollectableRow) (r SegmentResult, err error) {
			var status *int16
			var base, end, next, start, open, abort *int64
			var window *int32
			var created *time.Time
			err = row.Scan(&status, &base, &end, &next, &start, &window, &created, &open, &abort)
			if err != nil {
				return r, err
			}
			r.Txn = txnMarks(orMinus1(open), orMinus1(abort))
			fired = append(fired, status != nil)
			r.Base, r.End, r.Next, r.LogStart, r.Epoch = orMinus1(base), orMinus1(end), orMinus1(next), orMinus1(start), epoch
			if status != nil {
				r.Status = SegmentStatus(*status)
			}
			if created != nil {
				r.CreatedAt = *created
			}
			if window != nil {
				r.WindowSeconds = *window
			}
			r.Verdicts, r.Offsets = []PartVerdict{PartStored}, []int64{r.Base}
			return r, nil
		})
	}
	if err := db.callError(timersFireSQL, conn.Conn(), err); err != nil {
		return nil, nil, err
	}
	return res, fired, nil
}

func fireArgs(timers []FiringTimer, epoch int32, wait time.Duration) []any {
	n := len(timers)
	queue, key := make([]string, n), make([]string, n)
	hi, lo, partition, known, verified := make([]int64, n), make([]int64, n), make([]int64, n), make([]int64, n), make([]int64, n)
	window, header, data := make([]int32, n), make([][]byte, n), make([][]byte, n)
	hash, bytes, size, maxTS := make(pgbinary.UUIDArray, n), make([]int32, n), make([]int32, n), make([]int64, n)
	uidHi, uidLo, count := make([]*int64, n), make([]*int64, n), make([]int32, n)
	source, ttl := make([]string, n), make([]int64, n)
	spanSeg, spanFrom, spanTo, asOf := []int32{}, []int64{}, []int64{}, int64(0)
	for i := range timers {
		s := &timers[i].Segment
		queue[i], key[i], hi[i], lo[i] = timers[i].Queue, timers[i].Key, s.IDHi, s.IDLo
		partition[i], window[i], header[i], data[i], verified[i] = s.Partition, s.Window, s.Header, s.Data, -1
		maxTS[i], count[i], source[i] = s.Parts[0].MaxTimestamp, s.PartitionCount, s.Source
		if len(s.Hashes) > 0 {
			hash[i] = s.Hashes[0]
		}
		if len(s.TTLs) > 0 {
			ttl[i] = s.TTLs[0]
		}
		bytes[i], size[i] = s.Parts[0].Bytes, s.Parts[0].served()
		if len(s.UIDs) > 0 {
			uidHi[i], uidLo[i] = &s.UIDs[0].Hi, &s.UIDs[0].Lo
		}
		if s.Epoch != epoch {
			continue // the cached state belongs to another database epoch
		}
		known[i], verified[i], asOf = s.Known, s.Verified, max(asOf, s.AsOf)
		for _, sp := range disjoint(s.Suspects) {
			spanSeg, spanFrom, spanTo = append(spanSeg, int32(i+1)), append(spanFrom, sp.From), append(spanTo, sp.To)
		}
	}
	return timersFireSQL.bind(namedArgs{
		{"queue", queue},
		{"key", key},
		{"hi", hi},
		{"lo", lo},
		{"epoch", epoch},
		{"partition", partition},
		{"topic", pgbinary.UUIDArray(column(timers, func(t *FiringTimer) [16]byte { return t.Segment.TopicID }))},
		{"name", column(timers, func(t *FiringTimer) string { return t.Segment.PartitionName })},
		{"known", known},
		{"window", window},
		{"verified", verified},
		{"header", header},
		{"data", data},
		{"hash", hash},
		{"bytes", bytes},
		{"size", size},
		{"max_ts", maxTS},
		{"uid_hi", uidHi},
		{"uid_lo", uidLo},
		{"span_segment", spanSeg},
		{"span_from", spanFrom},
		{"span_to", spanTo},
		{"as_of", asOf},
		{"count", count},
		{"source", source},
		{"ttl", ttl},
		{"next", column(timers, func(t *FiringTimer) pgtype.Timestamptz {
			return pgtype.Timestamptz{Time: t.Next, Valid: !t.Next.IsZero()}
		})},
		{"next_hi", column(timers, func(t *FiringTimer) int64 { return t.NextIDHi })},
		{"next_lo", column(timers, func(t *FiringTimer) int64 { return t.NextIDLo })},
		{"wait_ms", orNull(wait.Milliseconds())},
	})
}

// TimerDelay asks DelayTimers to postpone a timer until By from now, for the reason Why.
type TimerDelay struct {
	Timer DueTimer
	By    time.Duration
	Why   string
}

// DelayTimers postpones timers whose messages cannot be stored, and records the reasons. It skips
// a timer that is locked or has been rescheduled.
func (db *DB) DelayTimers(ctx context.Context, delays []TimerDelay) error {
	_, err := query[struct{}](ctx, db, timerDelaySQL, namedArgs{
		{"queues", column(delays, func(d *TimerDelay) string { return d.Timer.Queue })},
		{"keys", column(delays, func(d *TimerDelay) string { return d.Timer.Key })},
		{"id_hi", column(delays, func(d *TimerDelay) int64 { return d.Timer.IDHi })},
		{"id_lo", column(delays, func(d *TimerDelay) int64 { return d.Timer.IDLo })},
		{"by", column(delays, func(d *TimerDelay) int64 { return d.By.Milliseconds() })},
		{"errors", column(delays, func(d *TimerDelay) string { return d.Why })},
	})
	return err
}

// RecordTimerFailure records why some timers of one queue did not fire. They stay due, and so keep
// their order.
func (db *DB) RecordTimerFailure(ctx context.Context, timers []DueTimer, why string) error {
	var queue string
	var keys []string
	var ids []int64
	for _, t := range timers {
		queue, keys, ids = t.Queue, append(keys, t.Key), append(ids, t.IDLo)
	}
	_, err := query[struct{}](ctx, db, timersFailedSQL, namedArgs{{"queue", queue}, {"keys", keys}, {"ids", ids}, {"error", why}})
	return err
}

// TimerRow is a timer that has not fired.
type TimerRow struct {
	Key        string
	Partition  *string
	ID         []byte
	Payload    []byte // only Timer sets it
	IDHi, IDLo int64
	DeliverAt  time.Time
	Attempts   int
	LastError  *string
	RecordKey  []byte   // ListTimers returns a key as empty
	Headers    [][]byte // as in TimerOp; only Timer sets them
	Repeat     []byte   // as in TimerOp
}

func scanTimerRow(row pgx.CollectableRow) (t TimerRow, err error) {
	err = row.Scan(&t.Key, &t.Partition, &t.ID, &t.Payload, &t.RecordKey, &t.Headers, &t.IDHi, &t.IDLo, &t.DeliverAt, &t.Attempts, &t.LastError)
	t.Repeat, t.ID, t.Headers = unpackRepeating(t.ID, t.Headers)
	t.Headers, _ = unpackAuthor(t.Headers)
	return t, err
}

// Timer returns one timer, or ErrNotFound.
func (db *DB) Timer(ctx context.Context, queue, key string) (TimerRow, error) {
	return only(queryRows(ctx, db, timerFindSQL, namedArgs{{"queue", queue}, {"key", key}}, scanTimerRow))
}

// ListTimers lists up to rowsMax timers of a queue with keys above after, in key order.
func (db *DB) ListTimers(ctx context.Context, queue, after string, rowsMax int) ([]TimerRow, error) {
	return queryRows(ctx, db, timerListSQL, namedArgs{{"queue", queue}, {"after", after}, {"limit", rowsMax}}, scanTimerRow)
}

// ListFailingTimers is ListTimers for the timers with a failed attempt.
func (db *DB) ListFailingTimers(ctx context.Context, queue, after string, rowsMax int) ([]TimerRow, error) {
	return queryRows(ctx, db, timerListFailingSQL, namedArgs{{"queue", queue}, {"after", after}, {"limit", rowsMax}}, scanTimerRow)
}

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
	return only(query[TimerTotals](ctx, db, timerTotalsSQL, namedArgs{{"count_max", timerTotalsCounted}}))
}

// TimerQueues returns the names of up to rowsMax queues that have timers, in order, starting
// with the first name above after.
func (db *DB) TimerQueues(ctx context.Context, after string, rowsMax int) ([]string, error) {
	return query[string](ctx, db, timerQueuesSQL, namedArgs{{"limit", rowsMax}, {"after", after}})
}

// TimerCount is the number of timers of a queue.
type TimerCount struct {
	Queue   string
	Pending int
	Failing int // the pending timers with a failed attempt
}

// CountTimers counts up to countMax timers of each queue.
func (db *DB) CountTimers(ctx context.Context, queues []string, countMax int) ([]TimerCount, error) {
	return queryRows(ctx, db, timerCountsSQL, namedArgs{{"queues", queues}, {"count_max", countMax}}, pgx.RowToStructByPos[TimerCount])
}

// FoundTimer is a result of FindTimers.
type FoundTimer struct {
	Key       string
	DeliverAt time.Time
	HasID     bool // otherwise it was found by its key
}

// FindTimers returns up to limit timers whose message will have an id, and the timer that has the key, unless that is nil.
// Unless partition is empty, the former leave out the timers that name another partition.
func (db *DB) FindTimers(ctx context.Context, queue, partition string, id []byte, key *string, limit int) ([]FoundTimer, error) {
	return query[FoundTimer](ctx, db, timerByIDSQL, namedArgs{
		{"queue", queue}, {"id", id}, {"key", key}, {"partition", partition}, {"limit", limit},
	})
}

// RemainingTimers returns those of the keys whose timers still exist.
func (db *DB) RemainingTimers(ctx context.Context, queue string, keys []string) ([]string, error) {
	return query[string](ctx, db, timersRemainingSQL, namedArgs{{"queue", queue}, {"keys", keys}})
}

// TimerPosition is a place in the firing order of a queue.
type TimerPosition struct {
	Due time.Time
	Key string
}

// TimerSkip selects up to Limit due timers that directly follow a position, for as long as they have a partition name and,
// unless that is nil, a record key.
type TimerSkip struct {
	Queue     string
	After     TimerPosition
	Partition *string
	RecordKey []byte
	Limit     int
}

// SkipTimers returns the position of the last selected timer. It returns q.After if there is none, and with an error.
func (db *DB) SkipTimers(ctx context.Context, q TimerSkip) (TimerPosition, error) {
	rows, err := query[TimerPosition](ctx, db, timersSkipSQL, namedArgs{
		{"queue", q.Queue},
		{"after", q.After.Due},
		{"after_key", q.After.Key},
		{"partition", q.Partition},
		{"record_key", q.RecordKey},
		{"limit", q.Limit},
	})
	if len(rows) == 0 {
		return q.After, err
	}
	return rows[0], nil
}

// TimerClocks returns, for each timer, the time after which a new cron expression starts. That is now, or the timer's last firing if
// the clock has gone back since.
func (db *DB) TimerClocks(ctx context.Context, queues, keys []string) ([]time.Time, error) {
	return query[time.Time](ctx, db, timerClocksSQL, namedArgs{{"queues", queues}, {"keys", keys}})
}
