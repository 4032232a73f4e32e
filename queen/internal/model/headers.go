package model

import "fmt"

// Limits on headers. The SQL function headers_overhead has the same numbers.
const (
	// HeadersMax limits the headers of a new message or Kafka record.
	HeadersMax = 10_000
	// HeaderOverhead is charged for each header besides its name and value. An empty header
	// takes two bytes in a record, but about this much memory once it is decoded.
	HeaderOverhead = 64
)

// ErrTooManyHeaders is the ErrInvalidRecord of a message with more than HeadersMax headers.
var ErrTooManyHeaders = fmt.Errorf("%w: the message has more than %d headers; move that data to the payload", ErrInvalidRecord, HeadersMax)
