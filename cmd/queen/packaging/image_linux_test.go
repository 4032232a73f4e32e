//go:build install

package packaging

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestImage(t *testing.T) {
	i := buildImage(t)
	t.Run("runs the examples of the README", i.checkExamples)
	t.Run("does not start without a login by default", func(t *testing.T) {
		i.newSandbox(t).wantRefusal("--insecure", i.command()...)
	})
	for _, user := range []string{i.Config.User, "1234", "1234:1234", "0"} {
		t.Run("as user "+user, func(t *testing.T) {
			t.Run("keeps its data", func(t *testing.T) { i.checkRestarts(t, user) })
			t.Run("restores a backup", func(t *testing.T) { i.checkBackup(t, user) })
			t.Run("restarts an ephemeral broker", func(t *testing.T) { i.checkEphemeral(t, user) })
		})
	}
	t.Run("refuses the volume of another user", func(t *testing.T) {
		s := i.documentedSandbox(t, i.Config.User)
		s.serve(i.command()...).stop()
		s.user = "1234"
		s.wantRefusal("run as", i.command()...)
	})
	t.Run("admits an application on the host", i.checkApplicationPort)
	t.Run("runs with the settings of Compose", i.checkCompose)
}

// command returns the entry point with args, or with the default arguments if there are none.
func (i image) command(args ...string) []string {
	if len(args) == 0 {
		args = i.Config.Cmd
	}
	return slices.Concat(i.Config.Entrypoint, args)
}

// newSandbox returns a container with a new volume. As in Docker, the volume starts with the owner and
// the mode of the image's directory.
func (i image) newSandbox(t *testing.T) sandbox {
	t.Helper()
	if _, ok := i.Config.Volumes["/var/lib/queen"]; !ok {
		t.Fatalf("the image has the volumes %v", i.Config.Volumes)
	}
	volume := filepath.Join(t.TempDir(), "volume")
	shell(t, i.root, `cp -a var/lib/queen "$1"`, volume)
	return sandbox{t: t, root: i.root, volume: volume, network: newNetwork(t), user: i.Config.User, env: slices.Clone(i.Config.Env)}
}

// documentedSandbox is newSandbox with the variables of the manual's "docker run" command.
func (i image) documentedSandbox(t *testing.T, user string) sandbox {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(i.source, "docs/install.md"))
	must(t, err)
	s := i.newSandbox(t)
	s.user = user
	for _, option := range regexp.MustCompile(` -e (QUEEN_\S+)`).FindAllStringSubmatch(string(page), -1) {
		s.env = append(s.env, option[1])
	}
	return s
}

func (i image) wantHealth(broker server, exitCode int) {
	broker.t.Helper()
	check := broker.exec(i.Config.Healthcheck.Test[1:]...)
	if out, _ := check.CombinedOutput(); check.ProcessState.ExitCode() != exitCode {
		broker.t.Errorf("the health check ended with %v, want code %d: %s", check.ProcessState, exitCode, out)
	}
}

func (i image) checkExamples(t *testing.T) {
	broker := i.documentedSandbox(t, i.Config.User).serve(i.command()...)
	i.wantHealth(broker, 0)
	for port := range i.Config.ExposedPorts {
		broker.network.wantListener(t, strings.TrimSuffix(port, "/tcp"))
	}
	examples := broker.network.command(t, "go", "test", "-count=1", "-vet=off", "-v", "-run=^TestManualReadmeExamples",
		"./compat/manual", "-readme.kafka=127.0.0.1:9092", "-readme.http=127.0.0.1:6632")
	examples.Dir, examples.Env = i.source, append(os.Environ(), "QUEEN_BINARY="+filepath.Join(i.root, "usr/local/bin/queen"))
	examples.Env = append(examples.Env, "DATABASE_URL="+strings.TrimSpace(output(t, broker.exec("queen", "database-url"))))
	wantText(t, output(t, examples), "--- PASS")
	output(t, broker.exec("queen", "doctor"))
	broker.stop()
}

// wantListener checks that a port is open on all addresses, which an engine needs to publish it.
func (n network) wantListener(t *testing.T, port string) {
	t.Helper()
	output(t, n.command(t, "bash", "-c", ": </dev/tcp/127.0.0.9/"+port))
}

// checkApplicationPort opens the port on a volume that was created without it.
func (i image) checkApplicationPort(t *testing.T) {
	s := i.documentedSandbox(t, i.Config.User)
	closed := s
	closed.env = slices.DeleteFunc(slices.Clone(s.env), func(v string) bool { return strings.HasPrefix(v, "QUEEN_POSTGRES_ADDR=") })
	closed.serve(i.command()...).stop()

	broker := s.serve(i.command()...)
	url := strings.TrimSpace(output(t, broker.exec("queen", "database-url")))
	wantText(t, url, "@127.0.0.1:5433/")
	broker.checkApplication(strings.Replace(url, "127.0.0.1", "127.0.0.9", 1)) // as in wantListener
	broker.wantSQLError("postgresql://queen@127.0.0.9:5433/queen", "SELECT", "no pg_hba.conf entry")
	broker.stop()
}

// checkApplication uses the rights that an application needs, and tries one that it must lack.
func (s server) checkApplication(url string) {
	s.t.Helper()
	output(s.t, s.exec("psql", url, "-c", `CREATE TABLE customers (id int); SELECT queen.push('mails', '"welcome"')`))
	wantText(s.t, output(s.t, s.exec("queen", "pop", "mails", "--wait", "1m", "--url", "http://127.0.0.1:6632")), "welcome")
	s.wantSQLError(url, "SELECT queen.complete(gen_random_uuid()::text, 1, 0)", "QJ001") // an unknown lease
	s.wantSQLError(url, "SELECT FROM queen.queues", "permission denied")
}

func (s server) wantSQLError(url, sql, want string) {
	s.t.Helper()
	out, _ := s.exec("psql", url, "--set", "VERBOSITY=verbose", "-c", sql).CombinedOutput()
	wantText(s.t, string(out), want)
}

func (i image) checkRestarts(t *testing.T, user string) {
	s := i.documentedSandbox(t, user)
	broker := s.serve(i.command()...)
	broker.push("1")
	broker.stop()
	s.shell(`/usr/lib/postgresql/*/bin/pg_controldata /var/lib/queen/pg | grep 'state: *shut down$'`)

	broker = s.serve(i.command()...)
	broker.push("2")
	broker.kill()

	broker = s.serve(i.command()...)
	i.wantHealth(broker, 0)
	broker.push("1")
	broker.push("3")
	broker.wantNumbers("1", "2", "3")
	if open := shell(t, s.volume, "find . -mindepth 1 -maxdepth 1 -perm /077"); open != "" {
		t.Errorf("other users have access to these files of the volume:\n%s", open)
	}
}

func (i image) checkBackup(t *testing.T, user string) {
	broker := i.documentedSandbox(t, user).serve(i.command()...)
	broker.push("1")
	target := i.documentedSandbox(t, user)
	restore := target.command(i.command("restore", "-")...)
	restore.Stdin = strings.NewReader(output(t, broker.exec("queen", "backup", "-")))
	output(t, restore)
	target.serve(i.command()...).wantNumbers("1")
}

func (i image) checkEphemeral(t *testing.T, user string) {
	s := i.documentedSandbox(t, user)
	for _, number := range []string{"1", "2"} {
		broker := s.serve(i.command("serve", "--ephemeral")...)
		broker.push(number)
		broker.wantNumbers(number)
		broker.stop()
	}
}

func wantText(t *testing.T, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) {
		t.Errorf("%q is missing from:\n%s", want, got)
	}
}
