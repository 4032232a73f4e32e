// Package inprocess runs an engine in the test's process. It is for Queen's own tests only. It links
// the engine, so it is for the tests of packages above queen.
package inprocess

import (
	"cmp"
	"context"
	"time"

	"queenmq/queen"
)

// TB is the subset of testing.TB that this package uses.
type TB interface {
	Helper()
	Cleanup(f func())
	Context() context.Context
	Fatal(args ...any)
	Errorf(format string, args ...any)
}

// Engine opens an engine and closes it when the test ends. Unless cfg sets them, its timeouts are so
// long that a stall of a busy machine fails no call, and it has no storage limit. It runs the heartbeat and the
// named periodic tasks, and no others.
func Engine(t TB, cfg queen.Config, tasks ...string) *queen.Engine {
	t.Helper()
	cfg.ManualTasks = true
	cfg.WriteTimeout, cfg.CallTimeout = cmp.Or(cfg.WriteTimeout, time.Hour), cmp.Or(cfg.CallTimeout, 5*time.Minute)
	cfg.StorageBytesMax = cmp.Or(cfg.StorageBytesMax, queen.StorageUnlimited)
	e, err := queen.Open(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	e.Background.Start(tasks...)
	t.Cleanup(func() {
		if err := e.Close(context.WithoutCancel(t.Context())); err != nil {
			t.Errorf("close the engine: %v", err)
		}
	})
	return e
}
