package enginetest

import (
	"bytes"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"queenmq/compat/testkit/proxy"
	"queenmq/store"
	"queenmq/store/storetest"
)

// Proxy injects faults between an engine and PostgreSQL. Lose lets a call commit and drops
// its response. Delay holds a call until the test delivers it. Both close the caller's
// connection.
type Proxy struct {
	mu    sync.Mutex
	armed []byte
	late  *lateCall // set if the matching call is to be delayed
	lost  int
	seen  map[string]int // number of reads that contained each watched text
}

// Watch counts the reads from the engine that contain text.
func (l *Proxy) Watch(text string) (count func() int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.seen == nil {
		l.seen = map[string]int{}
	}
	l.seen[text] = 0
	return func() int {
		l.mu.Lock()
		defer l.mu.Unlock()
		return l.seen[text]
	}
}

// OpenThroughProxy opens a database through a lossy connection, on a schema of its own.
func OpenThroughProxy(t *testing.T) (*Proxy, *store.DB) {
	t.Helper()
	cfg := storetest.IsolatedConfig(t)
	server, err := pgconn.ParseConfig(cfg.URL)
	if err != nil {
		t.Fatal(err)
	}
	_, socket := pgconn.NetworkAddress(server.Host, server.Port)
	l := &Proxy{}
	dir := proxy.Unix(t, filepath.Base(socket), proxy.To("unix", socket, l.relay))
	cfg.URL = strings.Replace(cfg.URL, "host="+server.Host, "host="+dir, 1)
	return l, storetest.OpenConfig(t, cfg)
}

// cancelRequestCode follows the length in PostgreSQL's CancelRequest. pgx sends one after it
// loses a connection. The proxy drops it, or it could abort the intercepted call.
const cancelRequestCode = "\x04\xd2\x16\x2e"

// lateCall is a call that its caller has abandoned and PostgreSQL has not received yet.
type lateCall struct{ deliver, responded chan struct{} }

// Lose drops the response of the next call that contains text.
func (l *Proxy) Lose(text string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.armed = []byte(text)
}

// Delay holds the next call that contains text. deliver sends it to PostgreSQL and waits
// for the response.
func (l *Proxy) Delay(t *testing.T, text string) (deliver func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	late := &lateCall{make(chan struct{}), make(chan struct{})}
	l.armed, l.late = []byte(text), late
	release := sync.OnceFunc(func() { close(late.deliver) })
	t.Cleanup(release)
	return func() {
		release()
		<-late.responded
	}
}

// Count returns the number of intercepted calls.
func (l *Proxy) Count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lost
}

// intercept reports whether sent matches the pending fault, and returns its lateCall if it
// is a delay.
func (l *Proxy) intercept(sent []byte) (bool, *lateCall) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for text := range l.seen {
		if bytes.Contains(sent, []byte(text)) {
			l.seen[text]++
		}
	}
	if l.armed == nil || !bytes.Contains(sent, l.armed) {
		return false, nil
	}
	late := l.late
	l.armed, l.late = nil, nil
	l.lost++
	return true, late
}

func (l *Proxy) relay(client, server net.Conn) {
	var cut atomic.Bool // a call on this connection was intercepted
	var late *lateCall  // written before cut is set
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() {
		for data := range proxy.Chunks(client, 1<<20) {
			if len(data) >= 8 && string(data[4:8]) == cancelRequestCode && l.Count() > 0 {
				_ = server.Close()
				return
			}
			caught, delayed := l.intercept(data)
			if caught && !cut.Load() {
				late = delayed
				cut.Store(true)
			}
			if delayed != nil {
				_ = client.Close()
				<-delayed.deliver
			}
			// Nothing follows a delayed call, because its connection is closed.
			if _, err := server.Write(data); err != nil {
				return
			}
		}
		if !cut.Load() { // otherwise the response is still to be read
			_ = server.Close()
		}
	})
	for data := range proxy.Chunks(server, 1<<20) {
		if !cut.Load() {
			if _, err := client.Write(data); err != nil {
				return
			}
		} else if bytes.HasSuffix(data, []byte("Z\x00\x00\x00\x05I")) {
			break // the server is ready for the next call, so this one is committed
		}
	}
	intercepted := cut.Load()
	_ = client.Close()
	if intercepted && late != nil {
		close(late.responded)
	}
}
