package connpool_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/testkit/poll"
	"queenmq/store/internal/connpool"
	"queenmq/store/storetest"
)

var errFull = errors.New("full")

// newPool returns a pool whose connection attempts fail with the stored error, if there is one.
func newPool(t *testing.T, size int) (*connpool.Pool, *atomic.Pointer[error]) {
	t.Helper()
	url, failure := storetest.URL(t), &atomic.Pointer[error]{}
	p := connpool.New(t.Context(), connpool.Config{
		Max: size,
		Connect: func(ctx context.Context) (*pgx.Conn, error) {
			if err := failure.Load(); err != nil {
				return nil, *err
			}
			return pgx.Connect(ctx, url)
		},
		Usable:    func(*pgx.Conn) bool { return true },
		IsRefusal: func(err error) bool { return errors.Is(err, errFull) },
		OnRefusal: func(error, int) {},
	})
	t.Cleanup(p.Close)
	return p, failure
}

// hold acquires n connections until release is called or the test ends.
func hold(t *testing.T, l *connpool.Lane, n int) (release func()) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	var held []*connpool.Conn
	release = sync.OnceFunc(func() {
		for _, c := range held {
			c.Release()
		}
	})
	t.Cleanup(release)
	for range n {
		c, err := l.Acquire(ctx)
		if err != nil {
			t.Fatal(err)
		}
		held = append(held, c)
	}
	return release
}

func wantBlocked(t *testing.T, l *connpool.Lane) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	c, err := l.Acquire(ctx)
	if err == nil {
		c.Release()
	}
	if !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("Acquire returned %v, want it to wait", err)
	}
}

func TestNoLaneTakesEverything(t *testing.T) {
	t.Parallel()
	p, _ := newPool(t, 4)
	a, b, urgent := p.Lane(8), p.Lane(8), p.UrgentLane(1)
	hold(t, urgent, 1)()
	slow := a.Slow(8)
	hold(t, slow, 1)
	wantBlocked(t, slow)
	hold(t, a, 1)
	wantBlocked(t, a)
	hold(t, b, 1)
	wantBlocked(t, b)
	hold(t, urgent, 1)
	wantBlocked(t, b)
}

func TestLanesLeaveEachOtherAConnectionBesideTheSpareLane(t *testing.T) {
	t.Parallel()
	p, _ := newPool(t, 5)
	a, b, urgent := p.Lane(8), p.Lane(8), p.UrgentLane(1)
	hold(t, urgent, 1)()
	hold(t, p.SpareLane(1), 1)
	hold(t, a, 2)
	wantBlocked(t, a)
	hold(t, b, 1)
}

func TestLanesTakeTurns(t *testing.T) {
	t.Parallel()
	p, _ := newPool(t, 1)
	lanes := map[rune]*connpool.Lane{'a': p.Lane(1), 'b': p.Lane(1), '!': p.UrgentLane(1)}
	release := hold(t, lanes['a'], 1)
	var wg sync.WaitGroup
	order := "" // guarded by the only connection
	for _, name := range "aaabb!" {
		l := lanes[name]
		before := l.Stats().Waits
		wg.Go(func() {
			if c, err := l.Acquire(t.Context()); err == nil {
				order += string(name)
				c.Release()
			}
		})
		poll.Until(t, "the caller waits", func() bool { return l.Stats().Waits != before })
	}
	release()
	wg.Wait()
	if order != "!babaa" {
		t.Errorf("served in the order %s", order)
	}
}

func TestRefusalMeansWaiting(t *testing.T) {
	t.Parallel()
	p, failure := newPool(t, 4)
	l, urgent := p.Lane(4), p.UrgentLane(1)
	release := hold(t, urgent, 1)
	failure.Store(&errFull)
	for p.Stats().Refusals == 0 {
		wantBlocked(t, l)
	}
	release()
	hold(t, l, 1)() // the only connection is not reserved

	p.Reset()
	if _, err := l.Acquire(t.Context()); !errors.Is(err, errFull) {
		t.Errorf("with no connection to wait for: %v", err)
	}
	failure.Store(nil)
	hold(t, l, 3)
}

func TestRefusalMakesWayForOtherClients(t *testing.T) {
	t.Parallel()
	p, failure := newPool(t, 15)
	l := p.Lane(15)
	release := hold(t, l, 8)
	failure.Store(&errFull)
	for p.Stats().Refusals == 0 {
		wantBlocked(t, l)
	}
	release()
	if s := p.Stats(); s.Open != 8-connpool.Spare {
		t.Errorf("got %+v", s)
	}
}

func TestIdleConnectionsAreClosed(t *testing.T) {
	t.Parallel()
	p, _ := newPool(t, 6)
	l := p.Lane(6)
	hold(t, l, 6)()
	p.ExpireIdle()
	if s := p.Stats(); s.Open != 2 {
		t.Errorf("got %+v, want 2 open", s)
	}
	hold(t, l, 6)
}

func TestCancellationsAndResetsLeakNothing(t *testing.T) {
	t.Parallel()
	p, _ := newPool(t, 4)
	l := p.Lane(4)
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() {
			for i := range 60 {
				ctx, cancel := context.WithTimeout(t.Context(), time.Duration(i)*100*time.Microsecond)
				if c, err := l.Acquire(ctx); err == nil {
					_ = c.Conn().Ping(ctx)
					c.Release()
				}
				cancel()
				if i == 30 {
					p.Reset()
				}
			}
		})
	}
	wg.Wait()
	release := hold(t, l, 4)
	if s := p.Stats(); s.Open != 4 {
		t.Errorf("got %+v, want 4 open", s)
	}
	release()
	p.Close()
	if _, err := l.Acquire(t.Context()); !errors.Is(err, connpool.ErrClosed) {
		t.Errorf("after Close: %v", err)
	}
}
