//go:build bench

package perf

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
)

const (
	outboxWriters = 8
	outboxPush    = `SELECT queen.push('events', $1::jsonb, transaction_id => $2)`
	outboxInsert  = `INSERT INTO events (queue, payload, transaction_id) VALUES ('events', $1, $2)`
)

var outboxPayload = `{"order": 9137, "note": "` + strings.Repeat("x", 173) + `"}` // 200 bytes

// outboxBench is an application that shares a database with one broker.
type outboxBench struct {
	*testing.T
	broker  *broker.Process
	dir     string
	admin   *pgx.Conn
	writers []*pgx.Conn
	span    time.Duration // of one run
	ids     atomic.Int64
}

// TestOutboxBench prints the figures of make bench NAME=outbox. It fails only if messages are
// lost or repeated.
func TestOutboxBench(t *testing.T) {
	run := func(name string, measure func(*outboxBench)) {
		t.Run(name, func(t *testing.T) {
			b := &outboxBench{T: t, dir: broker.TempDataDir(t)}
			b.span = b.duration("OUTBOX_TIME", "3s")
			b.broker = harness.Start(t, broker.Config{DataDir: b.dir})
			b.admin = harness.Database(t.Context(), t, b.dir)
			for range outboxWriters {
				b.writers = append(b.writers, harness.Database(t.Context(), t, b.dir))
			}
			b.exec(b.admin, `CREATE TABLE public.orders (id bigint PRIMARY KEY, state text);
				CREATE TABLE public.events (id bigserial PRIMARY KEY, queue text, payload jsonb, transaction_id text)`)
			b.transact(b.admin, outboxPush)
			b.drain()
			measure(b)
		})
	}
	run("throughput", (*outboxBench).throughput)
	run("latency", func(b *outboxBench) { b.latency("") })
	run("backlog", (*outboxBench).backlog)
	run("snapshot", (*outboxBench).snapshot)
}

func (b *outboxBench) duration(variable, otherwise string) time.Duration {
	d, err := time.ParseDuration(cmp.Or(os.Getenv(variable), otherwise))
	if err != nil {
		b.Fatal(err)
	}
	return d
}

func (b *outboxBench) exec(conn *pgx.Conn, sql string, args ...any) {
	if _, err := conn.Exec(b.Context(), sql, args...); err != nil {
		b.Error(err)
	}
}

func (b *outboxBench) transact(conn *pgx.Conn, publish string) {
	id := b.ids.Add(1)
	b.exec(conn, `BEGIN`)
	b.exec(conn, `INSERT INTO orders VALUES ($1, 'paid')`, id)
	b.exec(conn, publish, outboxPayload, fmt.Sprint("order-", id))
	b.exec(conn, `COMMIT`)
}

// drain waits until every pushed message is in the log, and returns how many were not at first.
// It does not count the outbox, whose dead rows would distort the measurement.
func (b *outboxBench) drain() (behind int64) {
	for ctx := harness.Within(b.T, harness.CaseMax); ; <-time.After(10 * time.Millisecond) {
		var n int64
		err := b.admin.QueryRow(ctx, `SELECT last_value - (SELECT COALESCE(sum(end_offset), 0)::bigint FROM queen.partition_info)
			FROM queen.outbox_pending_id_seq`).Scan(&n)
		if err != nil || n < 0 {
			b.Fatalf("%d messages are unpublished: %v", n, err)
		}
		behind = max(behind, n)
		if n == 0 {
			return behind
		}
	}
}

// saturate runs all writers without pause, and returns the transactions per second.
func (b *outboxBench) saturate(publish string, span time.Duration) float64 {
	began, before := time.Now(), b.ids.Load()
	var wg sync.WaitGroup
	for _, conn := range b.writers {
		wg.Go(func() {
			for time.Since(began) < span && !b.Failed() {
				b.transact(conn, publish)
			}
		})
	}
	wg.Wait()
	return float64(b.ids.Load()-before) / time.Since(began).Seconds()
}

func (b *outboxBench) throughput() {
	var ratios []float64
	for range 5 {
		plain, pushed := b.saturate(outboxInsert, b.span), b.saturate(outboxPush, b.span)
		b.Logf("INSERT %.0f/s, push %.0f/s, backlog at the end %d", plain, pushed, b.drain())
		ratios = append(ratios, pushed/plain)
	}
	slices.Sort(ratios)
	harness.Figure(b.T, "Transactions with `push` against a plain `INSERT`, 8 writers", "%.2f (%.2f–%.2f)", ratios[2], ratios[0], ratios[4])
}

// latency measures from just before COMMIT is sent until a Kafka consumer has the record.
func (b *outboxBench) latency(when string) {
	const rate = 1000
	sent := make([]atomic.Int64, int(rate*b.span.Seconds()))
	b.exec(b.admin, `SELECT queen.push('timed', '0')`)
	b.drain()
	ctx, consumer := harness.Within(b.T, b.span+harness.CaseMax), harness.Kafka(b.T, b.broker, kgo.ConsumeTopics("timed"))
	consumer.PollFetches(ctx) // connects, and reads that message
	began := time.Now()
	var wg sync.WaitGroup
	defer wg.Wait()
	for w, conn := range b.writers {
		wg.Go(func() {
			for i := w; i < len(sent); i += outboxWriters {
				<-time.After(time.Duration(i)*time.Second/rate - time.Since(began))
				b.exec(conn, `BEGIN`)
				b.exec(conn, `SELECT queen.push('timed', $1, transaction_id => $2, key => $2)`, outboxPayload, strconv.Itoa(i))
				sent[i].Store(int64(time.Since(began)))
				b.exec(conn, `COMMIT`)
			}
		})
	}
	var ms []float64
	for len(ms) < len(sent) {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			b.Fatal(err)
		}
		for _, r := range fetches.Records() {
			if i, err := strconv.Atoi(string(r.Key)); err == nil {
				ms = append(ms, float64(int64(time.Since(began))-sent[i].Load())/1e6)
			}
		}
	}
	slices.Sort(ms)
	harness.Figure(b.T, "Commit to consumer"+when, "p50 %.1f ms, p99 %.1f ms, at %.0f transactions/s", ms[len(ms)/2], ms[len(ms)*99/100], float64(len(ms))/time.Since(began).Seconds())
}

func (b *outboxBench) backlog() {
	rows := cmp.Or(os.Getenv("OUTBOX_ROWS"), "1000000")
	b.exec(b.admin, `SELECT count(queen.push('events', $1::jsonb, n::text)) FROM generate_series(1, $2::text::integer) n`, outboxPayload, rows)
	began := time.Now()
	b.drain()
	_, peak := harness.ResidentMB(b.T, b.broker.PID())
	harness.Figure(b.T, "Draining "+rows+" rows", "%.0f s, with a peak RSS of %d MB", time.Since(began).Seconds(), peak)
}

func (b *outboxBench) snapshot() {
	span, began := b.duration("SNAPSHOT_TIME", "5m"), time.Now()
	b.exec(harness.Database(b.Context(), b.T, b.dir), `BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT pg_current_xact_id()`)
	var rates []float64
	var backlog int64
	for range 5 {
		rates = append(rates, b.saturate(outboxPush, span/5))
		backlog = max(backlog, b.drain())
	}
	harness.Figure(b.T, fmt.Sprintf("8 writers beside a snapshot held for %.0f s", time.Since(began).Seconds()),
		"%.0f transactions/s in the first fifth and %.0f in the last; a backlog of at most %d rows", rates[0], rates[4], backlog)
	b.latency(", beside that snapshot")
}
