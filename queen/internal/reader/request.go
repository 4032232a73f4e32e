package reader

import "queenmq/queen/queentype"

// request is a ReadRequest with the settings that depend on the caller.
type request struct {
	queentype.ReadRequest
	sizeFactor int  // bytes of response budget per batch byte
	once       bool // do not wait for a slow object either
	// punctual ends the wait for a slow object at MaxWait, because a Kafka fetch blocks its
	// connection. Other callers may take an empty result for the end of the log.
	punctual bool

	waiter  *Waiter // of the request's session, or nil
	partial bool    // the session has more partitions than the request
}

// reservation is the memory that a request holds.
type reservation struct {
	queentype.AnswerRoom
	bytesMax int // the read's effective byte limit
}
