//go:build release

package manual

import (
	"testing"
)

func TestManualSecurityWalkthrough(t *testing.T) {
	t.Parallel()
	current.runSecurityWalkthrough(t)
}
