//go:build release

package manual

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
)

// The example is a module of its own, so that this one does not require OpenTelemetry.
func TestManualTracingExampleCarriesATrace(t *testing.T) {
	t.Parallel()
	const source = "compat/manual/tracing/hooks.go"
	if !strings.Contains(readRepoFile(t, "docs/go.md"), "](../"+source+")") {
		t.Errorf("docs/go.md does not link to %s", source)
	}
	p := harness.Start(t, broker.Config{DataDir: broker.TempDataDir(t)})
	cmd := exec.CommandContext(t.Context(), "go", "test", "-C", "tracing", "-vet=off", "-count=1", ".")
	cmd.Env = append(os.Environ(), "QUEEN_URL=http://"+p.HTTP)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}
