//go:build long

package httpapi

import (
	"strings"
	"testing"
)

func TestMirrorConfigsFollowChangesOfTheSource(t *testing.T) {
	t.Parallel()
	s := newSecured(t)
	sync := func(partitions, retention, policy string, status int) {
		t.Helper()
		s.send("", `POST mirror/topics/t {"partitions":`+partitions+`,"configs":[{"name":"retention.ms","value":"`+retention+`"},`+
			`{"name":"cleanup.policy","value":"`+policy+`"},{"name":"segment.ms","value":"604800000","explicit":true},{"name":"segment.jitter.ms","value":"0"}]}`, status)
	}
	want := func(parts ...string) {
		t.Helper()
		got := s.send("", "GET resources/queues/t/configs", 200) + s.send("", "GET resources/queues/t", 200)
		for _, part := range parts {
			if !strings.Contains(got, part) {
				t.Errorf("%s is missing from %s", part, got)
			}
		}
	}
	s.send("", `POST resources/queues/t {"partitions":2,"configs":{"queen.dedup.source":"key","queen.dedup.window.seconds":60}}`, 201)
	sync("1", "5000", "delete", 409)
	sync("3", "5000", "compact", 409)
	sync("10001", "5000", "delete", 400)
	want(`"retention.ms":"604800000"`, `"partitions":2,`, `"retentionEnabled":true}}`)

	sync("3", "5000", "delete", 200)
	want(`"retention.ms":"5000"`, `"partitions":3,`, `"mirrored":true`, `"queen.dedup.window.seconds","retention.ms","segment.ms"]`)
	s.send("", `POST resources/queues/t/configs {"configs":{"retention.ms":9000}}`, 200)
	sync("3", "5000", "", 200)
	want(`"retention.ms":"9000"`, `"cleanup.policy":""`)
	sync("3", "604800000", "delete", 200)
	want(`"retention.ms":"604800000"`, `"cleanup.policy":"delete"`)

	s.send("", "POST mirror/topics/t/promote", 200)
	sync("4", "1", "delete", 200)
	want(`"retention.ms":"604800000"`, `"partitions":3,`, `"retentionEnabled":true}}`)
}
