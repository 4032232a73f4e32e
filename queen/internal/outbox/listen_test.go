package outbox

import "testing"

func TestNotificationStartsAPollUnlessTheOutboxIsBusy(t *testing.T) {
	for _, busy := range []bool{false, true} {
		svc := New(Config{})
		svc.busy.Store(busy)
		svc.notified()
		if woken := len(svc.Task().Wake) > 0; woken == busy || svc.notifications.Load() != 1 {
			t.Errorf("busy %t: woken %t, with %d notifications", busy, woken, svc.notifications.Load())
		}
	}
}
