//go:build long

package chaos

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"queenmq/compat/internal/harness"
)

var bucketEnv = []string{"AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=test", "AWS_EC2_METADATA_DISABLED=true"}

// bucket is an S3 server in memory.
type bucket struct {
	s3         http.Handler
	slow       atomic.Int32           // the number of faults that delay responses
	misrouted  atomic.Int32           // the number of faults under which a proxy responds with 404
	unreadable atomic.Pointer[string] // a response that contains this text hangs
	hung       atomic.Int32           // number of responses that have hung
}

func (b *bucket) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	if b.misrouted.Load() > 0 {
		http.NotFound(w, req)
		return
	}
	response, r := httptest.NewRecorder(), rand.New(rand.NewPCG(rand.Uint64(), 0))
	b.s3.ServeHTTP(response, req)
	if text := b.unreadable.Load(); text != nil && bytes.Contains(response.Body.Bytes(), []byte(*text)) {
		for b.hung.Add(1); b.unreadable.Load() == text; {
			if !wait(req.Context(), r, 50*time.Millisecond) {
				return
			}
		}
	}
	if b.slow.Load() > 0 {
		wait(req.Context(), r, 1500*time.Millisecond)
	}
	maps.Copy(w.Header(), response.Header())
	w.WriteHeader(response.Code)
	_, _ = response.Body.WriteTo(w) // the broker may have disconnected
}

// openStore prepares the storage that CHAOS_STORAGE names, and returns the brokers' flags.
func (s *scenario) openStore(home string) []string {
	mode := cmp.Or(os.Getenv("CHAOS_STORAGE"), "direct")
	switch mode {
	case "database":
		return []string{quickMerge}
	case "files":
		mode, s.storeURL = "direct", "file://"+filepath.Join(home, "objects")
	default:
		s.openBucket()
	}
	return append(quickObjects(), "--object-store="+s.storeURL, "--default-storage="+mode, "--object-erase-after=5s")
}

const (
	quickMerge     = "--merge-after=2s"
	directBytesMin = 200
)

// quickObjects returns flags that make merging, uploads and garbage collection happen within a short run.
func quickObjects() []string {
	return []string{quickMerge, fmt.Sprint("--direct-min-bytes=", directBytesMin), "--local-retention=4s", "--object-delete-delay=10s"}
}

func (s *scenario) openBucket() {
	memory := s3mem.New()
	s.bucket = &bucket{s3: gofakes3.New(memory).Server()}
	server := httptest.NewServer(s.bucket)
	link, err := NewLink(context.WithoutCancel(s.ctx))
	s.must(err, memory.CreateBucket("chaos"))
	s.Cleanup(func() { s.report("bucket", link.Close()); server.Close() })
	link.Aim(server.Listener.Addr().String())
	s.storeURL = "s3://chaos/queen?region=us-east-1&endpoint=http://" + link.Addr()
	raise := func(level *atomic.Int32) func(context.Context, *rand.Rand) error {
		return func(ctx context.Context, r *rand.Rand) error {
			level.Add(1)
			defer level.Add(-1)
			s.outlast(ctx, r)
			return nil
		}
	}
	s.faults = append(s.faults,
		Fault{"the store is slow", raise(&s.bucket.slow)},
		Fault{"a proxy before the store responds with 404", raise(&s.bucket.misrouted)},
		Fault{"the store hangs", func(ctx context.Context, r *rand.Rand) error {
			return swallow(ctx, r, s.outlast, []*Proxy{link}, [][]Way{{There, Back}, {Back}}[r.IntN(2)]...)
		}})
}

// checkStorage verifies that segments were merged, and that no object is missing, damaged or leaked.
func (s *scenario) checkStorage() {
	s.report("find a merged segment", s.eventually(func() error {
		_, err := s.queryInt(`SELECT 1 FROM queen.log_segments WHERE merged_offsets IS NOT NULL LIMIT 1`)
		return err
	}))
	if s.storeURL == "" {
		return
	}
	// Deletion must have resumed by itself after every restart.
	before, err := s.queryInt(`SELECT extract(epoch FROM now())::bigint`)
	s.report("delete unused objects", errors.Join(err, s.eventually(func() error {
		_, err := s.queryInt(`SELECT 1 FROM queen.object_store WHERE (lineage->>'Authority')::boolean
			AND NOT EXISTS (SELECT FROM queen.objects o WHERE COALESCE(delete_at, busy_until) < to_timestamp($1::bigint)
				AND NOT EXISTS (SELECT FROM queen.object_references WHERE object_id = o.id))`, before)
		return err
	})))
	if out := s.runStorage("verify", "intact objects"); strings.Contains(out, "objects: 0") {
		s.Error("the run stored nothing in objects")
	}
	s.events.Info("checked the storage", "status", s.runStorage("status", "unknown objects: 0"))
}

// runQueen runs a command and checks its exit code and output.
func runQueen(t *testing.T, code int, text string, flags []string, args ...string) string {
	t.Helper()
	bin := harness.Executable(t)
	cmd := exec.CommandContext(context.WithoutCancel(t.Context()), bin, append(append(args, "--log-level=error"), flags...)...)
	cmd.Env = append(os.Environ(), bucketEnv...)
	out, err := cmd.CombinedOutput()
	if code >= 0 && cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), text) {
		t.Fatalf("queen %v: %v, want exit code %d and %q:\n%s", args, err, code, text, out)
	}
	return string(out)
}
