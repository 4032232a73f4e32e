//go:build release

package main

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"go.yaml.in/yaml/v3"

	"queenmq/compat/testkit/certs"
	"queenmq/compat/testkit/poll"
	"queenmq/store/storetest"
)

// These tests run the commands and settings of the container files as plain processes.

// listening returns the addresses of a protocol's listeners.
func (s *serving) listening(t *testing.T, protocol string) (addresses []string) {
	t.Helper()
	poll.Until(t, "the log", func() bool { return strings.Contains(s.Stderr.String(), "msg=ready") })
	for _, m := range regexp.MustCompile(`msg=listening protocol=`+protocol+` .*address=(\S+)`).FindAllStringSubmatch(s.Stderr.String(), -1) {
		addresses = append(addresses, m[1])
	}
	return addresses
}

type composeService struct {
	Environment map[string]string
	Ports       []string
}

func composeServices(t *testing.T) map[string]composeService {
	t.Helper()
	var compose struct{ Services map[string]composeService }
	text, _ := os.ReadFile("packaging/compose.yaml")
	if err := yaml.Unmarshal(text, &compose); err != nil {
		t.Fatal(err)
	}
	return compose.Services
}

func TestComposeAdmitsTheSuperuserOnlyThroughItsSocket(t *testing.T) {
	t.Parallel()
	services, pg := composeServices(t), storetest.NewServer(t, "fsync=off")
	free, err := net.Listen("tcp", "127.0.0.2:0") // other tests take their ports at 127.0.0.1
	if err != nil {
		t.Fatal(err)
	}
	_, port, _ := net.SplitHostPort(free.Addr().String())
	_ = free.Close()
	pg.Run(t, nil, "psql", "-c", "CREATE ROLE queen SUPERUSER LOGIN PASSWORD 'queen'", "-c", "CREATE ROLE queen_app LOGIN PASSWORD 'queen_app'",
		"-c", "CREATE DATABASE queen", "-c", "ALTER SYSTEM SET listen_addresses = '127.0.0.2'", "-c", "ALTER SYSTEM SET port = "+port)
	if err := os.WriteFile(filepath.Join(pg.Dir, "data", "pg_hba.conf"), []byte(services["postgres"].Environment["HBA"]), 0o600); err != nil {
		t.Fatal(err)
	}
	pg.URL += " port=" + port
	pg.Restart(t, "fast")

	own := strings.Replace(services["queen"].Environment["QUEEN_DATABASE_URL"], "/sockets", pg.Dir+"&port="+port, 1)
	if code, _, log := runQueen("migrate", "--database-url", own, "--unsafe-database"); code != 0 {
		t.Errorf("the broker's URL: exit code %d: %s", code, log)
	}
	for role, admitted := range map[string]bool{"queen": false, "queen_app": true} {
		conn, err := pgx.Connect(t.Context(), "postgres://"+role+":"+role+"@127.0.0.2:"+port+"/queen")
		if err == nil {
			_ = conn.Close(t.Context())
		}
		if (err == nil) != admitted || err != nil && !strings.Contains(err.Error(), "pg_hba.conf rejects") {
			t.Errorf("%s over TCP: %v", role, err)
		}
	}
}

func TestComposeAdvertisesAnAddressToTheHostAndToOtherServices(t *testing.T) {
	t.Parallel()
	service, wildcard := composeServices(t)["queen"], regexp.MustCompile(`0\.0\.0\.0:(\d+)`)
	listeners := service.Environment["QUEEN_KAFKA_ADDR"]
	ports := wildcard.FindAllStringSubmatch(listeners, -1)
	if len(ports) != 2 || ports[0][1] != "9092" || !slices.Contains(service.Ports, "127.0.0.1:9092:"+ports[1][1]) {
		t.Fatalf("listeners %q, published %q", listeners, service.Ports)
	}
	s := serveEphemeral(t, openTempDir(t), "--kafka-addr", wildcard.ReplaceAllString(listeners, "127.0.0.1:0"))
	for i, host := range []string{"queen", "127.0.0.1"} {
		client, err := kgo.NewClient(kgo.SeedBrokers(s.listening(t, "kafka")[i]), kgo.DisableClientMetrics())
		if err != nil {
			t.Fatal(err)
		}
		metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), client.SeedBrokers()[0])
		client.Close()
		if err != nil || len(metadata.Brokers) != 1 || metadata.Brokers[0].Host != host || metadata.Brokers[0].Port != 9092 {
			t.Errorf("listener %d: %+v, %v; want %s:9092", i, metadata, err, host)
		}
	}
}

func TestHealthCheckWorksWithAndWithoutTLS(t *testing.T) {
	t.Parallel()
	cert, key := writeTemp(t, ""), writeTemp(t, "")
	if _, err := certs.WriteLoopback(cert, key); err != nil {
		t.Fatal(err)
	}
	s := serveEphemeral(t, openTempDir(t), "--http-addr", "127.0.0.1:0,https://127.0.0.1:0,ssl://127.0.0.1:0", "--metrics-addr", "127.0.0.1:0",
		"--tls-cert", cert, "--tls-key", key, "--tls-client-ca", cert, "--admin-password-file", writeTemp(t, "a long password"))
	check := func(want int, env ...string) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "packaging/healthcheck.sh")
		cmd.Env = append(os.Environ(), env...)
		if out, _ := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != want {
			t.Errorf("%v: exit code %d, want %d: %s", env, cmd.ProcessState.ExitCode(), want, out)
		}
	}
	addresses := s.listening(t, "http")
	for _, address := range addresses[:2] {
		check(0, "QUEEN_HTTP_ADDR="+strings.Replace(address, "127.0.0.1", "0.0.0.0", 1))
	}
	check(0, "QUEEN_HTTP_ADDR=ssl://"+addresses[2]+", https://"+addresses[1])
	check(1, "QUEEN_HTTP_ADDR=ssl://"+addresses[2])
	check(0, "QUEEN_HTTP_ADDR=ssl://"+addresses[2], "QUEEN_METRICS_ADDR="+s.listening(t, "metrics")[0])
}
