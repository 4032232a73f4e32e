//go:build release

package chaos

import (
	"testing"
)

func TestASoleBrokerThatWasReplacedRunsNoOldRequest(t *testing.T) {
	t.Parallel()
	for name, returning := range map[string]bool{"by a new broker": false, "by a broker that returns": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			replaceSoleBroker(t, returning)
		})
	}
}
