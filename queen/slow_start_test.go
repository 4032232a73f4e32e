//go:build long

package queen_test

import (
	"bytes"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"

	"queenmq/compat/testkit/poll"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/health"
	"queenmq/store"
	"queenmq/store/storetest"
)

// A slow call during the start is neither a pause of the process nor a sole broker's replacement.
func TestASlowStartDoesNotCutTheBrokerOff(t *testing.T) {
	t.Parallel()
	for name, statement := range map[string]string{"membership": "FROM group_slots ORDER BY", "slots": "SELECT slots_assign"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := storetest.Isolated(t)
			other := store.BrokerRow{Instance: uuid.New(), Host: "127.0.0.1", Port: 9093, Version: "test"}
			register := func() {
				if _, err := db.Register(t.Context(), other, 7, uuid.Nil); err != nil {
					t.Error(err)
				}
			}
			noneLive := func() error {
				live, err := db.LiveBrokers(t.Context())
				if len(live) > 0 {
					return fmt.Errorf("%d heartbeats have not expired", len(live))
				}
				return err
			}
			var delayed atomic.Bool
			slow := storetest.Intercept(t, db, func(request []byte) bool {
				if bytes.Contains(request, []byte(statement)) && delayed.CompareAndSwap(false, true) {
					register() // the wait for this heartbeat to expire makes the call slow
					if err := poll.Within(2*time.Minute).Retry(t.Context(), noneLive); err != nil {
						t.Error(err)
					}
					register()
				}
				return true
			})
			register()
			e := enginetest.Open(t, slow)
			if !delayed.Load() {
				t.Fatal("no response was delayed")
			}
			if s := e.Health.Now(); s.State == health.CutOff {
				t.Errorf("it is cut off: %s", s.Cause)
			}
			enginetest.PushOne(t, e, "q", "a")
		})
	}
}
