package diskguard

import (
	"context"
	_ "embed"
	"errors"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"queenmq/store/delay"
)

var (
	//go:embed wal.sql
	walSQL string
	//go:embed publish.sql
	publishSQL string
	//go:embed refused.sql
	refusedSQL string
)

// Setting enables the triggers. Pass it on the server's command line, which no copy inherits.
const Setting = "queen.disk_guard=on"

const (
	pollIdle = 200 * time.Millisecond
	pollBusy = 20 * time.Millisecond // while the limit is being used up
	// A crash or a restored dump can bring back a limit that was unset.
	unsetEvery = 10 * time.Second
	warnEvery  = time.Minute
)

// Config holds the dependencies of a Guard.
type Config struct {
	Dir     string // the cluster's directory
	URL     string // connects as a superuser
	Log     *slog.Logger
	Own     func(path string) error        // makes the server's user the owner of a file
	Measure func(dir string) (Disk, error) // [Measure], except in tests
}

// Guard watches the disk of one server.
type Guard struct {
	cfg                   Config
	checkpoints, reclaims chan struct{} // requests to the workers
	full                  atomic.Bool
	vacancy               atomic.Pointer[vacancy]
	warned                atomic.Int64 // Unix time of the last warning about a failure

	// Owned by Run.
	db       session
	policy   policy
	ballast  ballast
	position int64     // of the WAL at the last poll
	unset    time.Time // when the limit was unset; zero while there is one

	// Owned by the reclaim worker.
	vacuumed bool      // every table was vacuumed once
	measured time.Time // of the vacancy
}

// New returns a Guard. It starts no goroutines.
func New(cfg Config) *Guard {
	g := &Guard{
		cfg: cfg, db: session{url: cfg.URL}, checkpoints: make(chan struct{}), reclaims: make(chan struct{}),
		ballast: ballast{path: filepath.Join(cfg.Dir, ballastName), own: cfg.Own},
	}
	g.vacancy.Store(&vacancy{})
	return g
}

// Full reports whether writes are refused.
func (g *Guard) Full() bool { return g.full.Load() }

// FullAt is Full for the guard of another process.
func FullAt(ctx context.Context, url string) (full bool, err error) {
	db := session{url: url}
	defer db.close(ctx)
	err = db.scan(ctx, refusedSQL, &full)
	return full, err
}

// Run guards the disk until ctx ends. It calls started after the first poll.
func (g *Guard) Run(ctx context.Context, started func()) {
	g.unset, g.vacuumed = time.Time{}, false // the server has restarted
	var workers sync.WaitGroup
	defer workers.Wait()
	defer g.db.close(ctx)
	workers.Go(func() { g.work(ctx, g.checkpoints, g.checkpoint) })
	workers.Go(func() { g.work(ctx, g.reclaims, g.reclaimAndRest) })
	for started = sync.OnceFunc(started); ; {
		pause, err := g.poll(ctx)
		g.report(ctx, err)
		started()
		if err := delay.Sleep(ctx, pause); err != nil {
			return
		}
	}
}

// poll publishes a new limit, and returns the pause before the next poll.
func (g *Guard) poll(ctx context.Context) (time.Duration, error) {
	disk, err := g.cfg.Measure(g.cfg.Dir)
	if err != nil {
		return pollIdle, errors.Join(err, g.unsetLimit(ctx, disk))
	}
	s := sample{Disk: disk, ballast: g.ballast.size()}
	if disk.Free > ampleBytes {
		return pollIdle, errors.Join(g.ballast.adjust(s), g.unsetLimit(ctx, disk))
	}
	g.unset = time.Time{}
	err = g.db.scan(ctx, walSQL, &s.position, &s.redo, &s.walBytes, &s.walAhead)
	if disk, err := g.cfg.Measure(g.cfg.Dir); err == nil {
		s.Free = min(s.Free, disk.Free) // a new WAL file must not count twice
	}
	g.report(ctx, g.ballast.adjust(s)) // also while the server is down
	if err != nil {
		return pollIdle, err
	}
	credit := g.policy.admit(s, *g.vacancy.Load())
	limit := s.position + credit
	if g.policy.full {
		limit = -limit
	}
	g.setFull(g.policy.full, disk)
	err = g.db.exec(ctx, publishSQL, limit, credit/8)
	request(g.checkpoints, s.checkpointDue())
	request(g.reclaims, g.policy.full || s.headroom() <= creditMin)
	written := s.position - g.position
	g.position = s.position
	if written > credit/64 {
		return pollBusy, err
	}
	return pollIdle, err
}

// unsetLimit admits everything. It keeps no connection open.
func (g *Guard) unsetLimit(ctx context.Context, disk Disk) error {
	if time.Since(g.unset) < unsetEvery {
		return nil
	}
	defer g.db.close(ctx)
	if err := g.db.exec(ctx, publishSQL, nil, 0); err != nil {
		return err
	}
	g.unset, g.policy = time.Now(), policy{}
	g.setFull(false, disk)
	return nil
}

func (g *Guard) setFull(full bool, disk Disk) {
	was := g.full.Swap(full)
	switch {
	case was == full:
	case full:
		g.cfg.Log.Error("the disk is full, so writes are refused; free space, delete topics or shorten retention", "dir", g.cfg.Dir, "free_bytes", disk.Free)
	default:
		g.cfg.Log.Info("the disk has space again, so writes are accepted", "dir", g.cfg.Dir, "free_bytes", disk.Free)
	}
}

// checkpoint lets the server reuse its WAL files.
func (g *Guard) checkpoint(ctx context.Context, db *session) error {
	// A checkpoint creates a small file, and crashes the server if it cannot.
	if disk, err := g.cfg.Measure(g.cfg.Dir); err != nil || disk.Free < slackBytes/8 {
		return errors.Join(err, errors.New("the disk is too full for a checkpoint"))
	}
	return db.exec(ctx, "CHECKPOINT")
}

// work runs a slow task on request, so that it does not delay the polls.
func (g *Guard) work(ctx context.Context, requests <-chan struct{}, task func(context.Context, *session) error) {
	db := session{url: g.cfg.URL}
	for {
		select {
		case <-ctx.Done():
			return
		case <-requests:
			g.report(ctx, task(ctx, &db))
			db.close(ctx)
		}
	}
}

// request starts a worker if it is wanted and idle.
func request(worker chan<- struct{}, wanted bool) {
	if wanted {
		select {
		case worker <- struct{}{}:
		default:
		}
	}
}

func (g *Guard) report(ctx context.Context, err error) {
	if err != nil && ctx.Err() == nil && time.Since(time.Unix(g.warned.Load(), 0)) >= warnEvery {
		g.warned.Store(time.Now().Unix())
		g.cfg.Log.WarnContext(ctx, "a step of the disk guard failed and will be retried", "error", err)
	}
}
