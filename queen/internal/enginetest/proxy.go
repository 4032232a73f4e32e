package enginetest

import (
	"bytes"
	"context"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"queenmq/store"
	"queenmq/store/storetest"
)

// Proxy injects faults between an engine and PostgreSQL. Lose lets a call commit and drops
// its response. Delay holds a call until the test delivers it. Both close the caller's
// connection.
type Proxy struct {
	target string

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
	dir, err := os.MkdirTemp("", "lossy") // short: a socket's path is bounded
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	var config struct{ host string }
	for _, f := range bytes.Fields([]byte(cfg.URL)) {
		if host, is := bytes.CutPrefix(f, []byte("host=")); is {
			config.host = string(host)
		}
	}
	const socket = ".s.PGSQL.5432"
	l := &Proxy{target: filepath.Join(config.host, socket)}
	ln, err := net.Listen("unix", filepath.Join(dir, socket))
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			wg.Go(func() { l.relay(c) })
		}
	})
	t.Cleanup(func() { _ = ln.Close(); wg.Wait() })
	cfg.URL = string(bytes.Replace([]byte(cfg.URL), []byte("host="+config.host), []byte("host="+dir), 1))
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

func (l *Proxy) relay(client net.Conn) {
	defer func() { _ = client.Close() }()
	server, err := (&net.Dialer{}).DialContext(context.Background(), "unix", l.target)
	if err != nil {
		return
	}
	defer func() { _ = server.Close() }()
	var doomed sync.Once
	cut := make(chan struct{})
	var late *lateCall // written before cut is closed
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() {
		buf := make([]byte, 1<<20)
		for {
			n, err := client.Read(buf)
			if n >= 8 && string(buf[4:8]) == cancelRequestCode && l.Count() > 0 {
				_ = server.Close()
				return
			}
			if n > 0 {
				if caught, l := l.intercept(buf[:n]); caught {
					doomed.Do(func() { late = l; close(cut) })
					if l != nil {
						_ = client.Close()
						<-l.deliver
					}
				}
				// Nothing follows a delayed call, because its connection is closed.
				if _, err := server.Write(buf[:n]); err != nil {
					return
				}
			}
			if err != nil {
				select {
				case <-cut: // the response reader closes it
				default:
					_ = server.Close()
				}
				return
			}
		}
	})
	buf := make([]byte, 1<<20)
	for {
		n, err := server.Read(buf)
		select {
		case <-cut:
			// The server is ready for the next call, so this one is committed.
			for err == nil && !bytes.HasSuffix(buf[:n], []byte("Z\x00\x00\x00\x05I")) {
				n, err = server.Read(buf)
			}
			_ = client.Close()
			if late != nil {
				close(late.responded)
			}
			return
		default:
		}
		if n > 0 {
			if _, err := client.Write(buf[:n]); err != nil {
				return
			}
		}
		if err != nil {
			_ = client.Close()
			return
		}
	}
}
