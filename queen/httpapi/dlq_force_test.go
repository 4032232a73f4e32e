package httpapi

import (
	"regexp"
	"strings"
	"testing"

	"queenmq/store/storetest"
)

func TestRetryOfASupersededMessageCanBeForced(t *testing.T) {
	t.Parallel()
	s := newSecured(t)
	s.send("", `POST push {"items":[{"queue":"c","key":"k","payload":1,"transactionId":"a"},{"queue":"c","key":"k","payload":2}]}`, 201)
	_, err := storetest.Pool(t, s.db).Exec(t.Context(), "UPDATE queues SET cleanup_compact = true")
	s.must(err)
	popped := s.send("", `POST pop/queue/c`, 200)
	field := func(name string) string {
		return regexp.MustCompile(`"` + name + `":"(.+?)"`).FindStringSubmatch(popped)[1]
	}
	s.send("", `POST ack {"transactionId":"a","status":"dlq","partitionId":"`+field("partitionId")+`","leaseId":"`+field("leaseId")+`"}`, 200)
	retry := "POST messages/" + field("partitionId") + "/a/retry "
	s.send("", retry+`{"force":false,"force":true}`, 400)
	for _, c := range [][2]string{{"", `"superseded"`}, {`{"force":false}`, `"superseded"`}, {`{"force":true}`, `"replayed":1`}} {
		if got := s.send("", retry+c[0], 200); !strings.Contains(got, c[1]) {
			t.Errorf("body %s: %s, want %s", c[0], got, c[1])
		}
	}
}
