package httpapi

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
)

// Responses arrive intact on one connection, at sizes around those where net/http splits its
// writes.
func TestAnswersOfAnySizeArriveWhole(t *testing.T) {
	t.Parallel()
	s := serverOn(&instant{}, Config{})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error)
	go func() { done <- s.Serve(l) }()
	defer func() {
		_ = s.Shutdown(context.WithoutCancel(t.Context()))
		<-done
	}()
	c, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	in := bufio.NewReader(c)
	sizes := map[int64]bool{}
	for i := range 600 {
		// The id makes each response longer, until it is over twice the size of net/http's buffer.
		body := fmt.Sprintf(`{"items":[{"queue":"q","payload":1,"transactionId":"%0*d"}]}`, 3500+i*10, i)
		if i%2 == 1 {
			body = pushBody(i%100+1, 20)
		}
		if _, err := fmt.Fprintf(c, "POST /api/v1/push HTTP/1.1\r\nHost: h\r\nContent-Length: %d\r\n\r\n%s", len(body), body); err != nil {
			t.Fatal(err)
		}
		w, err := http.ReadResponse(in, nil)
		if err != nil {
			t.Fatalf("answer %d: %v", i, err)
		}
		text, err := io.ReadAll(w.Body)
		_ = w.Body.Close()
		if err != nil || w.StatusCode != 201 || !json.Valid(text) {
			t.Fatalf("answer %d: %d %.200s (%v)", i, w.StatusCode, text, err)
		}
		sizes[w.ContentLength] = true
	}
	if len(sizes) < 300 {
		t.Errorf("%d sizes of answers only", len(sizes))
	}
}

// recorded is a connection that records its writes and can be made to fail.
type recorded struct {
	net.Conn
	written bytes.Buffer
	calls   int
	fails   error
}

func (c *recorded) Write(b []byte) (int, error) {
	c.calls++
	if c.fails != nil {
		return 0, c.fails
	}
	return c.written.Write(b)
}

// The first write is held back until the second. The second write reports its own length and error.
func TestTheHeadOfAnAnswerWaitsForItsRest(t *testing.T) {
	t.Parallel()
	inner := &recorded{}
	c := &boundedConn{Conn: inner}
	for range 3 {
		inner.written.Reset()
		inner.calls = 0
		c.joins = true
		if n, err := c.Write([]byte("head ")); n != 5 || err != nil || inner.calls != 0 {
			t.Fatalf("%d, %v, written %q", n, err, &inner.written)
		}
		if n, err := c.Write([]byte("rest")); n != 4 || err != nil || inner.written.String() != "head rest" {
			t.Fatalf("%d, %v, written %q", n, err, &inner.written)
		}
		if n, err := c.Write([]byte("!")); n != 1 || err != nil || inner.written.String() != "head rest!" {
			t.Fatalf("%d, %v, written %q", n, err, &inner.written)
		}
	}
	c.joins = true
	inner.fails = errors.New("gone")
	if _, err := c.Write([]byte("head ")); err != nil {
		t.Fatal(err)
	}
	if n, err := c.Write([]byte("rest")); n != 0 || !errors.Is(err, inner.fails) {
		t.Errorf("%d, %v; want nothing written and the failure", n, err)
	}
}
