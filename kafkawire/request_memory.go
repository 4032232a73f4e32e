package kafkawire

import (
	"context"
	"reflect"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/frame"
	"queenmq/queen/budget"
)

// requestMemory limits the memory of requests in flight across all connections. It has
// separate pools, so that slow or large requests cannot starve the others.
type requestMemory struct {
	pools [poolCount]*budget.Budget
}

// The pools, in acquisition order. A request acquires from each pool at most once, and while
// it waits it holds only earlier pools. That prevents deadlock. With a single pool, the
// first chunks of many frames could fill it, and no frame could finish.
const (
	poolFirstChunk  = iota // the first frame.FirstChunkBytes of a frame
	poolRest               // the rest of a frame, up to largeThreshold
	poolRestLarge          // a larger rest
	poolDecode             // decoding, and frames that fit the read buffer; up to largeThreshold
	poolDecodeLarge        // decoding above largeThreshold
	poolWaiting            // long polls, so that idle consumers do not block other requests
	poolCount
)

// poolTenths is the size of each pool, in tenths of the total.
var poolTenths = [poolCount]int64{poolFirstChunk: 1, poolRest: 2, poolRestLarge: 3, poolDecode: 2, poolDecodeLarge: 1, poolWaiting: 1}

// largeThreshold is the size above which a reservation uses a large pool.
const largeThreshold = 1 << 20

// readBufferBytes is the size of a connection's read buffer. A frame that fits reserves
// memory only once it is complete, so a heartbeat never waits behind partly received frames.
const readBufferBytes = 4 << 10

// reservation is the number of bytes that a request holds in each pool.
type reservation [poolCount]int64

// bytes returns the total across all pools.
func (s *reservation) bytes() int64 {
	n := int64(0)
	for _, held := range s {
		n += held
	}
	return n
}

// connMemory is the sum of the reservations of a connection's Produce requests.
type connMemory [poolCount]atomic.Int64

// add adds a reservation for a sign of 1, and subtracts it for -1.
func (m *connMemory) add(s *reservation, sign int64) {
	for i, held := range s {
		if held != 0 {
			m[i].Add(sign * held)
		}
	}
}

// isScarce reports whether the connection holds more than a small share of what is left of a pool that is over half full.
// It then reads no further, so that the producers of a blocked partition leave memory for other clients.
func (m *connMemory) isScarce(r *requestMemory) bool {
	for i, pool := range r.pools {
		if held := m[i].Load(); held > 0 && pool.Held() > pool.Size()/2 && held > (pool.Size()-pool.Held())/16 {
			return true
		}
	}
	return false
}

func newRequestMemory(size int64) *requestMemory {
	r := &requestMemory{}
	for i, tenths := range poolTenths {
		r.pools[i] = budget.New(size*tenths/10, budget.FIFO)
	}
	return r
}

// poolFor returns the pool for n bytes: small, or its large counterpart.
func poolFor(small int, n int64) int {
	if n > largeThreshold {
		return small + 1
	}
	return small
}

// acquire waits for n bytes from a pool and adds them to s. A reservation is capped at the
// size of the pool.
func (r *requestMemory) acquire(ctx context.Context, s *reservation, pool int, n int64) error {
	b := r.pools[pool]
	took, err := b.Acquire(ctx, min(n, b.Size()-s[pool]))
	s[pool] += took
	return err
}

// tryAcquire is acquire without waiting.
func (r *requestMemory) tryAcquire(s *reservation, pool int, n int64) bool {
	b := r.pools[pool]
	n = min(n, b.Size()-s[pool])
	if n == 0 { // zero bytes must not queue behind waiters
		return true
	}
	took, ok := b.TryAcquire(n)
	s[pool] += took
	return ok
}

// plentiful reports whether small frames use less than a quarter of their pool.
func (r *requestMemory) plentiful() bool {
	return r.pools[poolDecode].Held() < r.pools[poolDecode].Size()/4
}

// park shrinks s to at most n bytes, and moves it to poolWaiting if that has space.
func (r *requestMemory) park(s *reservation, n int64) {
	var parked reservation
	if n < r.pools[poolWaiting].Size() && r.tryAcquire(&parked, poolWaiting, n) {
		r.release(s)
		*s = parked
		return
	}
	for i := range s {
		kept := min(s[i], n)
		n -= kept
		r.pools[i].Release(s[i] - kept)
		s[i] = kept
	}
}

// release returns all of s to the pools.
func (r *requestMemory) release(s *reservation) {
	for i := range s {
		r.pools[i].Release(s[i])
		s[i] = 0
	}
}

// requestElementsMax limits the array elements of a request other than Produce and Fetch, which
// have their own limits. A frame limit is not enough: four bytes name a partition, and handling it
// takes hundreds.
const requestElementsMax = 250_000

// checkElements counts the elements of a decoded request.
func (a *api) checkElements(body kmsg.Request, size int) error {
	if a.walk == nil && size > requestElementsMax && countElements(reflect.ValueOf(body).Elem()) > requestElementsMax {
		return frame.Errorf("%s lists more than %d topics, partitions or other items; send smaller requests", a.name, requestElementsMax)
	}
	return nil
}

// countElements counts the elements of all arrays in a struct, except arrays of single bytes.
func countElements(v reflect.Value) (n int) {
	for i := range v.NumField() {
		field := v.Field(i)
		if field.Kind() != reflect.Slice || field.Type().Elem().Size() == 1 {
			continue
		}
		n += field.Len()
		for k := 0; k < field.Len() && n <= requestElementsMax && field.Type().Elem().Kind() == reflect.Struct; k++ {
			n += countElements(field.Index(k))
		}
	}
	return n
}
