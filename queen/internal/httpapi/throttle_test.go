package httpapi

import (
	"strconv"
	"strings"
	"testing"

	"queenmq/queen/access"
)

func TestQuotasApplyOnlyIfConfigured(t *testing.T) {
	t.Parallel()
	s := newSecured(t)
	ann := s.bearer("all:topic:q", "read:group:__QUEUE_MODE__")
	item := `{"queue":"q","payload":"` + strings.Repeat("x", 400) + `"}`
	push, pop := `POST push {"items":[`+item+`,`+item+`]}`, "POST pop/queue/q?autoAck=true&batch=1"
	s.send("", `POST quotas {"quotas":[{"user":"ann","limits":{"producer_byte_rate":1,"consumer_byte_rate":1}}]}`, 200)
	for range 2 {
		s.send(ann, push, 200)
		s.send(ann, pop, 200)
	}

	s.cfg.Quotas = true
	s.send(ann, push, 200)
	s.send(ann, pop, 200)
	for _, request := range []string{
		push, `POST transaction {"operations":[{"type":"push","queue":"q","payload":1}]}`, `POST timers []`,
		pop, `POST fetch {}`, "GET messages?queue=q", "GET messages/1/1", "GET dlq?queue=q",
	} {
		method, target, body := splitRequest(request)
		w := do(s.Server, method, target, body, "Authorization", ann)
		if seconds, _ := strconv.Atoi(w.Header().Get("Retry-After")); w.Code != 429 || seconds < 60 || !strings.Contains(w.Body.String(), "quota_exceeded") {
			t.Errorf("%.30s: status %d, Retry-After %d: %s", request, w.Code, seconds, w.Body)
		}
	}
	s.send(ann, "GET resources/queues/q", 200)
	s.send(ann, `POST transaction {"kv":[{"op":"get","ns":"q","key":"k"}]}`, 200)
	if got := s.send("", "POST pop/queue/q?batch=100", 200); strings.Count(got, `"offset"`) != 3 {
		t.Errorf("another user did not get exactly the three remaining messages: %s", got)
	}
	id := &access.Identity{User: "ann"}
	if s.cfg.Access.Meter(id, "kafka client", access.ProducerByteRate).Delay() == 0 {
		t.Error("HTTP usage does not count against the same user's Kafka clients")
	}
}
