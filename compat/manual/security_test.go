//go:build long

package manual

import (
	"path/filepath"
	"strings"
	"testing"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
)

const securityPage = "docs/security.md"

func (e edition) walkthroughBlocks(t *testing.T) []codeBlock {
	return e.codeBlocks(t, securityPage, "")[:5]
}

// runSecurityWalkthrough starts the walkthrough's own broker, which a console example cannot.
func (e edition) runSecurityWalkthrough(t *testing.T) {
	dir := t.TempDir()
	local := strings.NewReplacer("9092", "0", "9093", harness.ReservePort(t), "0.0.0.0", "127.0.0.1",
		"tls.crt", filepath.Join(dir, "tls.crt"), "tls.key", filepath.Join(dir, "tls.key"))
	blocks := e.walkthroughBlocks(t)
	certificate, serve, grant, connect, lock := blocks[0], blocks[1], blocks[2], blocks[3], blocks[4]
	example := func(block codeBlock, redirection, output string) consoleExample {
		return consoleExample{location(securityPage, block.line), "{\n" + local.Replace(block.code) + "} " + redirection + "\n", output}
	}

	e.run(t, t.TempDir(), &broker.Process{}, []consoleExample{example(certificate, "2>/dev/null", "")})
	p := harness.Start(t, broker.Config{DataDir: broker.TempDataDir(t), Args: strings.Fields(strings.TrimPrefix(local.Replace(serve.code), "queen serve"))})
	e.run(t, t.TempDir(), p, []consoleExample{
		example(grant, ">/dev/null", ""),
		example(connect, "2>kcat.log || cat kcat.log", "hello\n"),
		{securityPage, "(kcat -F client.conf -L -t other 2>&1 || true) | grep -c 'Topic authorization failed'\n", "1\n"},
		example(lock, "", "{\"success\":true}\n"),
		{securityPage, "curl -s $QUEEN_URL/status | jq -r .code\n", "unauthorized\n"},
		{securityPage, "queen user list | jq -r '.users[].name'\n", "admin\nbilling\n"},
		{securityPage, "{ queen user add ANONYMOUS && queen acl allow ANONYMOUS view; } >/dev/null 2>&1; curl -s $QUEEN_URL/status | jq .brokerId\n", "1\n"},
	})
}
