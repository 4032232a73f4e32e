package task

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	dto "github.com/prometheus/client_model/go"

	"queenmq/queen/queentype"
)

var errBroken = errors.New("broken")

type lockTimeout struct{ error }

func (lockTimeout) SQLState() string { return "55P03" }

// results has the result of a round for each letter of a script. A capital letter ends in the middle of a pass.
var results = map[string]error{
	"s": nil, "f": errBroken, "b": BackOff(errBroken), "k": ErrSkipped, "c": queentype.ErrClosing, "l": lockTimeout{errBroken},
}

// play runs a round for each letter, and stops the task in the next round. It describes the outcome in seconds.
func play(t *testing.T, task Task, script string) string {
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	began, letter := time.Now(), ""
	var starts []float64
	task.Every, task.MidPass = time.Second, func() bool { return letter < "a" }
	task.Round = func(ctx context.Context) error {
		if script == "" {
			stop()
			return ctx.Err()
		}
		starts, letter, script = append(starts, time.Since(began).Seconds()), script[:1], script[1:]
		return results[strings.ToLower(letter)]
	}
	r := NewRunner(slog.New(slog.DiscardHandler), nil)
	r.Add(ctx, task)
	r.Start(task.Name)
	r.Wait()
	var failures, success dto.Metric
	if err := errors.Join(r.failures.WithLabelValues("").Write(&failures), r.lastSuccess.WithLabelValues("").Write(&success)); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint(starts, " failures=", failures.GetCounter().GetValue(), " success=", int64(success.GetGauge().GetValue())-began.Unix(), " failing=", len(r.Failing()))
}

func TestRoundsArePacedAndCounted(t *testing.T) {
	t.Parallel()
	f := func(task Task, script, want string) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			if got := play(t, task, script); got != want {
				t.Errorf("%s: %s, want %s", script, got, want)
			}
		})
	}
	f(Task{}, "sff", "[1 2 3] failures=2 success=1 failing=0")
	f(Task{}, "sfff", "[1 2 3 4] failures=3 success=1 failing=1")
	f(Task{}, "fffs", "[1 2 3 4] failures=3 success=4 failing=0")
	f(Task{}, "bbbbss", "[1 2 4 8 12 13] failures=4 success=13 failing=0")
	f(Task{}, "bbff", "[1 2 4 5] failures=4 success=0 failing=1")
	f(Task{}, "skcl", "[1 2 3 4] failures=0 success=1 failing=0")
	f(Task{}, "SS", "[1 2] failures=0 success=2 failing=0")
	f(Task{}, "FsFsFsS", "[1 2 3 4 5 6 7] failures=3 success=4 failing=1")
	f(Task{}, "FSS", "[1 2 3] failures=1 success=3 failing=0")
	f(Task{}, "BBBS", "[1 2 4 8] failures=3 success=8 failing=0")
	f(Task{}, "FFFsSs", "[1 2 3 4 5 6] failures=3 success=6 failing=0")
	f(Task{Pause: func() time.Duration { return 0 }}, "sfbs", "[0 0 0 1] failures=2 success=1 failing=0")
	f(Task{FixedRate: true}, "bbb", "[1 2 3] failures=3 success=0 failing=1")
}

func TestWakeEndsAPause(t *testing.T) {
	t.Parallel()
	for fixed, want := range map[bool]string{false: "[0.5 1.5]", true: "[0.5 1]"} {
		synctest.Test(t, func(t *testing.T) {
			wake, stopped := make(chan struct{}), false
			time.AfterFunc(time.Second/2, func() { wake <- struct{}{} })
			got := play(t, Task{Wake: wake, FixedRate: fixed, Stopped: func() { stopped = true }}, "ss")
			if !strings.HasPrefix(got, want) || !stopped {
				t.Errorf("%s, stopped %v; want %s", got, stopped, want)
			}
		})
	}
}

func TestAHungTaskIsListedAndDelaysNoOther(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r, idle := NewRunner(slog.New(slog.DiscardHandler), nil), func(context.Context) error { return nil }
		r.Add(t.Context(),
			Task{Name: "hung", Every: time.Minute, Round: func(ctx context.Context) error { <-ctx.Done(); return nil }},
			Task{Name: "healthy", Every: time.Minute, Round: idle}, Task{Name: "daily", Every: 24 * time.Hour, Round: idle})
		r.Start(r.Names()...)
		<-time.After(2 * time.Hour)
		if got := fmt.Sprint(r.Failing()); got != "[{0 hung 2h0m0s }]" {
			t.Errorf("failing: %s", got)
		}
	})
}

func TestStoredErrorsAreShortAndHaveNoCredentials(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`Put "https://id:se/cret@host/a?Signature=secret": EOF`: `Put "https://host/a": EOF`,
		"a\x00b\xff": "ab",
		"a" + strings.Repeat("é", errorBytesMax): "a" + strings.Repeat("é", errorBytesMax/2-1),
	} {
		if got := storedText(errors.New(text)); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestATaskRunsOnlyWhenAsked(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		r, wake, failure := NewRunner(slog.New(slog.DiscardHandler), nil), make(chan struct{}, 1), errors.New("failed")
		var rounds atomic.Int32
		r.Add(ctx, Task{Name: "a", Every: time.Minute, Wake: wake, Round: func(context.Context) error { rounds.Add(1); return failure }})
		wantAfter := func(d time.Duration, want int32) {
			t.Helper()
			<-time.After(d)
			synctest.Wait()
			if got := rounds.Load(); got != want {
				t.Fatalf("%d rounds, want %d", got, want)
			}
		}
		runRound := func(want error) {
			t.Helper()
			if err := r.RunRound(t.Context(), "a"); !errors.Is(err, want) {
				t.Fatalf("RunRound: %v, want %v", err, want)
			}
		}
		wake <- struct{}{}
		wantAfter(time.Hour, 0)
		runRound(failure)
		wantAfter(time.Hour, 1)
		r.Start("a")
		wantAfter(150*time.Second, 4) // the wake-up, and two intervals
		runRound(failure)
		wantAfter(0, 5)
		stop()
		r.Wait()
		runRound(queentype.ErrClosing)
	})
}
