//go:build release

package workers

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"queenmq/compat/internal/clientinstall"
)

// installDjango fills the directory $1 with the packages of the file $2. Django 6 needs Python 3.12.
const installDjango = `
	for python in python3 python3.12 python3.13 python3.14 ''; do
		! "$python" -c 'import ensurepip, sys; sys.exit(sys.version_info < (3, 12))' 2> /dev/null || break
	done
	if [ -z "$python" ]; then
		conda=$(command -v micromamba || command -v mamba || command -v conda) || { echo 'install Python 3.12, micromamba or conda'; exit 1; }
		"$conda" create -y -q -p "$1/python" --override-channels -c conda-forge python==3.12.11
		python=$1/python/bin/python
	fi
	"$python" -m venv "$1"
	"$1/bin/pip" install -q --disable-pip-version-check -r "$2"`

func TestDjangoBackend(t *testing.T) {
	t.Parallel()
	const requirements = "django/requirements.txt"
	dir, err := clientinstall.Cached(requirements, func(dir string) []*exec.Cmd {
		return []*exec.Cmd{exec.CommandContext(t.Context(), "sh", "-ec", installDjango, "sh", dir, requirements)}
	})
	if err != nil {
		t.Fatal(err)
	}
	runDjangoTests(t, filepath.Join(dir, "bin", "python"))
}

func TestDjangoBackendWithTheBackport(t *testing.T) {
	t.Parallel()
	python, err := clientinstall.Python(t.Context(), "django/requirements-backport.txt")
	if err != nil {
		t.Fatal(err)
	}
	runDjangoTests(t, python)
}

// runDjangoTests runs the tests in the directory django, with the package from its wheel.
func runDjangoTests(t *testing.T, python string) {
	t.Helper()
	tests, _ := filepath.Abs("django") // the working directory exists
	packages, _ := filepath.Glob(installed(t) + "/venv/lib/*/site-packages")
	runSuite(t, `(?m)^\d+ passed`, "PYTHONPATH="+strings.Join(packages, ":"), python, "-m", "pytest", "-q", "-p", "no:cacheprovider", "-p", "no:django", tests)
}
