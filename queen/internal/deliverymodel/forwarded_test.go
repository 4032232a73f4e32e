//go:build long

package deliverymodel_test

import (
	"testing"

	"pgregory.net/rapid"

	"queenmq/queen/internal/enginetest"
)

// The second broker forwards its pushes, pops, acks and transactions, and does everything else itself.
func TestForwardedRequestsFollowTheModel(t *testing.T) {
	t.Parallel()
	c := openCluster(t, enginetest.Forwarding, enginetest.Forwarding)
	enginetest.Link(t, c.all...)
	rapid.Check(t, func(t *rapid.T) {
		s := c.newSequence(t, []kind{ordered, unordered, ordered, unordered, share})
		defer s.cleanUp()
		s.withControl = rapid.Bool().Draw(t, "job commands")
		s.runDelivery()
	})
	families, err := c.metrics[1].Gather()
	for _, f := range families {
		if f.GetName() == "queen_http_forwarded_total" && f.GetMetric()[0].GetCounter().GetValue() > 0 {
			return
		}
	}
	t.Error("no request was forwarded", err)
}
