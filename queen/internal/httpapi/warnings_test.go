package httpapi

import (
	"strings"
	"testing"
)

func TestOnlyAUserWhoMaySeeAQueueLearnsHowItDiffers(t *testing.T) {
	t.Parallel()
	s := newSecured(t)
	s.send("", `POST resources/queues/q {"partitions":2,"configs":{"segment.ms":"1234"}}`, 201)
	const topic, queue = `POST resources/queues/q {"partitions":3,"configs":{"segment.ms":"1h"}}`, `POST configure {"queue":"q","mode":"create","task":"-t","options":{"leaseTime":5}}`
	for _, c := range []struct {
		token, request, want, hidden string
	}{
		{"", topic, "segment.ms=1234", "retention"},
		{"", queue, `keeps task=\"\", leaseTime=5m. To apply the requested settings, run: queen queue set q leaseTime=5s --task=-t"`, "retry"},
		{s.bearer("create:topic:q", "describe:topic:q"), topic, "partitions=2", "1234"},
		{s.bearer("create:topic:q"), topic, "queue_exists", "warning"},
		{s.bearer("create:topic:q"), queue, "queue_exists", "warning"},
	} {
		if got := s.send(c.token, c.request, 409); !strings.Contains(got, c.want) || strings.Contains(got, c.hidden) {
			t.Errorf("%s: %s, want %q without %q", c.request, got, c.want, c.hidden)
		}
	}
}

func TestPushWarnsOnlyOfAnUncheckedID(t *testing.T) {
	t.Parallel()
	s := newSecured(t)
	s.send("", `POST configure {"queue":"jobs","preset":"jobs"}`, 200)
	s.send("", `POST configure {"queue":"unchecked","preset":"jobs","options":{"dedupWindowSeconds":0}}`, 200)
	for item, want := range map[string]string{
		`"queue":"jobs","partition":"order-17"`:  "",
		`"queue":"jobs"`:                         "",
		`"queue":"jobs","partition":"Default"`:   "",
		`"queue":"plain","partition":"order-17"`: "",

		`"queue":"unchecked","partition":"order-17"`:                     "",
		`"queue":"unchecked","partition":"order-17","transactionId":"a"`: "dedup_off",
	} {
		// The transaction comes first, and so also creates partitions.
		inTransaction := s.send("", `POST transaction {"operations":[{"type":"push","payload":1,`+item+`}]}`, 200)
		for _, got := range []string{inTransaction, s.send("", `POST push {"items":[{"payload":1,`+item+`}]}`, 201)} {
			_, rest, _ := strings.Cut(got, `"warning":"`)
			if warning, _, _ := strings.Cut(rest, `"`); warning != want {
				t.Errorf("%s: %s, want the warning %q", item, got, want)
			}
		}
	}
}
