package kafkawire

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen/queentype"
)

// standbyDown is an engine whose synchronous standby does not respond.
type standbyDown struct{ Engine }

func (standbyDown) AwaitStandby(context.Context) error { return queentype.ErrOutcomeUnknown }

func TestOffsetsAreNotReportedGoneWithoutTheStandby(t *testing.T) {
	t.Parallel()
	c := open(t, func(c *Config) { c.Engine = standbyDown{c.Engine} }).dial()
	req := kmsg.NewPtrOffsetDeleteRequest()
	req.Group = "absent"
	if err := kerr.ErrorForCode(ask[*kmsg.OffsetDeleteResponse](c, req).ErrorCode); !kerr.IsRetriable(err) {
		t.Errorf("OffsetDelete: %v, want a retriable error", err)
	}
}
