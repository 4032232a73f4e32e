package store

import (
	"math/bits"
	"sync"
)

// Segment data is read into pooled buffers, which the reader may return with Recycle. A consumer
// that catches up reads hundreds of megabytes a second, and fresh memory would have to be zeroed
// and garbage collected.
//
// There are four size classes per doubling between these limits, so at most a fifth of a buffer is
// unused. The upper limit exceeds the usual size limits of a segment and a batch. Other sizes are
// not pooled.
const (
	rowBufferBytesMin = 32 << 10
	rowBufferBytesMax = 2 << 20
)

var rowBuffers [4*6 + 1]sync.Pool // one per size class; TestRowBufferSizes checks the count

// rowBuffer scans a bytea column into a pooled buffer. NULL becomes nil.
type rowBuffer struct{ b []byte }

// ScanBytes implements pgtype.BytesScanner.
func (r *rowBuffer) ScanBytes(v []byte) error {
	r.b = nil
	if v != nil {
		r.b = append(Borrow(len(v)), v...)
	}
	return nil
}

// Borrow returns an empty slice with capacity for n bytes. It may be passed to Recycle.
func Borrow(n int) []byte {
	if n < rowBufferBytesMin || n > rowBufferBytesMax {
		return make([]byte, 0, n)
	}
	class, size := rowBufferClass(n)
	if b, ok := rowBuffers[class].Get().(*[]byte); ok {
		return (*b)[:0]
	}
	return make([]byte, 0, size)
}

// rowBufferClass returns the index and size of the smallest class that holds n bytes.
func rowBufferClass(n int) (class, size int) {
	n = max(n, rowBufferBytesMin)
	step := bits.Len(uint(n)) - 3 // log2 of a quarter of the power of two at or below n
	quarters := (n + 1<<step - 1) >> step
	return 4*(step+2-bits.Len(rowBufferBytesMin-1)) + quarters - 4, quarters << step
}

// Recycle returns a buffer from Borrow, or the Data of a SegmentRow from Read, to the pool. The
// buffer must not be used afterwards.
func Recycle(data []byte) {
	n := cap(data)
	if n < rowBufferBytesMin || n > rowBufferBytesMax {
		return
	}
	if class, size := rowBufferClass(n); size == n {
		rowBuffers[class].Put(&data)
	}
}
