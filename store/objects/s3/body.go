package s3

import (
	"context"
	"io"
	"net"
	"sync"

	"queenmq/store/objects"
)

// requestBody reads the caller's buffers without joining them. net/http may read a body
// after the request has returned, when the caller is free to reuse the buffers.
type requestBody struct {
	mu   sync.Mutex
	rest net.Buffers // guarded by mu
}

func (b *requestBody) Read(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.rest.Read(p)
}

// detach ends all access to the buffers.
func (b *requestBody) detach() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.rest = nil
}

// readerFunc adapts a function to io.Reader.
type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

// withProgress reports each successful read as progress of the request.
func withProgress(ctx context.Context, r io.Reader) io.Reader {
	return readerFunc(func(p []byte) (int, error) {
		n, err := r.Read(p)
		if n > 0 {
			objects.Progress(ctx)
		}
		return n, err
	})
}
