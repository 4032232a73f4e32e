//go:build release

package queen_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// A synchronous standby is promoted while two brokers write, and in-flight pushes are
// retried. Each id must be stored once, at the offset in its response.
func TestFailoverLosesNothingThatWasAcknowledged(t *testing.T) {
	t.Parallel()
	s := storetest.NewServer(t)
	r := s.Standby(t, "standby")
	cfg := s.Config(t, func(c *store.Config) {
		c.URL = fmt.Sprintf("host=%s,%s user=postgres dbname=postgres", s.Dir, r.Dir)
	})
	for _, sql := range []string{"ALTER SYSTEM SET synchronous_standby_names = 'standby'", "SELECT pg_reload_conf()"} {
		s.Run(t, []byte(sql), "psql", "-q", "-v", "ON_ERROR_STOP=1")
	}
	b := enginetest.OpenTwo(t, cfg)
	defer b.Stop(t)
	epoch := b[0].DB.Incarnation().Epoch

	var mu sync.Mutex
	results := map[string]queentype.Pushed{}
	var pushed atomic.Int64
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var wg sync.WaitGroup
	for w := range 4 {
		wg.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				m := queentype.Message{Queue: "q", Partition: fmt.Sprint(w % 2), ID: fmt.Appendf(nil, "%d-%d", w, n), Value: []byte(`1`)}
				for i := w; ; i++ {
					p := b[i%2].Push(t.Context(), []queentype.Message{m})[0]
					if p.Err == nil {
						mu.Lock()
						results[m.Partition+"/"+string(m.ID)] = p
						mu.Unlock()
						break
					}
					if !errors.Is(p.Err, queentype.ErrOutcomeUnknown) && !errors.Is(p.Err, queentype.ErrUnavailable) {
						t.Error(p.Err)
						return
					}
				}
				pushed.Add(1)
			}
		})
	}
	more := func(n int64) {
		t.Helper()
		at := pushed.Load()
		poll.Until(t, "more pushes", func() bool { return pushed.Load() >= at+n })
	}
	more(100)
	s.Stop(t, "immediate")
	r.Promote(t)
	more(100)
	stop()
	wg.Wait()
	stored := map[string]queentype.StoredMessage{}
	for _, p := range []string{"0", "1"} {
		for _, m := range enginetest.FetchAll(t, b[1].Broker, "q", p) {
			id := p + "/" + string(m.TransactionID)
			if _, twice := stored[id]; twice {
				t.Errorf("%s is stored twice", id)
			}
			stored[id] = m
		}
	}
	for id, a := range results {
		if m, ok := stored[id]; !ok || m.Offset != a.Offset || m.ID != a.MessageID {
			t.Errorf("%s was reported as %v at %d; stored: %v, at %d", id, a.Status, a.Offset, ok, m.Offset)
		}
	}
	if len(stored) != len(results) {
		t.Errorf("%d ids are stored, %d were acknowledged", len(stored), len(results))
	}
	for i := range b {
		if inc := b[i].DB.Incarnation(); inc.Timeline != 2 || inc.Epoch <= epoch {
			t.Errorf("broker %d is in %+v", i, inc)
		}
	}
}
