//go:build clients

package clients

import (
	"bufio"
	"encoding/json"
	"fmt"
	"html"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"queenmq/compat/broker"
	"queenmq/compat/internal/clientinstall"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// startApicurio runs Apicurio Registry in memory, and returns the URL of its Confluent API.
func startApicurio(t *testing.T) string {
	const manifest = "confluent-serializers/apicurio.txt" // holds the Maven coordinates
	artifact, err := os.ReadFile(manifest)
	must(t, err)
	dir, err := clientinstall.Cached(manifest, func(dir string) []*exec.Cmd {
		return []*exec.Cmd{
			exec.CommandContext(t.Context(), "mvn", "-q", "-B", "dependency:copy", "-Dartifact="+strings.TrimSpace(string(artifact)), "-DoutputDirectory="+dir),
			exec.CommandContext(t.Context(), "sh", "-c", `cd "$0" && tar xzf *.tar.gz && rm *.tar.gz && mv *-runner.jar runner.jar`, dir),
		}
	})
	must(t, err)
	cmd := exec.CommandContext(t.Context(), "java", "-XX:TieredStopAtLevel=1", "-Xmx300m",
		"-Dquarkus.http.host=127.0.0.1", "-Dquarkus.http.port=0", "-jar", filepath.Join(dir, "runner.jar"))
	cmd.Dir, cmd.Stderr = t.TempDir(), t.Output()
	stdout, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the test's context has killed it
	listening := regexp.MustCompile(`Listening on: (http://[\d.:]+)`)
	var log strings.Builder
	for lines := bufio.NewScanner(io.TeeReader(stdout, &log)); lines.Scan(); {
		if m := listening.FindStringSubmatch(lines.Text()); m != nil {
			go func() { _, _ = io.Copy(io.Discard, stdout) }()
			return m[1] + "/apis/ccompat/v6"
		}
	}
	t.Fatalf("Apicurio did not start:\n%s", &log)
	return ""
}

func TestConfluentSerializersAreDecoded(t *testing.T) {
	registry := startApicurio(t)
	binary, err := broker.Build(t.Context(), t.TempDir())
	must(t, err)
	p, err := broker.Start(t.Context(), broker.Config{Binary: binary, DataDir: broker.TempDataDir(t), Args: []string{"--schema-registry", registry}})
	must(t, err)
	defer func() { must(t, p.Stop(time.Minute)) }()
	argv, _, err := python("confluent-serializers")(t.Context(), kit{source: "."})
	must(t, err)
	must(t, clientinstall.Run(exec.CommandContext(t.Context(), argv[0], argv[1], p.Kafka, registry)))

	for topic, want := range map[string]string{
		"avro-boolean": `true`, "avro-int": `-666`, "avro-long": `4611686018427387904`, "avro-float": `0.5`, "avro-double": `-0.1`,
		"avro-string": `"Müller"`, "avro-bytes": `"Apo="`, "avro-bytes-decimal": `"666"`, "avro-bytes-unknown": `"Apo="`,
		"avro-fixed-decimal": `"-6.66"`, "avro-union-decimal": `"666"`, "avro-date": `"2027-01-02"`,
		"avro-null-namespace": `{"a":1}`, "avro-date-on-long": `{"a":1}`, "avro-no-precision": `{"a":"Apo="}`,
		"protobuf-2024": `{"id":7,"count":0}`,
	} {
		out, err := exec.CommandContext(t.Context(), binary, "consume", topic, "--values", "--url", p.HTTP, "--schema-registry", registry).CombinedOutput()
		if err != nil || strings.TrimSpace(string(out)) != want {
			t.Errorf("queen consume %s: %v\n%swant %s", topic, err, out, want)
		}
	}

	for topic, want := range map[string][3]string{
		"avro":     {"Avro", `"order-7"`, `{"customer":{"name":"Müller"},"total":"-12.50","placed":"2026-12-24T10:30:00Z","due":"2027-01-02","tags":["a","b"]}`},
		"protobuf": {"Protobuf", `{"id":7}`, `{"customer":{"name":"Müller"},"placed":"2026-12-24T10:30:00Z","counts":[-1,2]}`},
		"json":     {"JSON Schema", `7`, `{"customer":{"name":"Müller"}}`},
	} {
		out, err := exec.CommandContext(t.Context(), binary, "consume", topic, "--url", p.HTTP, "--schema-registry", registry).CombinedOutput()
		var got struct {
			ValueFormat              string
			KeyDecoded, ValueDecoded json.RawMessage
		}
		if err != nil || json.Unmarshal(out, &got) != nil || [3]string{got.ValueFormat, string(got.KeyDecoded), string(got.ValueDecoded)} != want {
			t.Errorf("queen consume %s: %v\n%swant %s", topic, err, out, want)
		}

		response, err := http.Get(fmt.Sprintf("http://%s/console/topic?topic=%s&q=m%%C3%%BCller", p.HTTP, topic))
		must(t, err)
		page, err := io.ReadAll(response.Body)
		must(t, response.Body.Close())
		if err != nil || !strings.Contains(html.UnescapeString(string(page)), want[2]) {
			t.Errorf("a search of %s does not show %s: %v\n%s", topic, want[2], err, page)
		}
	}
}
