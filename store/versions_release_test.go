//go:build release

package store_test

import (
	"log/slog"
	"strings"
	"testing"

	"queenmq/compat/testkit/logs"
	"queenmq/store"
	"queenmq/store/storetest"
)

func TestOnlyAnUpgradeLogsMigrations(t *testing.T) {
	t.Parallel()
	var log logs.Buffer
	cfg := storetest.NewSchema(t)
	cfg.Log = slog.New(slog.NewTextHandler(&log, nil))
	if err := store.Migrate(t.Context(), cfg); err != nil {
		t.Fatal(err)
	}
	if err := <-startMigration(t, cfg, `CREATE TABLE more ()`); err != nil {
		t.Fatal(err)
	}
	for line, want := range map[string]int{"creating the schema": 1, "msg=migration": 1, "older brokers": 0} {
		if got := strings.Count(log.String(), line); got != want {
			t.Errorf("%d lines with %q, want %d", got, line, want)
		}
	}
}
