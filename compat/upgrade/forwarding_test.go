//go:build release

package upgrade

import (
	"fmt"
	"regexp"
	"testing"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/testkit/poll"
)

// The released broker has the lowest id, so it is preferred.
func TestBrokersForwardBesideAReleasedOne(t *testing.T) {
	t.Parallel()
	cfg := broker.Config{DatabaseURL: externalDatabase(t).url}
	old, _, front := start(t, previousRelease.binary, cfg), start(t, currentBinary, cfg), start(t, currentBinary, cfg)
	n := 0
	poll.Until(t, "the third broker forwards", func() bool {
		n++
		equal(t, "push", front.push(t, "q", fmt.Sprint(n)), "[queued]")
		equal(t, "push to the released broker", old.push(t, "q", fmt.Sprint(n)), "[duplicate]")
		m := at(front.call(t, "GET /api/v1/pop/queue/q?wait=true", ""), "messages", 0)
		ack := fmt.Sprintf(`{"transactionId":"%d","partitionId":%q,"leaseId":%q,"status":"completed"}`, n, at(m, "partitionId"), at(m, "leaseId"))
		equal(t, "ack at the released broker", at(old.call(t, "POST /api/v1/ack", ack), 0, "success"), "true")
		_, metrics, err := harness.Try(t.Context(), front.Process, "GET", "/metrics", nil)
		check(t, err)
		return regexp.MustCompile(`queen_http_forwarded_total [1-9]`).Match(metrics)
	})
	poll.Until(t, "broker 1 is preferred", func() bool {
		return at(front.call(t, "GET /api/v1/status/queues/q", ""), "preferredBroker") == 1.0
	})
}
