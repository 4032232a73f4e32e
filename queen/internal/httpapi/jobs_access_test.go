//go:build long

package httpapi

import (
	"testing"

	"queenmq/queen/access"
)

func TestAConsumerMayCancelAndRetryItsJobs(t *testing.T) {
	t.Parallel()
	s := newSecured(t)
	reader := s.bearer("read:topic:q")
	s.must(s.cfg.Access.CreateACLs(t.Context(), nil, []access.ACL{{ // as the preset consume does
		Kind: access.DefaultGroupOf("q").Kind, Name: access.DefaultGroupOf("q").Name, Pattern: access.Literal,
		Principal: "Role:consumer", Host: "*", Operation: access.Read, Permission: access.Allow,
	}}))
	consumer := "Bearer " + s.issuer.Token(t, "shop", map[string]any{"roles": []string{"read:topic:q", "consumer"}})
	s.send("", `POST push {"items":[{"queue":"q","payload":1,"transactionId":"a"},{"queue":"q","payload":1,"transactionId":"b"}]}`, 200)
	s.send("", `POST timers [{"op":"schedule","queue":"q","timerKey":"queen-job:c/Default","txn":"c","delayMs":600000,"data":1}]`, 200)
	const group = "POST consumer-groups/__QUEUE_MODE__/queues/q/"
	for _, c := range [][2]string{
		{"POST jobs/q/a/retry", `"previousState":"waiting"`},
		{"POST jobs/q/a/cancel", `"changed":true`},
		{group + "cancel-jobs", `"changed":1`},
		{group + "retry-jobs", `"changed":0`},
		{`POST timers [{"op":"cancel","queue":"q","timerKey":"queen-job:c/Default"}]`, `"cancelled"`},
		{"DELETE timers/q/queen-job:c/Default", `"absent"`},
	} {
		s.send(reader, c[0], 403)
		s.expect(consumer, c[0], 200, c[1])
	}
	s.send(consumer, "DELETE timers/q/other", 403)
	s.send(consumer, group+"pause", 403)
}
