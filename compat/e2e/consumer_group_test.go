//go:build long

package e2e

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// pollBriefly returns even if no record arrives, so that its caller can retry a failed commit.
// A change of coordinator causes no rebalance that would deliver the records again.
func pollBriefly(ctx context.Context, cl *kgo.Client, recordsMax int) kgo.Fetches {
	ctx, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
	defer cancel()
	return cl.PollRecords(ctx, recordsMax)
}

// shortly sleeps between two polls. It returns false if ctx ends first.
func shortly(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
