//go:build install

package packaging

import (
	"bufio"
	"bytes"
	"context"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"queenmq/queen"
)

// These tests build the last commit and install it below a temporary directory. They do not
// touch the machine's packages, users or services.

func TestInstallFromAClone(t *testing.T) {
	dir := sharedTempDir(t)
	prefix := filepath.Join(dir, "my apps")
	makeInClone(t, "install", "PREFIX="+prefix)
	wantFiles(t, prefix, "share/bash-completion/completions/queen", "share/zsh/site-functions/_queen", "share/doc/queen/docs/install.md",
		"share/doc/queen/cmd/queen/packaging/monitoring/dashboard.json", "share/queen/helm/queen/templates/statefulset.yaml")
	shell(t, ".", `"$1" version | grep "^queen $2 .* commit $(git rev-parse --short=7 HEAD)"`, filepath.Join(prefix, "bin", "queen"), queen.Version)
	serveAndUse(t, newAccount(t, dir), filepath.Join(prefix, "bin", "queen"), "serve")

	makeInClone(t, "uninstall", "PREFIX="+prefix)
	must(t, filepath.WalkDir(prefix, func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			t.Errorf("make uninstall left %s", path)
		}
		return err
	}))
}

// The package of 0.2.0 was named after its build time and commit, so it can be built at any later time.
func TestDebianPackageUpgradesTheOneOf020(t *testing.T) {
	if _, err := exec.LookPath("dpkg-deb"); err != nil || runtime.GOOS != "linux" {
		t.Skip("needs Linux and dpkg-deb")
	}
	dir := t.TempDir()
	makeInClone(t, "dist", "PLATFORMS=linux/"+runtime.GOARCH, "DIST="+dir)
	shell(t, dir, `test "$(dpkg-deb --field queen_*.deb Version)" = "$1"; test -f queen_"$1"_linux_*.tar.gz
		dpkg --compare-versions "$1" gt 0~99991231235959.c8842a8`, queen.Version)
}

func TestDebianPackage(t *testing.T) {
	if _, err := exec.LookPath("dpkg-deb"); err != nil || runtime.GOOS != "linux" {
		t.Skip("needs Linux and dpkg-deb")
	}
	dir := sharedTempDir(t)
	makeInClone(t, "dist", "PLATFORMS=linux/"+runtime.GOARCH, "VERSION=v1.2.0-rc1", "DIST="+dir)
	shell(t, dir, `sha256sum -c SHA256SUMS; dpkg-deb --raw-extract queen_1.2.0~rc1_*.deb root
		tar -xzf queen_*.tar.gz; cmp queen_*/bin/queen root/usr/bin/queen
		root/usr/bin/queen version | grep -F v1.2.0-rc1; grep -x /etc/queen/queen.yaml root/DEBIAN/conffiles`)
	root := filepath.Join(dir, "root")
	wantFiles(t, root, "usr/share/bash-completion/completions/queen", "usr/share/zsh/vendor-completions/_queen",
		"usr/share/fish/vendor_completions.d/queen.fish", "usr/share/doc/queen/docs/install.md", "usr/share/queen/helm/queen/Chart.yaml")

	// Run the unit's own command, with its paths moved below root.
	packaged, err := os.ReadFile(filepath.Join(root, "usr/lib/systemd/system/queen.service"))
	must(t, err)
	unit := strings.NewReplacer("/usr/", root+"/usr/", "/etc/", root+"/etc/").Replace(string(packaged))
	must(t, os.WriteFile(filepath.Join(dir, "queen.service"), []byte(unit), 0o644))
	as := newAccount(t, dir)
	start := strings.Fields(regexp.MustCompile(`ExecStart=(.*)`).FindStringSubmatch(unit)[1])
	serveAndUse(t, as, start[0], append(start[1:], "--data-dir", filepath.Join(as.home, "data"))...)

	t.Run("the unit is valid", func(t *testing.T) {
		if _, err := exec.LookPath("systemd-analyze"); err != nil {
			t.Skip("needs systemd-analyze")
		}
		if out := shell(t, dir, "systemd-analyze verify ./queen.service 2>&1"); strings.Contains(out, "queen.service") {
			t.Error(out)
		}
	})
	t.Run("the scripts create the user once and keep the data", func(t *testing.T) {
		if os.Geteuid() != 0 {
			t.Skip("needs root")
		}
		shell(t, root, `export DPKG_ROOT="$PWD"; mkdir -p var/lib/queen; touch etc/passwd etc/group etc/login.defs var/lib/queen/data
			DEBIAN/postinst configure; DEBIAN/prerm upgrade 2; DEBIAN/postinst configure 1
			test "$(stat -c %a:%g etc/queen)" = "750:$(grep ^queen: etc/passwd | cut -d: -f4)"
			DEBIAN/prerm remove; DEBIAN/postrm purge; test -f var/lib/queen/data`)
	})
}

// makeInClone runs make in a fresh clone of this repository, then deletes the clone.
func makeInClone(t *testing.T, args ...string) {
	t.Helper()
	clone := t.TempDir()
	shell(t, ".", `git clone --quiet --depth 1 "file://$(git rev-parse --show-toplevel)" "$1"; make -C "$@"`, append([]string{clone}, args...)...)
	must(t, os.RemoveAll(clone))
}

// serveAndUse starts a broker, exchanges messages between kcat and the CLI, and stops it.
func serveAndUse(t *testing.T, as account, queen string, args ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	broker := as.command(ctx, queen, append(args, "--kafka-addr=127.0.0.1:0", "--http-addr=127.0.0.1:0")...)
	var log bytes.Buffer
	broker.Stderr = &log
	stdout, err := broker.StdoutPipe()
	must(t, err)
	must(t, broker.Start())
	defer func() {
		_ = broker.Process.Signal(syscall.SIGTERM)
		if err := broker.Wait(); err != nil || t.Failed() {
			t.Errorf("the broker exited with %v:\n%s", err, &log)
		}
	}()
	line, _ := bufio.NewReader(stdout).ReadString('\n')
	ready := regexp.MustCompile(`^ready kafka=(\S+) http=(\S+)`).FindStringSubmatch(line)
	if ready == nil {
		t.Fatalf("the ready line is %q", line)
	}
	got := output(t, as.command(ctx, "sh", "-ec", `test "$(id -u)" != 0
		echo hello | kcat -b "$1" -P -t orders
		"$0" push orders '{"n":1}' --url "$2" >/dev/null
		kcat -b "$1" -C -t orders -e -q
		"$0" consume orders --values --url "$2"`, queen, ready[1], ready[2]))
	if want := strings.Repeat("hello\n{\"n\":1}\n", 2); got != want {
		t.Errorf("kcat and queen consume printed %q, want %q", got, want)
	}
}

// account is an unprivileged user with an empty home directory.
type account struct {
	home       string
	credential *syscall.Credential // nil for the current user
}

// newAccount returns the current user, or nobody in place of root.
func newAccount(t *testing.T, dir string) account {
	t.Helper()
	a := account{home: filepath.Join(dir, "home")}
	must(t, os.Mkdir(a.home, 0o700))
	if os.Geteuid() == 0 {
		nobody, err := user.Lookup("nobody")
		must(t, err)
		uid, _ := strconv.Atoi(nobody.Uid)
		gid, _ := strconv.Atoi(nobody.Gid)
		must(t, os.Chown(a.home, uid, gid))
		a.credential = &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
	}
	return a
}

func (a account) command(ctx context.Context, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir, cmd.Env = a.home, []string{"HOME=" + a.home, "PATH=" + os.Getenv("PATH")}
	cmd.SysProcAttr, cmd.WaitDelay = &syscall.SysProcAttr{Credential: a.credential}, 10*time.Second
	return cmd
}

func wantFiles(t *testing.T, dir string, names ...string) {
	t.Helper()
	for _, name := range names {
		if info, err := os.Stat(filepath.Join(dir, name)); err != nil || info.Size() == 0 || info.Mode().Perm() != 0o644 {
			t.Errorf("%s: %v, want a file with content and mode 644", name, err)
		}
	}
}

func shell(t *testing.T, dir, script string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "sh", append([]string{"-exc", script, "sh"}, args...)...)
	cmd.Dir = dir
	return output(t, cmd)
}
