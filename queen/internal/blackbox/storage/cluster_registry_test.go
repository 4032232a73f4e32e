//go:build long

package storage_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/google/uuid"

	"queenmq/compat/testkit/logs"
	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/store"
	"queenmq/store/storetest"
)

func TestBrokerLogsNewOwnerOfItsID(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	var log logs.Buffer
	first := uuid.New()
	e := enginetest.Open(t, db, func(c *queen.Config) {
		c.Broker.ID, c.Broker.Instance = 7, first
		c.Log = slog.New(slog.NewTextHandler(&log, nil))
	})
	if _, err := db.Register(t.Context(), store.BrokerRow{Instance: uuid.New(), Host: "copy.example", Port: 99}, 7, first); err != nil {
		t.Fatal(err)
	}
	for e.Cluster().Self == 7 || !strings.Contains(log.String(), "lost its id") {
		if err := e.Ready(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	want := fmt.Sprintf("id=%d was=7 cause=\"the broker at copy.example:99 has it", e.Cluster().Self)
	if got := log.String(); !strings.Contains(got, want) || strings.Count(got, "lost its id") != 1 {
		t.Errorf("want one line with %s:\n%s", want, got)
	}
}
