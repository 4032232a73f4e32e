//go:build release

package workers

import (
	"testing"
)

func TestPythonPackageSlowTests(t *testing.T) {
	t.Parallel()
	runPytest(t, "slow")
}
