package api

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"unicode/utf8"
)

// Limits of a job's result. The SQL function result_admit has them too.
const (
	ResultBytesMax = 64 << 10
	resultDepthMax = 500 // well below the limit of a request's body, so that an ack can carry any result
)

// CheckResult returns an error unless an ack may carry result.
func CheckResult(result []byte) error {
	switch {
	case len(result) > ResultBytesMax:
		return fmt.Errorf("the result has %d bytes, and may have at most %d; store a large result elsewhere, and return its key", len(result), ResultBytesMax)
	case nestsDeeper(result, resultDepthMax):
		return fmt.Errorf("the result has more than %d levels of nesting; flatten it", resultDepthMax)
	case !utf8.Valid(result) || !json.Valid(result):
		return errors.New("the result is not one JSON value in UTF-8; put text in double quotes, and binary data in base64")
	}
	return nil
}

// IsResult reports whether a JSON value is stored as a result. The value null stands for none.
func IsResult(value []byte) bool {
	return len(value) > 0 && string(bytes.TrimSpace(value)) != "null"
}

// nestsDeeper reports whether JSON text has more than limit levels of objects and arrays.
func nestsDeeper(text []byte, limit int) bool {
	depth, quoted := 0, false
	for i := 0; i < len(text) && depth <= limit; i++ {
		switch c := text[i]; {
		case c == '"':
			quoted = !quoted
		case c == '\\':
			i++
		case quoted:
		case c == '[' || c == '{':
			depth++
		case c == ']' || c == '}':
			depth--
		}
	}
	return depth > limit
}
