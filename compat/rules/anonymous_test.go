//go:build long

package rules

import (
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
)

func TestAnAdminPasswordClosesTheLoopbackListeners(t *testing.T) {
	t.Parallel()
	p := harness.Start(t, broker.Config{DataDir: broker.TempDataDir(t), Env: []string{"QUEEN_ADMIN_PASSWORD=" + password}})
	f := &fixture{t: t, ctx: harness.Within(t, harness.CaseMax), broker: p}
	f.setUp(createTopic("t", 1).http)
	for _, op := range []operation{browse("t"), createUser("intruder"), deleteTopic("t")} {
		if op.kafka != nil {
			if err := op.kafka(f.ctx, kadm.NewClient(harness.Kafka(t, p))); err == nil || !strings.Contains(strings.ToLower(err.Error()), "authoriz") {
				t.Errorf("%s over Kafka: %v", op.http, err)
			}
		}
		if _, err := f.request("", op.http); err == nil || !strings.Contains(err.Error(), "login required") {
			t.Errorf("%s: %v", op.http, err)
		}
		out, err := exec.CommandContext(f.ctx, harness.Executable(t), append(op.cli, "--url", "http://"+p.HTTP)...).CombinedOutput()
		if err == nil || !strings.Contains(string(out), "QUEEN_USER") {
			t.Errorf("%q: %v: %s", op.cli, err, out)
		}
	}
	status, page, err := harness.Try(f.ctx, p, "GET", "/console/topic?topic=t", nil)
	if err != nil || status != http.StatusOK || !strings.Contains(string(page), `name="password"`) {
		t.Errorf("the console does not ask for a login: %d, %v: %s", status, err, page)
	}
	f.setUp(browse("t").http)
}
