//go:build long

package upgrade

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"queenmq/compat/broker"
)

// The test follows docs/embedding.md. git maps the page's URL to a snapshot of this tree and may
// use only files. The other modules come from the download cache of this build.
func TestManualProgramImportsTheModuleFromGit(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile(filepath.Join(currentSource, "docs", "embedding.md"))
	check(t, err)
	block := func(language string) string {
		_, rest, found := strings.Cut(string(page), "```"+language+"\n")
		if !found {
			t.Fatalf("the page has no %s block", language)
		}
		text, _, _ := strings.Cut(rest, "```")
		return text
	}
	dataDir := broker.TempDataDir(t)
	start(t, currentBinary, broker.Config{DataDir: dataDir}) // its build fills the download cache
	postgres, err := broker.Postgres(dataDir)
	check(t, err)

	repository, commit := snapshotSource(t)
	downloads, err := run(t.Context(), currentSource, "go", "env", "GOMODCACHE")
	dir := t.TempDir()
	check(t, err, os.WriteFile(filepath.Join(dir, "main.go"), []byte(block("go")), 0o600))
	build := exec.CommandContext(t.Context(), "sh", "-ec", block("sh"))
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
	out, err := run(t.Context(), dir, "env", "DATABASE_URL="+postgres.URL(), "./example")
	check(t, err)
	equal(t, "output", out, block("text"))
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
