//go:build clients && bench

package migrate

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"testing"

	"queenmq/compat/kafkanode"
)

const workerProperties = `bootstrap.servers=%s
listeners=http://%s
offset.storage.file.filename=%s
key.converter=org.apache.kafka.connect.converters.ByteArrayConverter
value.converter=org.apache.kafka.connect.converters.ByteArrayConverter
plugin.discovery=service_load
`

// mirrorMaker is a Connect worker for MirrorMaker 2's connector. It serves all rounds, so that the
// JVM starts and compiles its code only once.
type mirrorMaker struct {
	*process
	source, url string
	connectors  int
}

func startMirrorMaker(t *testing.T, source string) *mirrorMaker {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	check(t, l.Close())
	dir := t.TempDir()
	file := filepath.Join(dir, "worker.properties")
	check(t, os.WriteFile(file, fmt.Appendf(nil, workerProperties, source, l.Addr(), filepath.Join(dir, "offsets")), 0o600))
	// These are the options of Kafka's scripts, with the heap of connect-mirror-maker.sh.
	options := append(kafkanode.AsShipped().Java, "-Xmx2G")
	w := &mirrorMaker{process: startConnect(t, options, "cli.ConnectStandalone", file), source: source, url: "http://" + l.Addr().String()}
	w.until(func() error { return w.call(http.MethodGet, "/connectors", nil) })
	return w
}

// copy starts to copy a topic from its beginning, and returns the function that stops that. It is
// tuned for throughput, and does not track offsets for groups.
func (w *mirrorMaker) copy(t *testing.T, topic, target string) (stop func()) {
	t.Helper()
	w.connectors++
	name := fmt.Sprint("round", w.connectors)
	check(t, w.call(http.MethodPut, "/connectors/"+name+"/config", map[string]string{
		"connector.class":                  "org.apache.kafka.connect.mirror.MirrorSourceConnector",
		"replication.policy.class":         "org.apache.kafka.connect.mirror.IdentityReplicationPolicy",
		"tasks.max":                        strconv.Itoa(runtime.NumCPU()),
		"topics":                           topic,
		"replication.factor":               "1",
		"source.cluster.alias":             "kafka",
		"target.cluster.alias":             "queen",
		"source.cluster.bootstrap.servers": w.source,
		"target.cluster.bootstrap.servers": target,
		"emit.offset-syncs.enabled":        "false",
		"sync.topic.acls.enabled":          "false",

		"source.consumer.isolation.level":      "read_committed",
		"source.consumer.max.poll.records":     "5000",
		"source.consumer.receive.buffer.bytes": "-1",
		"producer.override.bootstrap.servers":  target,
		"producer.override.batch.size":         "524288",
		"producer.override.linger.ms":          "20",
		"producer.override.max.request.size":   "4194304",
		"producer.override.buffer.memory":      "67108864",
		"producer.override.send.buffer.bytes":  "-1",
		// Connect's defaults allow one request in flight, which keeps the order without idempotence.
		"producer.override.enable.idempotence":                    "true",
		"producer.override.max.in.flight.requests.per.connection": "5",
	}))
	return func() { check(t, w.call(http.MethodDelete, "/connectors/"+name, nil)) }
}

func (w *mirrorMaker) call(method, path string, config map[string]string) error {
	var body bytes.Buffer
	if config != nil {
		if err := json.NewEncoder(&body).Encode(config); err != nil {
			return err
		}
	}
	req, err := http.NewRequestWithContext(w.t.Context(), method, w.url+path, &body)
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if resp.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("%s %s: %s: %s", method, path, resp.Status, text)
	}
	return err
}
