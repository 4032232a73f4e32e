//go:build release

package manual

import (
	"crypto/rand"
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/testkit/poll"
)

var updateManual = flag.Bool("update", false, "rewrite the table of metrics in the manual")

// metricsTable renders the broker's own metrics, given in Prometheus text format, as Markdown.
func metricsTable(exposition string) string {
	family := regexp.MustCompile(`(?m)^# HELP ((?:queen|kafka)_\w+) (.*)\n# TYPE \w+ (\w+)\n(.*)`)
	label := regexp.MustCompile(`[{,](\w+)="`)
	var b strings.Builder
	b.WriteString("| Metric | Type | Labels | Description |\n|---|---|---|---|\n")
	for _, m := range family.FindAllStringSubmatch(exposition, -1) {
		name, help, kind, firstSample := m[1], m[2], m[3], m[4]
		var labels []string
		for _, l := range label.FindAllStringSubmatch(firstSample, -1) {
			if l[1] != "le" {
				labels = append(labels, "`"+l[1]+"`")
			}
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s |\n", name, kind, strings.Join(labels, ", "), help)
	}
	return b.String()
}

func TestManualListsTheMetrics(t *testing.T) {
	t.Parallel()
	const page = "docs/metrics.md"
	text := readRepoFile(t, page)
	dir := broker.TempDataDir(t)
	p := harness.Start(t, broker.Config{DataDir: dir, Args: []string{"--object-store=file://" + t.TempDir(), "--max-storage=1GB"}})
	// A metric with labels appears only after its first use, which these requests and the page's examples provide.
	harness.Call(t.Context(), t, p, http.MethodPost, "/api/v1/mirror/topics/copied", map[string]int{"partitions": 1}, nil, http.StatusOK)
	harness.Call(t.Context(), t, p, http.MethodPost, "/api/v1/push", map[string]any{"items": []any{map[string]any{"queue": "failing", "transactionId": "a", "payload": 1}}}, nil, http.StatusCreated)
	for range 3 { // each is too small for the object store
		noise := make([]byte, 60<<10)
		_, _ = rand.Read(noise)
		harness.Call(t.Context(), t, p, http.MethodPost, "/api/v1/push", map[string]any{"items": []any{map[string]any{"queue": "large", "payload": noise}}}, nil, http.StatusCreated)
	}
	hold := map[string]any{"queue": "failing", "options": map[string]any{"onLastFailure": "hold", "retryLimit": 0}}
	harness.Call(t.Context(), t, p, http.MethodPost, "/api/v1/configure", hold, nil, http.StatusOK)
	var popped struct{ PartitionID, LeaseID string }
	harness.Call(t.Context(), t, p, http.MethodPost, "/api/v1/pop/queue/failing", nil, &popped, http.StatusOK)
	failed := map[string]string{"transactionId": "a", "partitionId": popped.PartitionID, "leaseId": popped.LeaseID, "status": "failed"}
	harness.Call(t.Context(), t, p, http.MethodPost, "/api/v1/ack", failed, nil, http.StatusOK)
	harness.Call(t.Context(), t, p, http.MethodPost, "/api/v1/consumer-groups/__QUEUE_MODE__/queues/failing/pause", nil, nil, http.StatusOK)
	expiring := map[string]any{"queue": "expiring", "preset": "jobs", "options": map[string]any{"retentionSeconds": 1}}
	harness.Call(t.Context(), t, p, http.MethodPost, "/api/v1/configure", expiring, nil, http.StatusOK)
	harness.Call(t.Context(), t, p, http.MethodPost, "/api/v1/push", map[string]any{"items": []any{map[string]any{"queue": "expiring", "transactionId": "a", "payload": 1}}}, nil, http.StatusCreated)
	poll.Until(t, "the job's expiry", func() bool {
		var job struct{ Outcome string }
		harness.Call(t.Context(), t, p, http.MethodGet, "/api/v1/jobs/expiring/a", nil, &job, http.StatusOK)
		return job.Outcome == "expired"
	})
	// Workers that never start keep the messages that another group has finished.
	harness.Call(t.Context(), t, p, http.MethodPost, "/api/v1/push", map[string]any{"items": []any{map[string]any{"queue": "kept", "payload": 1}}}, nil, http.StatusCreated)
	harness.Call(t.Context(), t, p, http.MethodPost, "/api/v1/pop/queue/kept?consumerGroup=ahead&autoAck=true", nil, nil, http.StatusOK)
	kept := map[string]any{"queue": "kept", "options": map[string]any{"deleteCompleted": true, "workerGroups": []string{"absent"}}}
	harness.Call(t.Context(), t, p, http.MethodPost, "/api/v1/configure", kept, nil, http.StatusOK)
	const backdate = `UPDATE queen.log_segments SET created_at = created_at - interval '1h' WHERE partition_id IN (
		SELECT p.id FROM queen.log_partitions p JOIN queen.queues q ON q.id = p.queue_id WHERE q.name = 'kept')`
	if _, err := harness.Database(t.Context(), t, dir).Exec(t.Context(), backdate); err != nil {
		t.Fatal(err)
	}
	current.run(t, t.TempDir(), p, current.consoleExamples(t, page))
	duplicate := map[string]any{"type": "push", "queue": "sensors", "transactionId": "reading-1", "payload": 1}
	harness.Call(t.Context(), t, p, http.MethodPost, "/api/v1/transaction", map[string]any{"operations": []any{duplicate}}, nil, http.StatusOK)
	waiting := map[string]any{"topic": "kept", "consumerGroup": "sink", "instance": "00000000-0000-0000-0000-000000000001", "waits": []any{map[string]any{"reason": "why"}}}
	var body []byte
	poll.Until(t, "the size of the largest topic, an idle group and a waiting sink", func() bool {
		harness.Call(t.Context(), t, p, http.MethodPost, "/api/v1/sinks/report", waiting, nil, http.StatusOK)
		status, text, err := harness.Try(t.Context(), p, http.MethodGet, "/metrics", nil)
		if err != nil || status != http.StatusOK {
			t.Fatalf("GET /metrics: status %d, %v", status, err)
		}
		body = text
		return strings.Contains(string(body), "queen_storage_topic_bytes{") && strings.Contains(string(body), "queen_consumergroup_idle_kept_messages{") &&
			strings.Contains(string(body), "queen_sink_waiting_seconds{")
	})
	const begin, end = "<!-- generated: metrics -->\n\n", "\n<!-- /generated -->"
	before, rest, _ := strings.Cut(text, begin)
	got, after, ok := strings.Cut(rest, end)
	switch want := metricsTable(string(body)); {
	case !ok:
		t.Fatalf("%s has no generated section", page)
	case *updateManual:
		if err := os.WriteFile(filepath.Join(repoRoot, page), []byte(before+begin+want+end+after), 0o600); err != nil {
			t.Fatal(err)
		}
	case got != want:
		t.Errorf("%s is out of date: run make golden. The broker has:\n%s", page, want)
	}
}
