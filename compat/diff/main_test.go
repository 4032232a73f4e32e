//go:build clients

package diff

import (
	"testing"

	"queenmq/compat/internal/harness"
)

func TestMain(m *testing.M) { harness.RunTests(m) }
