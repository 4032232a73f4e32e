package sink

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/queen/client"
	"queenmq/queen/queentype"
	"queenmq/queen/schemaregistry"
	"queenmq/store/delay"
)

const (
	// lanes is the number of batches in memory. One is popped and decoded while the other is written.
	lanes = 2

	// A batch has up to recordsMax records. It has fewer if they would exceed batchBytes, or hold the table's locks for
	// longer than batchTime. Time alone does not take it below recordsFirst, because a statement may be slow for any size.
	recordsFirst = 100
	recordsMax   = 10_000
	batchBytes   = 6 << 20
	batchTime    = 2 * time.Second

	// batchEvery lets records gather while the sink has no backlog. Otherwise steady traffic would keep a core of PostgreSQL busy.
	batchEvery = 50 * time.Millisecond
	// stopGrace is how long a transaction may continue once the sink is stopping.
	stopGrace = 5 * time.Second
)

// Config configures a sink. It has either a Table or a Function.
type Config struct {
	Brokers  *client.Brokers
	Registry *schemaregistry.Registry
	Database *pgx.ConnConfig
	Schema   string // Queen's
	// SearchPath is set in each transaction, unless it is empty.
	SearchPath string

	Topic string
	Group string // empty: the brokers choose it

	Table, Function     string // as in SQL
	Upsert              bool
	ReplaceRows         bool // an update returns the columns that a record omits to their defaults
	AnyOrder            bool // a row's records may be in several partitions
	IntegerKeys         bool // keys for an integer column are binary, whatever else they could be
	IgnoreUnknownFields bool
	// Epoch has the unit of bare numbers in the columns for times, by column. The name "" stands for all others.
	Epoch map[string]time.Duration

	Lease       time.Duration // whole seconds
	IdleTimeout time.Duration // 0: never
	Log         *slog.Logger
}

// role returns the name of the sink's role in PostgreSQL.
func (c *Config) role() string { return c.Database.User }

// sink is one call of Run.
type sink struct {
	Config
	db        *database
	report    report
	histories histories

	busy     atomic.Int32 // the lanes that hold a batch
	activeAt atomic.Pointer[time.Time]

	written, dead atomic.Int64 // records whose commit was confirmed
}

// fatalError is a failure that waiting cannot fix.
type fatalError struct{ error }

func (e fatalError) Unwrap() error { return e.error }

// errIdle ends a lane that has reached the idle timeout.
var errIdle = errors.New("idle")

// Run copies records until ctx ends or the sink is idle, and then returns nil, unless an idle sink has made only dead letters.
// It logs and retries any failure that may pass.
func Run(ctx context.Context, cfg Config) error {
	s := &sink{Config: cfg, report: report{log: cfg.Log, waits: map[subject]*wait{}}}
	s.db = newDatabase(&s.Config)
	defer s.db.close()
	s.activeUntil(time.Now())

	ctx, stop := context.WithCancel(ctx)
	defer stop()
	writes, stopWrites := context.WithCancel(context.WithoutCancel(ctx))
	defer stopWrites()
	context.AfterFunc(ctx, func() { time.AfterFunc(stopGrace, stopWrites) })

	reports, stopReports := context.WithCancel(context.WithoutCancel(ctx))
	var running, reporting sync.WaitGroup
	reporting.Go(func() { s.sendReports(reports) })
	var failures [lanes]error
	for i := range lanes {
		running.Go(func() {
			// An idle lane leaves the other to decide for itself, because that may be receiving a batch.
			failures[i] = (&lane{sink: s, writes: writes, size: recordsFirst}).run(ctx)
			if failures[i] != nil {
				stop()
			}
		})
	}
	running.Wait()
	stopReports()
	reporting.Wait()
	if s.db.started() {
		s.Log.Info("sink stopped", "written", s.written.Load(), "deadLetters", s.dead.Load())
	}
	if ctx.Err() == nil && s.written.Load() == 0 && s.dead.Load() > 0 { // a script takes the end of an idle sink for a copy
		return fmt.Errorf("no record was written, and %d became dead letters. To see why, run: %s", s.dead.Load(),
			queentype.Command("dlq list", []string{s.Topic}, []string{"--group=" + s.db.group()}))
	}
	return cmp.Or(failures[:]...)
}

// activeUntil postpones the idle timeout.
func (s *sink) activeUntil(at time.Time) {
	if known := s.activeAt.Load(); known == nil || at.After(*known) {
		s.activeAt.Store(&at)
	}
}

// lane pops and writes one batch after another. One goroutine owns it.
type lane struct {
	*sink
	writes  context.Context // outlasts the context of Run by stopGrace
	size    int             // of the next batch
	popped  bool            // a pop has succeeded
	scratch scratch
}

// scratch holds what a lane reuses from one batch to the next.
type scratch struct {
	response   bytes.Buffer
	records    []record
	converters [4]converter
}

func (l *lane) run(ctx context.Context) error {
	for failures := 0; ctx.Err() == nil; {
		step, err := l.next(ctx)
		switch _, fatal := errors.AsType[fatalError](err); {
		case err == nil:
			failures = 0
		case errors.Is(err, errIdle):
			return nil
		case fatal:
			return err
		case ctx.Err() == nil:
			failures++
			l.size = max(l.size/4, 1) // the failure may be a timeout
			l.report.waiting(step, err)
			pause := l.Brokers.Pause(failures, err)
			l.activeUntil(time.Now().Add(pause))
			delay.Sleep(ctx, pause)
		}
	}
	return nil
}

// next handles one batch, or one pop without records. After an error, it returns the step that has failed.
func (l *lane) next(ctx context.Context) (subject, error) {
	to, err := l.db.destination(ctx)
	if err == nil {
		err = l.register(ctx, to)
	}
	if err != nil {
		return stepConnect, err
	}
	l.report.resumed(stepConnect)
	b, err := l.pop(ctx)
	if err != nil {
		return stepPop, err
	}
	l.report.resumed(stepPop)
	if len(b.records) == 0 {
		return stepPop, nil
	}

	began := time.Now()
	l.busy.Add(1)
	err = l.hold(b, func() error { return l.write(ctx, to, b) })
	l.activeUntil(time.Now())
	l.busy.Add(-1)
	if errors.Is(err, errStartOver) {
		return stepWrite, nil
	}
	if err != nil {
		return stepWrite, err
	}
	l.report.resumed(stepWrite)

	if b.finished == 0 || len(b.records) < min(l.size, recordsFirst) && b.bytes < batchBytes/2 {
		delay.Sleep(ctx, batchEvery-time.Since(began))
	}
	l.resize(b)
	return stepWrite, nil
}

// register tells the brokers what the sink writes to, unless they know it. They choose the group, so that no new name for
// the destination makes a sink write the topic again.
func (s *sink) register(ctx context.Context, to *definition) error {
	known, start := s.db.known.Load(), to.start
	start.Group = s.db.group()
	if known != nil && *known == start {
		return nil
	}
	err := s.request(ctx, 0, func(ctx context.Context, c *client.Client) error {
		started, err := c.StartSink(ctx, start)
		if err == nil && started.Group == "" {
			return client.ErrBadResponse
		} else if err == nil {
			start.Group = started.Group
		}
		return err
	})
	if err == nil && s.db.known.CompareAndSwap(known, &start) && known == nil {
		s.Log.Info("sink started", "topic", s.Topic, "group", start.Group, start.Kind, start.Name)
	}
	return err
}

// resize chooses the size of the next batch.
func (l *lane) resize(b *batch) {
	byBytes := batchBytes * len(b.records) / max(b.bytes, 1)
	byTime := max(int(batchTime/max(b.writeTime/time.Duration(max(b.finished, 1)), 1)), recordsFirst)
	byRows := rowBytesMax * 9 / 10 / max(b.rowBytes/max(b.converted, 1), 1)
	l.size = min(4*l.size, byBytes, byRows, byTime, recordsMax)
	if b.finished < len(b.records) { // the others were popped in vain
		l.size = min(l.size, max(b.finished, recordsFirst))
	}
	l.size = max(l.size, 1)
}
