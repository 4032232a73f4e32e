package httpapi

import (
	"fmt"
	"strconv"
)

// bodyError describes an invalid JSON body, field or query parameter, and its location.
type bodyError struct {
	path string // "items[3].payload"
	what string
	// fatal means that parsing cannot continue, for example after a syntax error. Otherwise only
	// one value is rejected, and the reader is positioned after it.
	fatal bool
	at    int // byte offset in the body, if fatal
	code  string
}

// Error implements error.
func (e *bodyError) Error() string {
	path := e.path
	if path == "" {
		path = "body"
	}
	if e.fatal && e.code == "" {
		return fmt.Sprintf("%s: %s at byte %d", path, e.what, e.at)
	}
	return path + ": " + e.what
}

func (e *bodyError) word() string {
	switch {
	case e.code != "":
		return e.code
	case e.fatal:
		return "bad_json"
	default:
		return "invalid_request"
	}
}

// refuse returns a non-fatal error about the value just read. An empty code means invalid_request.
func refuse(code, format string, args ...any) *bodyError {
	return &bodyError{code: code, what: fmt.Sprintf(format, args...)}
}

// under prepends a field name or array index to the path of a *bodyError. It returns other errors
// unchanged.
func under(step string, err error) error {
	e, ok := err.(*bodyError) //nolint:errorlint // a bodyError is never wrapped before this point
	if !ok {
		return err
	}
	if e.path != "" && e.path[0] != '[' {
		step += "."
	}
	e.path = step + e.path
	return e
}

// show formats a field name for an error path. It truncates long names and quotes ambiguous ones.
func show(name []byte) string {
	const max = 64
	if len(name) > max {
		name = name[:max]
	}
	for _, c := range name {
		if c < 0x20 || c == 0x7f || c == '.' || c == '"' {
			return strconv.Quote(string(name))
		}
	}
	return string(name)
}
