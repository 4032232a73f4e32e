//go:build long

package e2e

import (
	"testing"

	"queenmq/compat/internal/harness"
)

func TestMain(m *testing.M) { harness.RunTests(m) }
