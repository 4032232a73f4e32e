// Package proxy accepts and relays connections, for proxies that add their own faults. It is for
// Queen's own tests only.
package proxy

import (
	"context"
	"io"
	"iter"
	"net"
	"os"
	"path/filepath"
	"sync"
)

// Handler serves one connection, which is closed when the handler returns or ctx ends.
type Handler func(ctx context.Context, client net.Conn)

// Server runs a Handler for each connection.
type Server struct {
	listener net.Listener
	cancel   context.CancelFunc
	wg       sync.WaitGroup
}

// Listen serves an address until Close. The end of ctx does not stop the server.
func Listen(ctx context.Context, network, address string, handle Handler) (*Server, error) {
	listener, err := new(net.ListenConfig).Listen(ctx, network, address)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	s := &Server{listener: listener, cancel: cancel}
	s.wg.Go(func() {
		for client, err := listener.Accept(); err == nil; client, err = listener.Accept() {
			s.wg.Go(func() {
				defer client.Close()
				defer context.AfterFunc(ctx, func() { _ = client.Close() })()
				handle(ctx, client)
			})
		}
	})
	return s, nil
}

// Addr returns the address that the server listens on.
func (s *Server) Addr() net.Addr { return s.listener.Addr() }

// Close closes the listener and all connections, and waits for the handlers.
func (s *Server) Close() error {
	defer s.wg.Wait()
	defer s.cancel()
	return s.listener.Close()
}

// TB is the subset of testing.TB that this package uses.
type TB interface {
	Helper()
	Cleanup(f func())
	Context() context.Context
	Fatal(args ...any)
}

// TCP serves a free loopback port. The test's cleanup waits for the connections to end without
// closing them, so that no call is cut off.
func TCP(t TB, handle Handler) *Server {
	t.Helper()
	return start(t, "tcp", "127.0.0.1:0", handle)
}

// Unix is like TCP for a socket with the given name. It returns the socket's directory.
func Unix(t TB, name string, handle Handler) (dir string) {
	t.Helper()
	dir, err := os.MkdirTemp("", "proxy") // t.TempDir can be too long for a socket path
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	start(t, "unix", filepath.Join(dir, name), handle)
	return dir
}

func start(t TB, network, address string, handle Handler) *Server {
	t.Helper()
	s, err := Listen(t.Context(), network, address, handle)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.listener.Close(); s.wg.Wait() })
	return s
}

// To returns a handler that dials an address and calls relay. If the dial fails, it hangs up.
func To(network, address string, relay func(client, server net.Conn)) Handler {
	return func(ctx context.Context, client net.Conn) {
		server, err := new(net.Dialer).DialContext(ctx, network, address)
		if err != nil {
			return
		}
		defer server.Close()
		defer context.AfterFunc(ctx, func() { _ = server.Close() })()
		relay(client, server)
	}
}

// Pipe relays both directions unchanged.
func Pipe(client, server net.Conn) {
	var wg sync.WaitGroup
	wg.Go(func() { Copy(server, client, nil) })
	Copy(client, server, nil)
	wg.Wait()
}

// Copy copies until either side fails or pass refuses a chunk, and then closes dst. pass may be nil.
func Copy(dst io.WriteCloser, src io.Reader, pass func([]byte) bool) {
	defer dst.Close()
	for data := range Chunks(src, 64<<10) {
		if pass != nil && !pass(data) {
			return
		}
		if _, err := dst.Write(data); err != nil {
			return
		}
	}
}

// Chunks yields each read of up to size bytes, until a read fails. The next read overwrites the data.
func Chunks(src io.Reader, size int) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for buf := make([]byte, size); ; {
			n, err := src.Read(buf)
			if n > 0 && !yield(buf[:n]) || err != nil {
				return
			}
		}
	}
}
