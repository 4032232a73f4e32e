//go:build long

package main

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"go.yaml.in/yaml/v3"

	"queenmq/compat/testkit/certs"
	"queenmq/compat/testkit/poll"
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

func TestComposeAdvertisesAnAddressToTheHostAndToOtherServices(t *testing.T) {
	t.Parallel()
	var compose struct {
		Services map[string]struct {
			Environment map[string]string
			Ports       []string
		}
	}
	text, _ := os.ReadFile("packaging/compose.yaml")
	if err := yaml.Unmarshal(text, &compose); err != nil {
		t.Fatal(err)
	}
	service, wildcard := compose.Services["queen"], regexp.MustCompile(`0\.0\.0\.0:(\d+)`)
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
