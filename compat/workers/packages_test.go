//go:build long

package workers

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"queenmq/compat/internal/clientinstall"
	"queenmq/compat/internal/harness"
)

const repoRoot = "../.."

func TestMain(m *testing.M) {
	if config := os.Getenv("WORKER"); config != "" {
		if err := runGoWorker(config); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	harness.RunTests(m)
}

// install builds the packages, and returns a directory in which venv and node_modules have only them and their dependencies.
var install = sync.OnceValues(func() (string, error) {
	dir, err := os.MkdirTemp("", "queen-workers-")
	if err != nil {
		return "", err
	}
	harness.AfterTests(func() error { return os.RemoveAll(dir) })
	cmd := exec.CommandContext(context.Background(), "sh", "-ec", `
		cmd/queen/packaging/clients.sh "$1"
		cp -R compat/workers/testdata/* queen/client/node/test "$1"
		pinned=$PWD/queen/client/python/requirements.txt
		cd "$1"
		python3 -m venv venv
		venv/bin/pip install -q --disable-pip-version-check -r "$pinned" queen_client-*.whl
		echo '{"type": "module"}' > package.json
		npm install --offline --no-audit --no-fund ./queen-client-*.tgz`, "sh", dir)
	cmd.Dir = repoRoot
	return dir, clientinstall.Run(cmd)
})

func installed(t *testing.T) string {
	t.Helper()
	dir, err := install()
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// runSuite runs a package's own tests, which start a broker with the queen command. passed matches their summary.
func runSuite(t *testing.T, passed, env string, command ...string) {
	t.Helper()
	cmd := exec.CommandContext(harness.Within(t, 2*harness.CaseMax), command[0], command[1:]...)
	cmd.Dir, cmd.WaitDelay = installed(t), harness.CaseMax/10
	cmd.Env = append(os.Environ(), env, "QUEEN_CA=", "QUEEN_PASSWORD_FILE=", "PYTHONDONTWRITEBYTECODE=1", "PATH="+filepath.Dir(harness.Executable(t))+":"+os.Getenv("PATH"))
	out, err := cmd.CombinedOutput()
	if err != nil || !regexp.MustCompile(passed).Match(out) {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestPythonPackage(t *testing.T) {
	t.Parallel()
	runPytest(t, "not slow")
}

// runPytest runs the Python package's tests whose markers match an expression.
func runPytest(t *testing.T, markers string) {
	t.Helper()
	tests, _ := filepath.Abs(repoRoot + "/queen/client/python/tests") // the working directory exists
	python, err := clientinstall.Python(t.Context(), tests+"/requirements.txt")
	if err != nil {
		t.Fatal(err)
	}
	packages, _ := filepath.Glob(installed(t) + "/venv/lib/*/site-packages")
	runSuite(t, `(?m)^\d+ passed`, "PYTHONPATH="+strings.Join(packages, ":"), python, "-m", "pytest", "-q", "-p", "no:cacheprovider", "-m", markers, tests)
}

func TestNodePackage(t *testing.T) {
	t.Parallel()
	modules, err := clientinstall.Node(t.Context(), repoRoot+"/queen/client/node/package.json")
	if err != nil {
		t.Fatal(err)
	}
	tests, _ := filepath.Glob(installed(t) + "/test/*.test.js")
	runSuite(t, `(?m)^# pass [1-9]`, "NODE_PATH="+modules, append([]string{"node", "--test", "--test-reporter=tap"}, tests...)...)
}

func TestPackagesHaveTheBrokersVersion(t *testing.T) {
	t.Parallel()
	source, err := os.ReadFile(repoRoot + "/queen/version.go")
	if err != nil {
		t.Fatal(err)
	}
	version := string(regexp.MustCompile(`Version = "(.+)"`).FindSubmatch(source)[1])
	for _, name := range []string{"queen_client-" + version + "-py3-none-any.whl", "queen-client-" + version + ".tgz"} {
		if _, err := os.Stat(filepath.Join(installed(t), name)); err != nil {
			t.Errorf("set the version in pyproject.toml and package.json: %v", err)
		}
	}
}
