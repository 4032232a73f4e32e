//go:build long

package franzgo

import (
	"testing"

	"queenmq/compat/internal/harness"
)

func TestMain(m *testing.M) { harness.RunTests(m) }
