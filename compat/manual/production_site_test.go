//go:build long

package manual

import (
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"queenmq/compat/internal/harness"
	"queenmq/compat/testkit/certs"
	"queenmq/compat/testkit/poll"
	"queenmq/compat/testkit/process"
	"queenmq/store/localpg"
	"queenmq/store/storetest"
)

// existingDatabase is what a reader of the page already has. As on a managed service, the
// administrator is no superuser.
const existingDatabase = `
CREATE ROLE shop LOGIN PASSWORD 'existing';
CREATE ROLE dba LOGIN PASSWORD 'existing' CREATEROLE CREATEDB IN ROLE shop;
GRANT pg_read_all_stats TO dba WITH ADMIN OPTION;
CREATE DATABASE shop OWNER shop;
\connect shop
SET ROLE shop;
CREATE TABLE orders AS SELECT 17 AS id, 'new' AS state;
`

// site stands in for the hosts of docs/production.md, on loopback. It runs the page's text with other
// addresses and directories, a generated database password, and dba as the administrator.
type site struct {
	t       *testing.T
	page    string
	dir     string   // the operator's working directory
	exports string   // the export commands that the operator's shell has run
	local   []string // pairs of a text of the page and its replacement
	hosts   [2]*brokerHost
}

type brokerHost struct {
	name, etc string
	local     []string // further replacements on this host
	broker    *process.Broker
}

// newSite prepares what the page requires: the application's database, and the certificates.
func newSite(t *testing.T) *site {
	t.Helper()
	s := &site{t: t, page: readRepoFile(t, "docs/production.md"), dir: t.TempDir()}
	password, port := rand.Text(), harness.ReservePort(t)
	s.local = []string{"DATABASE_PASSWORD", password, "db.example.com", "127.0.0.1", "5432", port, "-U postgres", "-U dba"}
	s.startPostgreSQL(port)
	s.write(s.dir, "pgpass", "*:*:*:queen:"+password+"\n*:*:*:*:existing\n")
	s.write(s.dir, "admin.password", rand.Text()+"\n")
	ca := s.newCA("ca.crt")
	for i := range s.hosts {
		h := &brokerHost{name: fmt.Sprintf("queen%d.example.com", i+1), etc: t.TempDir()}
		h.local = []string{"/etc/queen", h.etc, "/var/lib/queen", t.TempDir(), "sudo -u queen ", ""}
		for _, port := range []string{":9092", ":6632", ":9464"} {
			addr := "127.0.0.1:" + harness.ReservePort(t)
			h.local, s.local = append(h.local, "0.0.0.0"+port, addr), append(s.local, h.name+port, addr)
		}
		s.local = append(s.local, h.name, "127.0.0.1")
		s.issue(ca, h.etc, "tls")
		s.run("cp db-ca.crt admin.password '" + h.etc + "'")
		s.hosts[i] = h
	}
	return s
}

// startPostgreSQL starts a server whose port requires TLS and a password.
func (s *site) startPostgreSQL(port string) {
	s.t.Helper()
	server := storetest.NewServer(s.t)
	data := filepath.Join(server.Dir, "data")
	s.issue(s.newCA("db-ca.crt"), data, "server")
	s.write(data, "pg_hba.conf", "local all postgres trust\nhostssl all all 127.0.0.1/32 scram-sha-256\n")
	info, err := os.Stat(data)
	s.must(err)
	for _, name := range []string{"server.crt", "server.key"} {
		s.must(os.Chown(filepath.Join(data, name), int(info.Sys().(*syscall.Stat_t).Uid), -1))
	}
	settings := "ALTER SYSTEM SET ssl = on; ALTER SYSTEM SET listen_addresses = '127.0.0.1'; ALTER SYSTEM SET port = " + port + ";"
	server.Run(s.t, []byte(settings+existingDatabase), "psql", "-v", "ON_ERROR_STOP=1")
	server.URL += " port=" + port
	server.Restart(s.t, "fast")
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) write(dir, name, text string) {
	s.t.Helper()
	s.must(os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
}

const certificateLifetime = 365 * 24 * time.Hour

// newCA creates an authority, and saves its certificate in the operator's directory.
func (s *site) newCA(file string) *tls.Certificate {
	s.t.Helper()
	ca, err := certs.NewCA(file, certificateLifetime)
	s.must(err)
	s.write(s.dir, file, string(ca.CertPEM))
	return &ca.TLS
}

// issue writes NAME.crt and NAME.key for the loopback address.
func (s *site) issue(ca *tls.Certificate, dir, name string) {
	s.t.Helper()
	pair, err := certs.New(certs.Template("127.0.0.1", certificateLifetime, "127.0.0.1"), ca)
	s.must(err)
	s.write(dir, name+".crt", string(pair.CertPEM))
	s.write(dir, name+".key", string(pair.KeyPEM))
}

// section returns the page's text below a heading.
func (s *site) section(heading string) string {
	s.t.Helper()
	_, text, found := strings.Cut(s.page, "\n## "+heading+"\n")
	if !found {
		s.t.Fatalf("the page has no section %q", heading)
	}
	text, _, _ = strings.Cut(text, "\n## ")
	return text
}

// blocks returns the code blocks of a section. Their number is checked, so that none goes untested.
func (s *site) blocks(heading string, want int) (blocks []string) {
	s.t.Helper()
	for _, m := range fencedBlock.FindAllStringSubmatch(s.section(heading), -1) {
		blocks = append(blocks, m[2])
	}
	if len(blocks) != want {
		s.t.Fatalf("the section %q has %d code blocks, but the test runs %d", heading, len(blocks), want)
	}
	return blocks
}

// localize replaces the page's addresses and directories. more has further pairs.
func (s *site) localize(text string, more ...string) string {
	return strings.NewReplacer(slices.Concat(more, s.local)...).Replace(text)
}

// env is the test's environment without its settings for Queen and PostgreSQL.
func (s *site) env() []string {
	path := slices.DeleteFunc([]string{filepath.Dir(harness.Executable(s.t)), os.Getenv(localpg.BinDirVar), os.Getenv("PATH")}, func(dir string) bool { return dir == "" })
	env := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "QUEEN_") || strings.HasPrefix(v, "PG") })
	return append(env, "PATH="+strings.Join(path, ":"), "XDG_CONFIG_HOME="+s.dir, "NO_PROXY=127.0.0.1", "no_proxy=127.0.0.1")
}

// shell runs a script in the operator's directory and returns its stdout. An error includes its stderr.
func (s *site) shell(script string) (string, error) {
	cmd := exec.CommandContext(harness.Within(s.t, harness.CaseMax), "bash", "-euo", "pipefail", "-c", script)
	var stderr strings.Builder
	cmd.Dir, cmd.Env, cmd.Stderr = s.dir, s.env(), &stderr
	cmd.WaitDelay = harness.CaseMax / 10 // a hung client keeps the output pipe open after its shell is killed
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s\nfailed: %w\n%s%s", script, err, out, &stderr)
	}
	return string(out), err
}

var exportCommand = regexp.MustCompile(`(?m)^export .*\n`)

// try runs commands as the operator, whose shell keeps the variables that they export.
func (s *site) try(commands string) (string, error) {
	script := "export PGPASSFILE=pgpass\n" + s.exports + s.localize(commands)
	s.exports += s.localize(strings.Join(exportCommand.FindAllString(commands, -1), ""))
	return s.shell(script)
}

// run is try for commands that must succeed.
func (s *site) run(commands string) string {
	s.t.Helper()
	out, err := s.try(commands)
	s.must(err)
	return out
}

// expect runs commands whose output must contain a text.
func (s *site) expect(commands, want string) {
	s.t.Helper()
	out := s.run(commands)
	if !strings.Contains(out, want) {
		s.t.Fatalf("%s\nprinted:\n%s\nwant %q", commands, out, want)
	}
}

// await repeats commands until they print exactly one line with this text.
func (s *site) await(commands, want string) {
	s.t.Helper()
	poll.NoError(s.t, commands, func() error {
		out, err := s.try(commands)
		if err == nil && out != want+"\n" {
			err = fmt.Errorf("printed %q, want %q", out, want)
		}
		return err
	})
}

// expectFailure runs commands that must fail with a message.
func (s *site) expectFailure(commands, want string) {
	s.t.Helper()
	_, err := s.try(commands)
	if err == nil || !strings.Contains(err.Error(), want) {
		s.t.Fatalf("%s\nwant a failure with %q, got: %v", commands, want, err)
	}
}

// startService runs the command of the Debian package's systemd unit on a host.
func (s *site) startService(h *brokerHost) {
	s.t.Helper()
	_, command, _ := strings.Cut(readRepoFile(s.t, "cmd/queen/packaging/deb/queen.service"), "\nExecStart=/usr/bin/queen ")
	command, _, _ = strings.Cut(command, "\n")
	cmd := exec.CommandContext(s.t.Context(), harness.Executable(s.t), strings.Fields(s.localize(command, h.local...))...)
	cmd.Env = append(s.env(), "QUEEN_KAFKA_GROUP_DRAIN=0s")
	b, err := process.StartBroker(cmd, syscall.SIGKILL)
	s.must(err)
	s.t.Cleanup(func() {
		b.Wait() // the test's context has ended, which kills it
		if s.t.Failed() {
			s.t.Logf("%s:\n%s", h.name, b.Stderr)
		}
	})
	if !strings.HasPrefix(b.ReadyLine(), "ready ") {
		s.t.Fatalf("%s did not start", h.name)
	}
	h.broker = b
}
