//go:build release

package write_test

import (
	"testing"

	"queenmq/queen"
)

func TestDeduplicationEdgeCasesWithoutACache(t *testing.T) {
	t.Parallel()
	runEdges(t, func(c *queen.Config) { c.DedupCacheOff = true })
}

func TestDeduplicationEdgeCasesWithASmallCache(t *testing.T) {
	t.Parallel()
	runEdges(t, func(c *queen.Config) { c.DedupCacheBytesMax = 1 << 20 })
}
