//go:build long

package manual

import (
	"os/exec"
	"testing"
)

func TestManualLinksWorkInTheInstalledCopy(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	install := exec.CommandContext(t.Context(), "cmd/queen/packaging/manual.sh", dir)
	install.Dir = repoRoot
	if out, err := install.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	checkLinks(t, dir)
}
