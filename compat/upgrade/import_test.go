//go:build release

package upgrade

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"queenmq/compat/broker"
)

// manualBlock returns the first code block in a language after a heading of a page.
func manualBlock(t *testing.T, page, heading, language string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(currentSource, "docs", page))
	check(t, err)
	_, section, _ := strings.Cut(string(text), "# "+heading+"\n")
	_, rest, found := strings.Cut(section, "```"+language+"\n")
	if !found {
		t.Fatalf("%s has no %s block after %q", page, language, heading)
	}
	block, _, _ := strings.Cut(rest, "```")
	return block
}

func TestManualProgramImportsTheModuleFromGit(t *testing.T) {
	t.Parallel()
	dataDir := broker.TempDataDir(t)
	start(t, currentBinary, broker.Config{DataDir: dataDir}) // its build fills the download cache
	postgres, err := broker.Postgres(dataDir)
	check(t, err)

	repository, commit := snapshotSource(t)
	dir := followManual(t, repository, commit, "go.md", "Running a broker", "Importing the module", "main.go")
	out, err := run(t.Context(), dir, "env", "DATABASE_URL="+postgres.URL(), "./example")
	check(t, err)
	equal(t, "output", out, manualBlock(t, "go.md", "Running a broker", "text"))

	followManual(t, repository, commit, "testing.md", "Go", "Go", "customers_test.go")
}

// followManual saves a page's Go code as file in a new directory, and runs the page's commands there.
// git maps the page's URL to a snapshot of this tree and may use only files. The other modules come
// from the download cache of this build.
func followManual(t *testing.T, repository, commit, page, codeHeading, commandsHeading, file string) string {
	t.Helper()
	downloads, err := run(t.Context(), currentSource, "go", "env", "GOMODCACHE")
	dir := t.TempDir()
	check(t, err, os.WriteFile(filepath.Join(dir, file), []byte(manualBlock(t, page, codeHeading, "go")), 0o600))
	build := exec.CommandContext(t.Context(), "sh", "-ec", manualBlock(t, page, commandsHeading, "sh"))
	build.Dir, build.Env = dir, append(os.Environ(), "COMMIT="+commit,
		"GIT_CONFIG_COUNT=3",
		"GIT_CONFIG_KEY_0=url.file://"+repository+".insteadOf", "GIT_CONFIG_VALUE_0=https://git.example.com/team/queen",
		"GIT_CONFIG_KEY_1=protocol.allow", "GIT_CONFIG_VALUE_1=never",
		"GIT_CONFIG_KEY_2=protocol.file.allow", "GIT_CONFIG_VALUE_2=always",
		"GOPROXY=file://"+filepath.Join(strings.TrimSpace(downloads), "cache", "download"), "GONOPROXY=", "GOSUMDB=off", "GOWORK=off",
		// The snapshot stays out of the user's module cache. With -trimpath and the same compiler flags, the build
		// cache still applies.
		"GOMODCACHE="+t.TempDir(), "GOFLAGS=-modcacherw -trimpath -buildvcs=false "+os.Getenv("GOFLAGS"),
	)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return dir
}

// snapshotSource commits the current files, with uncommitted changes, to a new bare repository.
// Its path is repository with the suffix .git.
func snapshotSource(t *testing.T) (repository, commit string) {
	t.Helper()
	repository = filepath.Join(t.TempDir(), "queen")
	_, err := run(t.Context(), currentSource, "git", "init", "--bare", repository+".git")
	check(t, err)
	for _, command := range []string{"add --all", "commit --no-verify --no-gpg-sign --message=snapshot", "rev-parse HEAD"} {
		git := []string{"git", "--git-dir=" + repository + ".git", "--work-tree=.", "-c", "user.name=test", "-c", "user.email=test@example.com"}
		commit, err = run(t.Context(), currentSource, append(git, strings.Fields(command)...)...)
		check(t, err)
	}
	return repository, strings.TrimSpace(commit)
}
