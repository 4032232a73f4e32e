//go:build long

package rest_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"queenmq/store/storetest"
)

// status returns 0 if the request gets no response before ctx ends.
func (s *site) status(ctx context.Context, method, path, body string) int {
	req, _ := http.NewRequestWithContext(ctx, method, s.brokers[0].RegistryURL()+path, strings.NewReader(body))
	res, err := s.client.Do(req)
	if err != nil {
		return 0
	}
	res.Body.Close()
	return res.StatusCode
}

// The large registrations wait for a lock here, as they otherwise would for each other.
func TestWaitingLargeSchemasDelayNoProducer(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.run(`POST /subjects/c/versions {$A} => …`)
	tx, err := storetest.Pool(t, storetest.OpenConfig(t, s.db)).Begin(t.Context())
	if err == nil {
		defer func() { _ = tx.Rollback(t.Context()) }()
		_, err = tx.Exec(t.Context(), `SELECT FROM registry_state FOR UPDATE`)
	}
	if err != nil {
		t.Fatal(err)
	}
	const admitted, refused = 40, 5 // each counts twice 620 kB
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	body, statuses := fmt.Sprintf(`{"schema":"\"int\"%620000s"}`, ""), make(chan int, admitted+refused)
	for range cap(statuses) {
		go func() { statuses <- s.status(ctx, "POST", "/subjects/large/versions", body) }()
	}
	for range refused {
		if got := <-statuses; got != http.StatusServiceUnavailable {
			t.Fatalf("a request above the limit got status %d", got)
		}
	}
	if got := s.status(ctx, "POST", "/subjects/c/versions", expand("{$A}")); got != http.StatusOK || len(statuses) > 0 {
		t.Errorf("a producer got status %d, after %d of the waiting requests had ended", got, len(statuses))
	}
}

func TestOnlyProducersWaitForTheStandby(t *testing.T) {
	t.Parallel()
	primary := storetest.NewServer(t, "synchronous_standby_names='standby'")
	standby := primary.Standby(t, "standby")
	s := newSiteOn(t, primary.Config(t, nil))
	var registered struct{ ID int }
	if err := json.Unmarshal([]byte(s.run(`POST /subjects/c/versions {$A} => …`)), &registered); err != nil {
		t.Fatal(err)
	}
	standby.Stop(t, "fast")
	defer standby.Start(t)
	for _, path := range []string{"/subjects/c/versions/latest", "/subjects/c/metadata"} {
		ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
		if s.status(ctx, "GET", path, "") == http.StatusOK {
			t.Errorf("%s returned an id that the standby may lack", path)
		}
		cancel()
	}
	s.run(fmt.Sprintf("GET /schemas/ids/%d => …\nGET /subjects/c/versions/1 => …", registered.ID))
}
