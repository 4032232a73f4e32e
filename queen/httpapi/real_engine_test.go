package httpapi

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"queenmq/queen"
	"queenmq/store/storetest"
)

// openEngine opens an engine on a new schema, with timeouts that a busy machine does not reach.
func openEngine(t *testing.T) *queen.Engine {
	t.Helper()
	e, err := queen.Open(t.Context(), queen.Config{
		DB: storetest.Isolated(t), Log: slog.New(slog.DiscardHandler), Broker: queen.BrokerConfig{ID: -1},
		WriteTimeout: time.Hour, CallTimeout: 5 * time.Minute,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := e.Close(context.Background()); err != nil {
			t.Errorf("close: %v", err)
		}
	})
	return e
}
