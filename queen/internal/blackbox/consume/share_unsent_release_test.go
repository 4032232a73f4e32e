//go:build release

package consume_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	"queenmq/queen/internal/health"
	"queenmq/queen/queentype"
)

// The response to the call that counts the last attempt is lost, and another broker dead-letters
// the message before the retry. Meanwhile the broker may end the request, whose consumer still waits.
func TestCountedLastAttemptIsSent(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		cause error
		count int
	}{
		"running": {nil, 2}, "shutdown": {queentype.ErrClosing, 2}, "timeout": {queentype.ErrTimedOut, 2}, "cut off": {health.ErrCutOff, 2},
		"consumer left": {context.Canceled, 0},
	}
	for _, kind := range groupKinds {
		for name, c := range cases {
			t.Run(fmt.Sprint(kind, " ", name), func(t *testing.T) {
				t.Parallel()
				q, intercept := interceptedTopic(t)
				q.wantDelivery(kind, 1)
				q.expireAll()
				ctx, end := context.WithCancelCause(t.Context())
				defer end(nil)
				var lost atomic.Bool
				intercept("_confirm_", func() bool { // its first use prepares the statement
					intercept("\x00\x00\x00\x10"+string(q.lastAttemptID(kind)), func() bool {
						if lost.Swap(true) {
							return true
						}
						if c.cause != nil {
							end(c.cause)
						}
						q.Exec(`UPDATE cursors SET lease_id = NULL, lease_end = NULL, lease_until = NULL, next_offset = 1; DELETE FROM share_ranges`)
						return false
					})
					return true
				})
				var count int
				q.await("the lost response", func() bool {
					count, _ = q.receive(ctx, kind)
					return count > 0 || lost.Load()
				})
				q.Want([]any{count, lost.Load()}, fmt.Sprintf("[%d true]", c.count))
			})
		}
	}
}
