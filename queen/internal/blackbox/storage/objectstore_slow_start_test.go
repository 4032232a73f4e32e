//go:build long

package storage_test

import (
	"context"
	"log/slog"
	"regexp"
	"sync"
	"testing"
	"time"

	"queenmq/compat/testkit/logs"
	"queenmq/queen"
	"queenmq/queen/internal/health"
	"queenmq/store/objects"
)

// slowAtFirst delays its first write for longer than a heartbeat lasts.
type slowAtFirst struct {
	objects.Store
	once    sync.Once
	resumed time.Time
}

func (s *slowAtFirst) Put(ctx context.Context, name string, data ...[]byte) error {
	s.once.Do(func() { s.resumed = <-time.After(health.DroppedAfter) })
	return s.Store.Put(ctx, name, data...)
}

func TestWaitForTheStoreAtTheStartIsNoLateHeartbeat(t *testing.T) {
	t.Parallel()
	var log logs.Buffer
	slow := new(slowAtFirst)
	f := openTiered(t, false, func(c *queen.Config) {
		slow.Store = c.ObjectStore
		c.ObjectStore, c.Log = slow, slog.New(slog.NewTextHandler(&log, nil))
	})
	f.Want(slow.resumed.IsZero(), false)
	// On a busy machine, a heartbeat may really be late.
	for _, warning := range regexp.MustCompile(`.*heartbeat_age=(\S+)`).FindAllStringSubmatch(log.String(), -1) {
		age, err := time.ParseDuration(warning[1])
		f.Must(err)
		if age > time.Since(slow.resumed)+time.Millisecond { // the age is rounded
			t.Error("the age includes the wait for the store:", warning[0])
		}
	}
}
