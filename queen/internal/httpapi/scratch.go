package httpapi

import (
	"sync"

	"queenmq/queen/queentype"
)

// scratch holds the pooled buffers of a push: the request body, the parsed messages and the
// response. A push of 100 small messages needs about 90 KB, which would otherwise be most of this
// package's allocations.
type scratch struct {
	body, response []byte
	msgs           []queentype.Message // these point into body
}

// Larger buffers are not pooled, so that one large push does not pin its memory.
const (
	scratchBytesMax = 1 << 20
	scratchItemsMax = 4096
)

var scratches = sync.Pool{New: func() any { return new(scratch) }}

// memory returns the request's scratch, taking it from the pool on first use.
func (x *exchange) memory() *scratch {
	if x.scratch == nil {
		x.scratch = scratches.Get().(*scratch)
	}
	return x.scratch
}

// giveBack returns the scratch to the pool after the response is written. It does not if the engine
// may still be reading the messages, which happens when the request ends before the push does.
func (x *exchange) giveBack() {
	m := x.scratch
	if m == nil || !x.unread || cap(m.body) > scratchBytesMax || cap(m.response) > scratchBytesMax || cap(m.msgs) > scratchItemsMax {
		return
	}
	x.scratch = nil
	clear(m.msgs) // drop their references to separately allocated data
	scratches.Put(m)
}
