//go:build long

package poll

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

type recorder struct {
	*testing.T
	failure string
}

func (r *recorder) Fatalf(format string, args ...any) { r.failure = fmt.Sprintf(format, args...) }

func TestUntilFailsOnlyAfterTheTimeout(t *testing.T) {
	for after, want := range map[time.Duration]string{
		119 * time.Second: "",
		121 * time.Second: `timed out after 2m0s waiting for "later": the condition is false`,
	} {
		synctest.Test(t, func(t *testing.T) {
			r, began := &recorder{T: t}, time.Now()
			Until(r, "later", func() bool { return time.Since(began) > after })
			if r.failure != want {
				t.Errorf("true after %s: failure %q, want %q", after, r.failure, want)
			}
		})
	}
}
