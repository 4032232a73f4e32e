//go:build install

package packaging

import (
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"queenmq/queen"
)

const (
	// previousRelease is the commit of 0.8.0.
	previousRelease = "7b94ef92a8bf3ed414ceafe90246dd2fbd9da115"
	unitFile        = "/usr/lib/systemd/system/queen.service"
	hostPlatform    = "PLATFORMS=linux/" + runtime.GOARCH
)

func TestDistBuildsAnArchiveAndAPackageOfAPrerelease(t *testing.T) {
	dir := t.TempDir()
	makeInClone(t, "dist", hostPlatform, "VERSION=v1.2.0-rc1", "DIST="+dir)
	shell(t, dir, `sha256sum -c SHA256SUMS; grep -F .whl SHA256SUMS; grep -F .tgz SHA256SUMS; dpkg-deb --extract queen_1.2.0~rc1_*.deb root
		tar -xzf queen_v1.2.0-rc1_linux_*.tar.gz; cmp queen_*/bin/queen root/usr/bin/queen
		root/usr/bin/queen version | grep -F v1.2.0-rc1`)
}

func TestDebianPackage(t *testing.T) {
	d := newDebian(t)
	d.checkUpgrade()
	d.checkFiles()
	d.checkUserWithoutPasswdEntry()
	d.checkRemoval()
	d.checkFirstInstallation()
}

// debian is a root shell on a minimal system. It has the previous release's package in /old, and the
// last commit's package in /new.
type debian struct{ sandbox }

func newDebian(t *testing.T) debian {
	root := sharedTempDir(t)
	shell(t, root, `tar -xf "$1" --numeric-owner; cp /etc/resolv.conf /etc/hosts etc`, debianArchive(t))
	shell(t, "../../..", `git archive "$1" | tar -xC "$2"; make -C "$2" dist "$3" DIST="$4/old"`, previousRelease, t.TempDir(), hostPlatform, root)
	makeInClone(t, "dist", hostPlatform, "DIST="+filepath.Join(root, "new"))
	d := debian{sandbox{t: t, root: root, network: hostNetwork, user: "root", env: []string{"DEBIAN_FRONTEND=noninteractive"}}}
	d.shell("apt-get update; apt-get install -y --no-install-recommends systemd")
	return d
}

// startService runs the unit's command as the unit's user. As under systemd, only the state directory
// and the temporary directories are writable.
func (d debian) startService() server {
	d.t.Helper()
	setting := func(name string) string { return strings.TrimSpace(d.shell(`sed -n "s/^$1=//p" "$2"`, name, unitFile)) }
	state := "/var/lib/" + setting("StateDirectory")
	d.shell(`install -d -o "$1" -g "$2" -m "$3" "$4"`, setting("User"), setting("Group"), setting("StateDirectoryMode"), state)
	s := sandbox{t: d.t, root: d.root, volume: filepath.Join(d.root, state), network: newNetwork(d.t), user: setting("User")}
	return s.serve(strings.Fields(setting("ExecStart"))...)
}

func (d debian) checkUpgrade() {
	d.shell(`apt-get install -y /old/*.deb; echo 'metrics-addr: 127.0.0.1:9633' >>/etc/queen/queen.yaml`)
	broker := d.startService()
	broker.push("1")
	d.shell(`apt-get install -y /new/*.deb; test "$(dpkg-query -Wf '${Version}' queen)" = "$1"; queen version | grep "^queen $1 "`, queen.Version)
	broker.push("2")
	broker.stop()

	broker = d.startService()
	output(d.t, broker.network.command(d.t, "curl", "-fsS", "--noproxy", "*", "127.0.0.1:9633/readyz"))
	broker.push("1")
	broker.push("3")
	broker.wantNumbers("1", "2", "3")
	broker.stop()
}

func (d debian) checkFiles() {
	wantFiles(d.t, filepath.Join(d.root, "usr/share"), "bash-completion/completions/queen", "zsh/vendor-completions/_queen",
		"fish/vendor_completions.d/queen.fish", "doc/queen/docs/install.md", "queen/helm/queen/Chart.yaml")
	// An unknown setting causes only a warning.
	if warnings := d.shell(`systemd-analyze verify "$1" 2>&1`, unitFile); warnings != "" {
		d.t.Errorf("systemd-analyze verify: %s", warnings)
	}
}

// checkUserWithoutPasswdEntry follows the advice of the error. Only a new database needs nss_wrapper.
func (d debian) checkUserWithoutPasswdEntry() {
	d.shell("install -d -o 1234 /srv/home")
	s := sandbox{t: d.t, root: d.root, network: newNetwork(d.t), user: "1234", env: []string{"HOME=/srv/home"}}
	s.wantRefusal("libnss-wrapper on Debian", "queen", "serve")
	s.wantRefusal("libnss-wrapper on Debian", "queen", "serve", "--ephemeral")

	d.shell("apt-get install -y libnss-wrapper")
	broker := s.serve("queen", "serve")
	broker.push("1")
	broker.stop()

	d.shell("apt-get remove -y libnss-wrapper")
	s.shell("cd; queen backup backup.tar.zst; queen restore backup.tar.zst --data-dir restored")
	broker = s.serve("queen", "serve", "--data-dir", "/srv/home/restored")
	broker.wantNumbers("1")
	broker.stop()
}

func (d debian) checkRemoval() {
	d.shell(`systemctl enable queen
		apt-get remove -y queen; test ! -e /usr/bin/queen; grep metrics-addr /etc/queen/queen.yaml
		test ! -L /etc/systemd/system/multi-user.target.wants/queen.service
		apt-get purge -y queen; test ! -e /etc/queen; id queen
		apt-get install -y /new/*.deb`)
	broker := d.startService()
	broker.wantNumbers("1", "2", "3")
	broker.stop()
}

func (d debian) checkFirstInstallation() {
	d.shell(`apt-get purge -y queen; userdel queen; rm -r /var/lib/queen
		apt-get install -y /new/*.deb
		test "$(stat -c %a:%U:%G /etc/queen)" = 750:root:queen; test "$(systemctl is-enabled queen)" = disabled`)
	broker := d.startService()
	broker.push("4")
	broker.wantNumbers("4")
	broker.stop()
}
