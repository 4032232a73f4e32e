package client_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"queenmq/compat/testkit/inprocess"
	"queenmq/kafkawire"
	"queenmq/queen"
	"queenmq/queen/internal/httpapi"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

// newServer returns the HTTP API of a real engine on db.
func newServer(t testing.TB, db *store.DB, cfg httpapi.Config) *httpapi.Server {
	t.Helper()
	ctx, log := context.Background(), slog.New(slog.DiscardHandler)
	engine := inprocess.Engine(t, queen.Config{DB: db, Broker: queentype.BrokerConfig{ID: 7, Host: "127.0.0.1", Port: 9092}}, "outbox", "timers", "receipts")
	kafka, err := kafkawire.New(ctx, kafkawire.Config{Engine: engine, Logger: log})
	must(t, err)
	t.Cleanup(func() { must(t, kafka.Shutdown(ctx)) })
	cfg.Logger, cfg.Topics, cfg.RequestTimeout, cfg.ReadyTimeout = log, kafka.Topics(), time.Minute, time.Minute
	return httpapi.New(cfg, engine, engine)
}

// serve returns the URL of an HTTP API on a new database.
func serve(t testing.TB) string {
	t.Helper()
	s := httptest.NewServer(newServer(t, storetest.Isolated(t), httpapi.Config{}).Handler())
	t.Cleanup(s.Close)
	return s.URL
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("%v", err)
	}
}

// startBroker is serve for examples, which have no testing.TB.
func startBroker() (url string, stop func()) {
	t := &exampleTB{}
	return serve(t), func() {
		for _, f := range slices.Backward(t.cleanups) {
			f()
		}
	}
}

// exampleTB has the methods of testing.TB that serve calls.
type exampleTB struct {
	testing.TB
	cleanups []func()
}

func (*exampleTB) Context() context.Context          { return context.Background() }
func (*exampleTB) Fatal(args ...any)                 { panic(fmt.Sprint(args...)) }
func (*exampleTB) Helper()                           {}
func (t *exampleTB) Cleanup(f func())                { t.cleanups = append(t.cleanups, f) }
func (*exampleTB) Fatalf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }
