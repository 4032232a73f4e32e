package command

import (
	"fmt"
	"runtime"
	"runtime/metrics"
	"testing"

	"queenmq/compat/testkit/poll"
)

func TestGCPercentFollowsTheLiveHeap(t *testing.T) {
	current := func() uint64 {
		s := []metrics.Sample{{Name: "/gc/gogc:percent"}}
		metrics.Read(s)
		return s[0].Value.Uint64()
	}
	await := func(heap string, ok func(uint64) bool) {
		t.Helper()
		poll.NoError(t, "a "+heap+" heap", func() error {
			if got := current(); !ok(got) {
				runtime.GC()
				return fmt.Errorf("GOGC is %d", got)
			}
			return nil
		})
	}
	before := current()
	restore := TuneGC()
	large := make([]byte, 4*gcHeadroom)
	await("large", func(p uint64) bool { return p == BrokerGCPercent })
	runtime.KeepAlive(large)
	await("small", func(p uint64) bool { return p > 100 })
	restore()
	runtime.GC()
	if got := current(); got != before {
		t.Errorf("GOGC is %d after restore, want %d", got, before)
	}
}
