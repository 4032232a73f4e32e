//go:build long

package main

import (
	"net/http"
	"os"
	"testing"

	"queenmq/store/storetest"
)

func TestReplaceResetsAtABrokerThatMergesByDefault(t *testing.T) {
	t.Parallel()
	cfg := storetest.NewSchema(t)
	b := serve(t, openTempDir(t), "--database-url="+cfg.URL, "--database-schema="+cfg.Schema, "--http-configure-merge")
	defer b.end(t, os.Interrupt)
	s := cliSession{T: t, http: readyPattern.FindStringSubmatch(b.ready)[2]}
	s.ok("queue set orders retryLimit=7", `"retryLimit":7`)
	if _, err := s.api().Do(t.Context(), http.MethodPost, "/api/v1/configure", []byte(`{"queue":"orders"}`)); err != nil {
		t.Fatal(err)
	}
	s.ok("queue get orders", `"retryLimit":7`)
	s.ok("queue set orders --replace", `"retryLimit":3,`)
}
