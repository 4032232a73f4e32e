//go:build long

package kafkawire

import (
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/frame"
)

// Many concurrent frames do not deadlock on the memory pools.
func TestConcurrentFramesDoNotDeadlock(t *testing.T) {
	t.Parallel()
	for what, size := range map[string]int{"in one piece": 20 << 10, "of two pieces": 500 << 10, "with a large rest": 1200 << 10} {
		synctest.Test(t, func(t *testing.T) {
			d := open(t, func(c *Config) { c.InFlightBytesMax = 10 << 20 })
			d.fake.topic("t", 1)
			produce := produceRequest(9, -1, "t", batch(nil, record{value: strings.Repeat("x", size)}))
			// The same size, in a request that also reserves memory for decoding.
			commit := commitRequest("g", size)
			began := time.Now()
			var all sync.WaitGroup
			others := make(chan struct{})
			for i := range 2 * (10 << 20) / frame.FirstChunkBytes {
				all.Go(func() {
					c, req := d.dial(), kmsg.Request(produce)
					if i%2 == 0 {
						req = commit
					}
					buf := c.fmt.AppendRequest(nil, req, 1)
					part := min(len(buf), frame.FirstChunkBytes+readBufferBytes) / 2
					_, _ = c.conn.Write(buf[:part])
					<-others // all have sent that much or wait for memory
					_, _ = c.conn.Write(buf[part:])
					if _, _, err := c.frame(); err != nil {
						t.Errorf("%s: %v", what, err)
					}
				})
			}
			synctest.Wait()
			close(others)
			all.Wait()
			if took := time.Since(began); took != 0 {
				t.Errorf("%s: it took %v", what, took)
			}
		})
	}
}
