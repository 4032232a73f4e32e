package kafkawire

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/frame"
)

// held returns the reserved request memory.
func (d *testServer) held() int64 {
	n := int64(0)
	for _, b := range d.requestMemory.pools {
		n += b.Held()
	}
	return n
}

// commitRequest is an OffsetCommit of about that many bytes.
func commitRequest(group string, bytes int) *kmsg.OffsetCommitRequest {
	r := at(kmsg.NewPtrOffsetCommitRequest(), 8)
	r.Group, r.Generation = group, -1
	topic := kmsg.NewOffsetCommitRequestTopic()
	topic.Topic = "t"
	p := kmsg.NewOffsetCommitRequestTopicPartition()
	p.Metadata = kmsg.StringPtr(strings.Repeat("m", 1000))
	for range bytes / 1000 {
		topic.Partitions = append(topic.Partitions, p)
	}
	r.Topics = append(r.Topics, topic)
	return r
}

func TestFramesInFlightAreBounded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t, func(c *Config) { c.InFlightBytesMax, c.InFlightWait = 2000, 10*time.Second })
		d.fake.topic("t", 1)
		d.fake.hold = true
		first, second := d.dial(), d.dial()
		large := produceRequest(9, -1, "t", batch(nil, record{value: strings.Repeat("x", 1500)}))
		first.send(large)
		synctest.Wait()

		// The request waits until memory is released.
		go second.send(large)
		synctest.Wait()
		if n := len(d.fake.held); n != 1 {
			t.Fatalf("%d appends are in flight, want 1", n)
		}
		d.fake.release()
		first.receive(large, 1)
		synctest.Wait()
		if n := len(d.fake.held); n != 1 {
			t.Fatalf("%d appends are in flight, want the second", n)
		}

		// No memory is released, so the connection closes after InFlightWait.
		third := d.dial()
		began := time.Now()
		go func() { _, _ = third.conn.Write(third.fmt.AppendRequest(nil, large, 1)) }()
		third.closed()
		if took := time.Since(began); took != 10*time.Second {
			t.Errorf("refused after %v", took)
		}
		d.fake.release()
		second.receive(large, 1)
	})
}

// Frames that declare a large size or arrive slowly do not block other clients.
func TestPartialLargeFramesDoNotBlockOthers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t, func(c *Config) { c.InFlightBytesMax = 5 << 20 })
		d.fake.topic("t", 1)
		start := []byte("\x06\x40\x00\x00\x00\x00\x00\x09\x00\x00\x00\x01") // a Produce of 100 MiB
		began := time.Now()
		for range 8 {
			c := d.dial()
			if _, err := c.conn.Write(start); err != nil {
				t.Fatal(err)
			}
		}
		slow := d.dial()
		if _, err := slow.conn.Write(append(start, make([]byte, 2<<20)...)); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		large := d.requestMemory.pools[poolRestLarge]
		if free := large.Size() - large.Held(); free != 0 {
			t.Fatalf("large frames left %d bytes to other large ones, the test means nothing", free)
		}
		ask[*kmsg.MetadataResponse](d.dial(), at(kmsg.NewPtrMetadataRequest(), 9))
		ask[*kmsg.ProduceResponse](d.dial(), produceRequest(9, -1, "t", batch(nil, record{value: strings.Repeat("x", 300<<10)})))
		if took := time.Since(began); took != 0 {
			t.Errorf("the others waited %v", took)
		}
		<-time.After(15 * time.Second) // the incomplete frames have timed out
		synctest.Wait()
		d.mu.Lock()
		defer d.mu.Unlock()
		if n := len(d.conns); n != 3 {
			t.Errorf("%d connections are left, want the slow one and the two that asked", n)
		}
	})
}

// Clients that stall in the middle of a frame do not block small requests.
func TestStalledClientsDoNotBlockSmallRequests(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t, func(c *Config) { c.InFlightBytesMax = 10 << 20 })
		start := []byte("\x00\x10\x00\x08\x00\x03\x00\x01\x00\x00\x00\x01") // a Metadata of 1 MiB
		began := time.Now()
		for i := range 600 {
			sent := start
			if i%2 == 0 {
				sent = append(start[:frame.PrefixBytes:frame.PrefixBytes], make([]byte, readBufferBytes+100)...)
			}
			go func() { _, _ = d.dial().conn.Write(sent) }()
		}
		synctest.Wait()
		if !d.requestMemory.pools[poolFirstChunk].Wanted() {
			t.Fatal("setup failed: no request waits for memory")
		}
		ask[*kmsg.MetadataResponse](d.dial(), at(kmsg.NewPtrMetadataRequest(), 9))
		if took := time.Since(began); took != 0 {
			t.Errorf("it took %v", took)
		}
	})
}

func TestRequestReservesDecodingMemory(t *testing.T) {
	t.Parallel()
	d := open(t)
	held := make(chan reservation, 1)
	d.apis[60].handle = func(_ *conn, _ context.Context, r *request) (kmsg.Response, error) {
		held <- r.memory
		return r.body.ResponseKind(), nil
	}
	c := d.dial()
	req := at(kmsg.NewPtrDescribeClusterRequest(), 0)
	ask[*kmsg.DescribeClusterResponse](c, req)
	n := int64(len(c.fmt.AppendRequest(nil, req, 1)) - frame.PrefixBytes)
	if got := <-held; got != (reservation{poolDecode: n * decodeFactorMax}) {
		t.Errorf("a frame of %d bytes holds %+v, want %d times as much", n, got, decodeFactorMax)
	}
}

// Two frames that each need the whole decoding pool are both served.
func TestDecodingReservationsDoNotDeadlock(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t)
		req := metadataRequest(9, false)
		for i := range 9000 {
			req.Topics = append(req.Topics, metadataRequest(9, false, fmt.Sprintf("%0200d", i)).Topics...)
		}
		began := time.Now()
		first, second := d.dial(), d.dial()
		first.send(req)
		second.send(req)
		var read sync.WaitGroup // in either order: the second waits until the first response is read
		for _, c := range []*client{first, second} {
			read.Go(func() {
				if _, _, err := c.frame(); err != nil {
					t.Errorf("no answer: %v", err)
				}
			})
		}
		read.Wait()
		if took := time.Since(began); took != 0 {
			t.Errorf("answered after %v", took)
		}
	})
}

// Idle consumers must not block producers.
func TestWaitingFetchesTakeLittleOfTheBudget(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := open(t, func(c *Config) { c.InFlightBytesMax = 400 << 10 })
		d.fake.topic("quiet", 1)
		d.fake.topic("t", 1)
		began := time.Now()
		for range 50 {
			d.dial().send(fetchRequest(11, "quiet", 0, time.Minute))
		}
		synctest.Wait()
		ask[*kmsg.ProduceResponse](d.dial(), produceRequest(9, -1, "t", batch(nil, record{value: strings.Repeat("x", 16<<10)})))
		if took := time.Since(began); took != 0 {
			t.Errorf("the producer waited %v", took)
		}
	})
}

// A complete frame that needs no more memory must not queue, because it holds memory that
// the waiters need.
func TestZeroByteReservationDoesNotWait(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRequestMemory(100)
		var all, waiting reservation
		if !r.tryAcquire(&all, poolRest, 20) {
			t.Fatal("an unused pool rejected a reservation")
		}
		go func() { _ = r.acquire(t.Context(), &waiting, poolRest, 1) }()
		synctest.Wait()
		if !r.pools[poolRest].Wanted() {
			t.Fatal("setup failed: no request waits")
		}
		if !r.tryAcquire(new(reservation), poolRest, 0) {
			t.Error("no bytes had to wait")
		}
		if !r.tryAcquire(&all, poolRest, 5) {
			t.Error("a frame with all of its part had to wait for more")
		}
		r.release(&all)
		synctest.Wait()
	})
}
