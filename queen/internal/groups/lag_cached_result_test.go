package groups

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// Callers wait for the first result. Later slow refreshes run in the background and are
// rate limited.
func TestSlowRefreshReturnsThePreviousResult(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		svc := &LagCounter{ctx: ctx, refreshes: make(chan func(context.Context), 2)}
		var wg sync.WaitGroup
		wg.Go(func() { svc.Run(ctx) })
		defer wg.Wait()
		defer cancel()
		var c cachedResult[int]
		takes, runs, fails := 10*time.Second, 0, error(nil)
		compute := func(context.Context) (int, error) {
			<-time.After(takes)
			runs++
			return runs, fails
		}
		began := time.Now()
		f := func(what string, want int, at, took time.Duration) {
			t.Helper()
			arrived := time.Now()
			got, err := c.get(t.Context(), svc, compute)
			if err != nil || got.result != want || got.at.Sub(began) != at || time.Since(arrived) != took {
				t.Errorf("%s: %+v, %v after %v; want %d of %v after %v", what, got, err, time.Since(arrived), want, at, took)
			}
		}
		f("the first", 1, 0, 10*time.Second)
		f("right after", 1, 0, 0)
		<-time.After(100 * time.Second)
		f("refresh starts", 1, 0, refreshWait) // at 110 s
		<-time.After(10 * time.Second)
		f("refresh has finished", 2, 110*time.Second, 0)

		// A fast report is refreshed for every caller.
		takes = time.Second / 10
		<-time.After(100 * time.Second)
		at := time.Since(began)
		f("quick", 3, at, takes)
		f("quick again", 4, at+takes, takes)

		// Callers that arrive during a refresh share the next refresh.
		results := make(chan int)
		go func() {
			got, _ := c.get(t.Context(), svc, compute)
			results <- got.result
		}()
		synctest.Wait()
		<-time.After(takes / 2)
		for range 3 {
			go func() {
				got, _ := c.get(t.Context(), svc, compute)
				results <- got.result
			}()
		}
		for i := range 4 {
			if got := <-results; got != 5+min(i, 1) {
				t.Errorf("caller %d got result %d", i, got)
			}
		}

		fails = errors.New("no")
		if _, err := c.get(t.Context(), svc, compute); !errors.Is(err, fails) {
			t.Errorf("a failure: %v", err)
		}
		fails = nil
		f("after the failure", 8, time.Since(began), takes)
		short, stop := context.WithTimeout(t.Context(), takes/2)
		defer stop()
		if _, err := c.get(short, svc, compute); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("canceled caller: %v", err)
		}

		<-time.After(time.Hour)
		takes, at = time.Second, time.Since(began)
		f("the previous result is stale", 10, at, takes)
		<-time.After(time.Hour)
		takes = time.Minute
		f("it is stale, and the refresh hangs", 10, at, staleWait)
		hurried, stopHurried := context.WithTimeout(t.Context(), time.Second)
		defer stopHurried()
		if _, err := c.get(hurried, svc, compute); err != nil {
			t.Errorf("a caller with less time: %v", err)
		}
	})
}
