package httpapi

import (
	"errors"
	"io"
	"net/http"
	"os"
	"strings"
)

// firstRead is the number of bytes reserved for a body before any of it has arrived.
const firstRead = 16 << 10

// shownTimes limits the trust in Content-Length. A body of up to scratchBytesMax is reserved in
// full once its length is at most firstRead plus shownTimes times the bytes received.
const shownTimes = 8

// readBody reads a request body of at most max bytes. It reserves budget as the bytes arrive, so a
// client cannot tie up memory just by declaring a large Content-Length.
func (s *Server) readBody(x *exchange, max int64) ([]byte, error) {
	r := x.req
	if r.ContentLength > max {
		return nil, tooLarge(r, max)
	}
	body, length, err := x.decompressedBody(max)
	if err != nil {
		return nil, err
	}
	if strings.HasPrefix(strings.ToLower(r.Header.Get("Content-Type")), "application/x-queen") {
		return nil, &problem{status: http.StatusUnsupportedMediaType, word: "unsupported_media_type", text: "binary bodies are not supported; send JSON"}
	}
	whole := max + 1 // one extra byte, to detect the end of the body
	if length >= 0 {
		whole = length + 1
	}
	var buf []byte
	if x.scratch != nil {
		buf = x.scratch.body[:0]
	}
	reserved := int64(0) // bytes reserved so far; buf is filled only up to this
	for {
		more := min(whole, 2*reserved+firstRead)
		if shown := int64(len(buf)); whole <= min(firstRead+shownTimes*shown, scratchBytesMax) {
			more = whole
		}
		if int64(len(buf)) == reserved || more == whole && more > reserved {
			if err := x.take(more - reserved); err != nil {
				return nil, err
			}
			reserved = more
			if reserved > int64(cap(buf)) {
				buf = append(make([]byte, 0, reserved), buf...)
				if x.scratch != nil {
					x.scratch.body = buf
				}
			}
		}
		n, err := body.Read(buf[len(buf):reserved])
		buf = buf[:len(buf)+n]
		switch {
		case int64(len(buf)) > max:
			return nil, tooLarge(r, max)
		case err == nil:
		case errors.Is(err, io.EOF):
			return x.withoutBOM(buf, max)
		default:
			return nil, readProblem(err)
		}
	}
}

// tooLarge returns the 413 for an oversized body. Many clients read the response only after sending
// the whole body, and would otherwise see a broken connection. So it first discards up to twice the
// limit, unless the client sent an Expect header or declared an even larger body.
func tooLarge(r *http.Request, max int64) *problem {
	if r.Header.Get("Expect") == "" && r.ContentLength <= 2*max {
		_, _ = io.CopyN(io.Discard, r.Body, 2*max) // net/http closes the connection if much is left
	}
	return &problem{
		status: http.StatusRequestEntityTooLarge, word: "body_too_large",
		text: "the body is larger than " + string(appendInt(nil, max)) + " bytes; split the request",
	}
}

func readProblem(err error) error {
	if p, is := errors.AsType[*problem](err); is {
		return p
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return &problem{status: http.StatusRequestTimeout, word: "body_timeout", text: "timed out reading the request body"}
	}
	return badRequest("body_unreadable", "cannot read the request body: it is truncated or its chunked encoding is invalid")
}
