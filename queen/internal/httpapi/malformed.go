package httpapi

import (
	"bytes"
	"net/http"

	"queenmq/queen/api"
)

// plainTail is the header block of the plain-text response that net/http sends for a request it
// cannot parse. No handler sees such a request. net/http sends the response in one write and closes
// the connection.
var plainTail = []byte("\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\n\r\n")

// malformed rewrites such a response in the API's JSON error format. It returns nil if b is
// anything else. If a future net/http changes its format, those responses pass through unchanged.
func malformed(b []byte) []byte {
	const version = "HTTP/1.1 "
	line, text, is := bytes.Cut(b[:min(len(b), 512)], plainTail)
	if !is || !bytes.HasPrefix(line, []byte(version)) || bytes.IndexByte(line, '\n') >= 0 {
		return nil
	}
	word := "malformed_request"
	switch {
	case bytes.HasPrefix(text, []byte("431")):
		word = "headers_too_large"
	case string(text) == "400 "+http.StatusText(http.StatusBadRequest):
		text = []byte("400 Bad Request: the request line or a header is malformed; check the percent-encoding of the path")
	}
	body := encode(api.Error{Message: string(text), Code: word})
	out := append([]byte(nil), line...)
	out = append(out, "\r\nContent-Type: application/json\r\nConnection: close\r\nContent-Length: "...)
	out = appendInt(out, int64(len(body)))
	return append(append(out, "\r\n\r\n"...), body...)
}
