//go:build long

package s3

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"queenmq/store/objects"
)

func TestPlainNotFoundIsAnOutage(t *testing.T) {
	t.Parallel()
	var wg sync.WaitGroup
	for _, body := range []string{"", "404 page not found", "<html><body>Not Found</body></html>"} {
		server := httptest.NewServer(respond(http.StatusNotFound, body))
		t.Cleanup(server.Close)
		s, ctx := open(t, "s3://bucket/p", server.URL), t.Context()
		for name, call := range map[string]func() error{
			"read":   func() error { return s.ReadAt(ctx, "a", make([]byte, 1), 0) },
			"put":    func() error { return s.Put(ctx, "a", []byte("a")) },
			"delete": func() error { return s.Delete(ctx, "a") },
			"size":   func() error { _, err := s.Size(ctx, "a"); return err },
			"list":   func() error { _, err := list(ctx, s); return err },
		} {
			wg.Go(func() {
				if err := call(); err == nil || errors.Is(err, objects.ErrNotFound) {
					t.Errorf("%s with body %q: %v", name, body, err)
				}
			})
		}
	}
	wg.Wait()
}

func TestSlowDownloadIsNotRepeated(t *testing.T) {
	t.Parallel()
	const size, timeout = 50, 5 * time.Second
	s := scripted(t, func(w http.ResponseWriter, r *http.Request) {
		respond(206, "", "Content-Range: bytes 0-49/50", "Content-Length: 50")(w, r)
		for range size {
			<-time.After(timeout / 40)
			_, _ = w.Write([]byte{1})
			_ = http.NewResponseController(w).Flush()
		}
	})
	s.timeout = timeout
	check(t, s.ReadAt(t.Context(), "a", make([]byte, size), 0))
}

func TestUploadReportsProgress(t *testing.T) {
	t.Parallel()
	s := scripted(t, func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) })
	var reports atomic.Int64
	check(t, s.Put(objects.OnProgress(t.Context(), func() { reports.Add(1) }), "a", make([]byte, 1<<20)))
	if reports.Load() < 2 {
		t.Errorf("%d reports", reports.Load())
	}
}

func TestRedirectNamesTheNewEndpoint(t *testing.T) {
	t.Parallel()
	other := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("the redirect was followed") }))
	defer other.Close()
	moved := httptest.NewServer(http.RedirectHandler(other.URL, http.StatusTemporaryRedirect))
	defer moved.Close()
	_, err := list(t.Context(), open(t, "s3://bucket", moved.URL))
	wantError(t, err, "redirects to "+other.URL)

	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, moved.URL, nil)
	check(t, err)
	_, err = (&http.Client{CheckRedirect: checkRedirect}).Do(request) //nolint:bodyclose // closed after an error
	wantError(t, err, "redirects to "+other.URL)
}
