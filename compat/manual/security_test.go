//go:build long

package manual

import (
	"path/filepath"
	"strings"
	"testing"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
)

// The walkthrough starts its own broker, so it cannot run as console examples.
func TestManualSecurityWalkthrough(t *testing.T) {
	t.Parallel()
	port, dir := harness.ReservePort(t), t.TempDir()
	page := strings.NewReplacer("9092", "0", "9093", port, "0.0.0.0", "127.0.0.1",
		"tls.crt", filepath.Join(dir, "tls.crt"), "tls.key", filepath.Join(dir, "tls.key")).Replace(readRepoFile(t, "docs/security.md"))
	blocks := fencedBlock.FindAllStringSubmatch(page, 5)
	certificate, serve, grant, connect, lock := blocks[0][2], blocks[1][2], blocks[2][2], blocks[3][2], blocks[4][2]
	redirect := func(script, to string) string { return "{\n" + script + "} " + to + "\n" }

	runExamples(t, &broker.Process{}, []consoleExample{{redirect(certificate, "2>/dev/null"), ""}})
	p := harness.Start(t, broker.Config{DataDir: broker.TempDataDir(t), Args: strings.Fields(strings.TrimPrefix(serve, "queen serve"))})
	runExamples(t, p, []consoleExample{
		{redirect(grant, ">/dev/null"), ""},
		{redirect(connect, "2>kcat.log || cat kcat.log"), "hello\n"},
		{"(kcat -F client.conf -L -t other 2>&1 || true) | grep -c 'Topic authorization failed'\n", "1\n"},
		{lock, "{\"success\":true}\n"},
		{"curl -s $QUEEN_URL/status | jq -r .code\n", "unauthorized\n"},
		{"queen user list | jq -r '.users[].name'\n", "admin\nbilling\n"},
		{"queen user add ANONYMOUS --superuser >/dev/null 2>&1; curl -s $QUEEN_URL/status | jq .brokerId\n", "1\n"},
	})
}
