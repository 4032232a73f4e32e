package httpapi

import (
	"testing"

	"queenmq/queen/internal/proxy"
)

func TestNoRouteCanBeAPathPrefix(t *testing.T) {
	t.Parallel()
	for _, row := range routes {
		if p, err := proxy.ParsePrefix(row.path); err == nil && p != "" {
			t.Errorf("%s: add its first segment to ownSegments in package proxy", row.path)
		}
	}
}
