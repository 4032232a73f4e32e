//go:build long

package httpapi

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"testing"
	"time"

	"queenmq/compat/testkit/inprocess"
	"queenmq/queen"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// pipes is a listener for net.Pipe connections. They have no buffer, so a write blocks until the
// other end reads.
type pipes struct {
	conns chan net.Conn
	done  chan struct{}
}

func (p *pipes) Accept() (net.Conn, error) {
	select {
	case c := <-p.conns:
		return c, nil
	case <-p.done:
		return nil, net.ErrClosed
	}
}

func (p *pipes) Close() error {
	close(p.done) // called once, by Shutdown
	return nil
}

func (p *pipes) Addr() net.Addr { return &net.UnixAddr{Name: "pipe"} }

// A client that does not read its response holds the response memory for only a few seconds while
// other requests are waiting for it.
func TestAnAnswerNobodyReadsIsCut(t *testing.T) {
	t.Parallel()
	const size = 200 << 10
	e := inprocess.Engine(t, queen.Config{DB: storetest.Isolated(t), Broker: queentype.BrokerConfig{ID: -1}, AnswerBytesMax: size / 2})
	if p := e.Push(t.Context(), []queentype.Message{{Queue: "q", Value: make([]byte, size)}})[0]; p.Err != nil {
		t.Fatal(p.Err)
	}
	s := New(Config{Logger: slog.New(slog.DiscardHandler), AnswerTimeout: time.Hour}, e, e)
	l := &pipes{conns: make(chan net.Conn), done: make(chan struct{})}
	served := make(chan error, 1)
	go func() { served <- s.Serve(l) }()
	defer func() {
		ended, cancel := context.WithCancel(t.Context())
		cancel() // make Shutdown return without waiting
		_ = s.Shutdown(ended)
		<-served
	}()
	asks := func(group string) (net.Conn, *http.Response) {
		t.Helper()
		ours, theirs := net.Pipe()
		l.conns <- theirs
		if _, err := fmt.Fprintf(ours, "GET /api/v1/pop/queue/q?consumerGroup=%s HTTP/1.1\r\nHost: h\r\n\r\n", group); err != nil {
			t.Fatal(err)
		}
		w, err := http.ReadResponse(bufio.NewReader(ours), nil)
		if err != nil {
			t.Fatal(err)
		}
		return ours, w
	}
	idler, unread := asks("idle")
	defer func() { _ = idler.Close(); _ = unread.Body.Close() }()
	if unread.StatusCode != http.StatusOK {
		t.Fatalf("status %d", unread.StatusCode)
	}
	// The unread response is now blocked in its write. On a busy machine another pop may time out
	// before that write is aborted, so allow three attempts.
	given := int64(0)
	for try := 0; try < 3 && given < size; try++ {
		reader, w := asks("busy")
		if w.StatusCode == http.StatusOK {
			given, _ = io.Copy(io.Discard, w.Body)
		}
		_ = reader.Close()
		_ = w.Body.Close()
	}
	if given < size {
		t.Errorf("a reader was given %d bytes beside an answer that nobody reads, want %d", given, size)
	}
	if n, err := io.Copy(io.Discard, unread.Body); err == nil {
		t.Errorf("the answer that nobody read came after all, %d bytes", n)
	}
}
