//go:build install

package packaging

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// composeService is a service in the output of "docker-compose config".
type composeService struct {
	Image       string
	Build       struct{ Context, Dockerfile string }
	Command     []string
	Environment map[string]string
	Healthcheck struct{ Test []string }
	Ports       []struct {
		HostIP    string `json:"host_ip"`
		Published string
		Target    json.Number
	}
}

// composeServices lets Compose validate the file, which needs no engine.
func (i image) composeServices(t *testing.T) map[string]composeService {
	cmd := exec.CommandContext(t.Context(), tool("docker-compose", "docker-compose"),
		"--file", filepath.Join(i.source, "cmd/queen/packaging/compose.yaml"), "config", "--format", "json")
	cmd.Env = []string{"HOME=" + t.TempDir()}
	var project struct{ Services map[string]composeService }
	must(t, json.Unmarshal([]byte(output(t, cmd)), &project))
	return project.Services
}

// checkCompose runs the services in one network namespace, where their names are loopback addresses.
func (i image) checkCompose(t *testing.T) {
	services, shared := i.composeServices(t), newNetwork(t)
	queen := services["queen"]
	wantFiles(t, queen.Build.Context, queen.Build.Dockerfile, "go.mod")
	must(t, os.WriteFile(filepath.Join(i.root, "etc/hosts"), []byte("127.0.0.1 localhost\n127.0.0.2 queen\n127.0.0.3 postgres\n"), 0o644))
	must(t, os.MkdirAll(filepath.Join(i.root, "sockets"), 0o777))
	must(t, os.Chmod(filepath.Join(i.root, "sockets"), 0o777))

	broker := i.serviceSandbox(t, queen, shared).start(i.command()...)
	await(t, "the container", func() error { return broker.exec("test", "-x", "/usr/local/bin/queen-healthcheck").Run() })
	i.wantHealth(broker, 1)
	i.startPostgres(t, services["postgres"], shared)
	wantText(t, broker.ReadyLine(), "ready ")
	i.wantHealth(broker, 0)

	broker.push("1")
	checkComposeAddresses(t, queen, broker)
	i.checkComposeRole(t, services, broker)
	broker.kill()
	broker = broker.serve(i.command()...)
	wantText(t, output(t, broker.exec("queen", "consume", "numbers", "--values", "--url", "http://queen:6632")), "1\n")
	broker.stop()
}

// checkComposeRole sets up the role in a database that is in use, as on the volume of an older Compose file.
func (i image) checkComposeRole(t *testing.T, services map[string]composeService, broker server) {
	setUp := func() {
		service := services["app-role"]
		container := i.serviceSandbox(t, service, broker.network).start(service.Command...)
		await(t, "the role's health check", func() error { return container.exec(service.Healthcheck.Test[1:]...).Run() })
		container.kill()
	}
	ports := services["postgres"].Ports
	if len(ports) != 1 || ports[0].HostIP != "127.0.0.1" || ports[0].Published != "5433" {
		t.Fatalf("PostgreSQL is published on %+v, want 127.0.0.1:5433", ports)
	}
	database := "@postgres:" + ports[0].Target.String() + "/queen"
	setUp()
	broker.checkApplication("postgresql://queen_app:queen_app" + database)

	broker.wantSQLError("postgresql://queen:queen"+database, "SELECT", "pg_hba.conf rejects")
	output(t, broker.exec("psql", "host=/sockets user=queen", "-c", "SELECT queen.grant_push('queen_app', 'mail')"))
	setUp()
	broker.wantSQLError("postgresql://queen_app:queen_app"+database, "SELECT queen.push('other', '1')", "may not write")
}

func (i image) serviceSandbox(t *testing.T, service composeService, shared network) sandbox {
	s := i.newSandbox(t)
	s.network = shared
	for name, value := range service.Environment {
		s.env = append(s.env, name+"="+value)
	}
	return s
}

// startPostgres runs the PostgreSQL of Queen's image in place of the postgres image.
func (i image) startPostgres(t *testing.T, service composeService, shared network) {
	s := i.serviceSandbox(t, service, shared)
	s.env = append(s.env, "PGDATA=/var/lib/queen/pg", "PATH=/usr/lib/postgresql/"+strings.TrimPrefix(service.Image, "postgres:")+"/bin:/usr/bin")
	s.shell(`echo "$POSTGRES_PASSWORD" >/tmp/password
		initdb --no-sync -E UTF8 -A scram-sha-256 -U "$POSTGRES_USER" --pwfile /tmp/password
		echo "CREATE DATABASE $POSTGRES_USER" | postgres --single postgres
		printenv HBA >"$PGDATA/pg_hba.conf"`)
	s.start("postgres", "-h", "0.0.0.0", "-k", "/sockets")
	await(t, "PostgreSQL's health check", func() error { return s.command(service.Healthcheck.Test[1:]...).Run() })
}

// checkComposeAddresses tries the addresses for the host and for other services.
func checkComposeAddresses(t *testing.T, service composeService, broker server) {
	published := map[string]string{} // The keys are the host's ports, and the values the container's addresses.
	for _, port := range service.Ports {
		if port.HostIP != "127.0.0.1" {
			t.Errorf("port %s has no login, but is published on %q", port.Published, port.HostIP)
		}
		published[port.Published] = "127.0.0.2:" + port.Target.String()
	}
	for address, advertised := range map[string]string{published["9092"]: "127.0.0.1:9092", "127.0.0.2:9092": "queen:9092"} {
		wantText(t, output(t, broker.network.command(t, "kcat", "-L", "-m", "60", "-b", address)), " at "+advertised)
	}
	output(t, broker.exec("curl", "-fsS", "queen:8081/subjects/customers-value/versions", "--json", `{"schema": "\"string\""}`))
	for port, path := range map[string]string{"8081": "/subjects", "6632": "/registry/subjects"} {
		wantText(t, output(t, broker.exec("curl", "-fsS", "queen:"+port+path)), "customers-value")
		wantText(t, output(t, broker.exec("curl", "-fsS", "-H", "Host: 127.0.0.1:"+port, published[port]+path)), "customers-value")
	}
}
