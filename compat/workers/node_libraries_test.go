//go:build release

package workers

import (
	"path/filepath"
	"testing"

	"queenmq/compat/internal/clientinstall"
)

// TestNodePackageWithLibraries runs the tests of each database library's adapter, and the manual's hooks.
func TestNodePackageWithLibraries(t *testing.T) {
	t.Parallel()
	modules, err := clientinstall.Node(t.Context(), repoRoot+"/queen/client/node/test/libraries/package.json")
	if err != nil {
		t.Fatal(err)
	}
	examples, _ := filepath.Abs(repoRoot + "/docs/examples/node") // the working directory exists
	tests, _ := filepath.Glob(installed(t) + "/test/with-libraries/*.test.js")
	command := []string{"env", "QUEEN_EXAMPLES=" + examples, "node", "--test", "--test-reporter=tap"}
	runSuite(t, `(?m)^# pass [1-9]`, "NODE_PATH="+modules, append(command, tests...)...)
}
