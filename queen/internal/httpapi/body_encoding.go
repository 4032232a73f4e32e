package httpapi

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"net/http"
	"os"
	"strings"

	"queenmq/queen/parse"
)

// gzipReaderBytes is the approximate memory of a gzip reader.
const gzipReaderBytes = 64 << 10

// decompressedBody returns the request body after its Content-Encoding is removed, and its
// length, or -1 if that is unknown. The caller limits the decompressed size.
func (x *exchange) decompressedBody(max int64) (io.Reader, int64, error) {
	switch strings.ToLower(strings.Join(x.req.Header.Values("Content-Encoding"), ",")) {
	case "", "identity":
		return x.req.Body, x.req.ContentLength, nil
	case "gzip", "x-gzip":
		// The input is limited too, because empty blocks produce no output.
		return &gzipBody{x: x, in: http.MaxBytesReader(nil, x.req.Body, max)}, -1, x.take(gzipReaderBytes)
	}
	x.w.Header().Set("Accept-Encoding", "gzip")
	return nil, 0, &problem{status: http.StatusUnsupportedMediaType, word: "unsupported_encoding", text: "this Content-Encoding is not supported; send the body uncompressed or with gzip"}
}

// gzipBody decompresses a request body and reports invalid data as a *problem.
type gzipBody struct {
	x   *exchange
	in  io.Reader
	out *gzip.Reader // nil until the first Read
}

func (g *gzipBody) Read(p []byte) (n int, err error) {
	if g.out == nil {
		g.out, err = gzip.NewReader(g.in)
	}
	if err == nil {
		n, err = g.out.Read(p)
	}
	if err == nil || errors.Is(err, io.EOF) || errors.Is(err, os.ErrDeadlineExceeded) {
		return n, err
	}
	if limit, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return n, tooLarge(g.x.req, limit.Limit)
	}
	return n, badRequest("body_unreadable", "Content-Encoding is gzip, but the body is truncated or not valid gzip; with curl, use --data-binary instead of -d")
}

// withoutBOM removes a body's byte order mark, and converts UTF-16 to UTF-8.
func (x *exchange) withoutBOM(body []byte, max int64) ([]byte, error) {
	if rest, found := bytes.CutPrefix(body, []byte("\ufeff")); found || len(body) == 0 || !parse.MayStartBOM(body[0]) {
		return rest, nil
	}
	size := min(int64(len(body))*3/2, max) + 1 // two bytes of UTF-16 become at most three
	if err := x.take(size); err != nil {
		return nil, err
	}
	text := make([]byte, size)
	switch n, err := io.ReadFull(parse.Text(bytes.NewReader(body)), text); {
	case err == nil:
		return nil, tooLarge(x.req, max)
	case errors.Is(err, parse.ErrUTF16):
		return nil, &bodyError{fatal: true, at: n, what: "invalid UTF-16"}
	default:
		return text[:n], nil
	}
}
