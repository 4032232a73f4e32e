//go:build release

package chaos

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
)

func TestBackupIncludesABucketOnRequest(t *testing.T) {
	t.Parallel()
	ctx, memory := harness.Within(t, 10*time.Minute), s3mem.New()
	if err := memory.CreateBucket("backup"); err != nil {
		t.Fatal(err)
	}
	var adopted, refused atomic.Bool
	s3 := gofakes3.New(memory).Server()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// The first restore fails at its last step: the listing after it has adopted the store.
		if r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/copy/queen-lineage-") {
			adopted.Store(true)
		}
		if adopted.Load() && r.URL.Query().Has("prefix") && !refused.Swap(true) {
			http.Error(w, "<Error><Code>AccessDenied</Code></Error>", http.StatusForbidden)
			return
		}
		s3.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	storeFlag := func(prefix string) string {
		return "--object-store=s3://backup/" + prefix + "?region=us-east-1&endpoint=" + server.URL
	}
	keys := func(prefix string) (found []string) {
		t.Helper()
		list, err := memory.ListBucket("backup", &gofakes3.Prefix{HasPrefix: true, Prefix: prefix}, gofakes3.ListBucketPage{})
		if err != nil {
			t.Fatal(err)
		}
		for _, object := range list.Contents {
			found = append(found, object.Key)
		}
		return found
	}

	home, whole, bare := broker.TempDataDir(t), filepath.Join(t.TempDir(), "whole"), filepath.Join(t.TempDir(), "bare")
	source := harness.Start(t, broker.Config{DataDir: home, Args: []string{storeFlag("source"), "--default-storage=direct", "--direct-min-bytes=1"}, Env: bucketEnv})
	for len(keys("source/0")) == 0 && ctx.Err() == nil { // the store may not be writable at once
		runQueen(t, 0, "queued", nil, "push", "orders", `"in the bucket"`, "--url", "http://"+source.HTTP)
	}
	runQueen(t, 0, "does not include the records", nil, "backup", bare, "--data-dir", home)
	runQueen(t, 0, "objects included: ", nil, "backup", whole, "--data-dir", home, "--objects=all", storeFlag("source"))
	if err := source.Stop(stopTimeout); err != nil {
		t.Fatal(err)
	}
	if _, err := memory.DeleteMulti("backup", keys("source/")...); err != nil {
		t.Fatal(err)
	}

	restored := []string{"--data-dir", broker.TempDataDir(t), storeFlag("copy")}
	runQueen(t, 1, "", restored, "restore", whole)
	if left := keys("copy/"); !refused.Load() || len(left) > 0 {
		t.Fatalf("the failed restore left %q; listing refused: %t", left, refused.Load())
	}
	runQueen(t, 0, "start the broker with this --object-store", restored, "restore", whole)
	if out := runQueen(t, 0, "intact objects", restored, "storage", "verify"); strings.Contains(out, "intact objects: 0") {
		t.Errorf("no records are in objects:\n%s", out)
	}
	p := harness.Start(t, broker.Config{DataDir: restored[1], Args: restored[2:], Env: bucketEnv})
	runQueen(t, 0, "in the bucket", nil, "pop", "orders", "--batch=1000", "--url", "http://"+p.HTTP)
}
