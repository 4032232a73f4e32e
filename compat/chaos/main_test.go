//go:build long

package chaos

import (
	"testing"

	"queenmq/compat/internal/harness"
)

func TestMain(m *testing.M) { harness.RunTests(m) }
