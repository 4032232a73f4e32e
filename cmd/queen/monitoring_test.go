//go:build release

package main

import (
	"encoding/json"
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/broker"
	"queenmq/compat/testkit/poll"
	"queenmq/queen/client"
)

// submatches returns the first group of each match.
func submatches(pattern, text string) (found []string) {
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		found = append(found, m[1])
	}
	return found
}

// unknownNames returns the metrics and labels in a PromQL expression that a scrape lacks.
func unknownNames(expr, scrape string) (unknown []string) {
	const grouping = `\b(?:by|without|on|ignoring) \(([^)]*)\)`
	labels := []string{"job", "instance"} // added by Prometheus, like the metric up
	operands := regexp.MustCompile(grouping+`|\{[^}]*\}|\[[^\]]*\]|\w+\(|\b(sum|min|max|and|or|unless|up)\b`).ReplaceAllString(expr, " ")
	for _, metric := range submatches(`\b([a-zA-Z_]\w*)`, operands) {
		sample := regexp.MustCompile(`(?m)^` + metric + `[{ ].*`).FindString(scrape)
		if sample == "" {
			unknown = append(unknown, metric)
		}
		labels = append(labels, submatches(`(\w+)="`, sample)...)
	}
	grouped := submatches(`(\w+)`, strings.Join(submatches(grouping, expr), ","))
	for _, label := range append(grouped, submatches(`(\w+)[=!~]+"`, expr)...) {
		if !slices.Contains(labels, label) {
			unknown = append(unknown, label)
		}
	}
	return unknown
}

// monitoringQueries returns the expressions of the alert rules and the dashboard.
func monitoringQueries(t *testing.T) []string {
	t.Helper()
	read := func(name string) []byte {
		text, err := os.ReadFile("packaging/monitoring/" + name)
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	alerts := string(read("alerts.yml"))
	queries := submatches(`(?s)expr: (.*?)\n +for:`, alerts)
	var dashboard struct {
		Panels     []struct{ Targets []struct{ Expr string } }
		Templating struct{ List []struct{ Query string } }
	}
	if err := json.Unmarshal(read("dashboard.json"), &dashboard); err != nil || len(dashboard.Panels) == 0 || len(queries) != strings.Count(alerts, "- alert:") {
		t.Fatalf("found %d panels and %d alerts: %v", len(dashboard.Panels), len(queries), err)
	}
	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			queries = append(queries, target.Expr)
		}
	}
	for _, variable := range dashboard.Templating.List {
		queries = append(queries, submatches(`label_values\((.*), \w+\)`, variable.Query)...)
	}
	return queries
}

func TestDashboardAndAlertsNameExistingMetrics(t *testing.T) {
	t.Parallel()
	dir := openTempDir(t)
	b := serve(t, dir, "--metrics-series-max=16", "--max-storage=1GB", "--object-store=file://"+t.TempDir())
	defer b.end(t, syscall.SIGTERM)
	url := "http://" + readyPattern.FindStringSubmatch(b.ready)[2]
	run := func(line string) string {
		code, stdout, log := runQueen(append(strings.Fields(line), "--url", url)...)
		if code != 0 {
			t.Fatal(log)
		}
		return stdout
	}
	run("queue set orders maxDeliveries=5 retentionSeconds=1")
	run("push orders 1 --id old")
	poll.Until(t, "a job expires", func() bool { return strings.Contains(run("job get orders old"), "expired") })
	run("queue set orders onLastFailure=hold retryLimit=0 retentionSeconds=0")
	run("push orders 1 --id a")
	run("ack 1 a --status failed --lease " + regexp.MustCompile(`"leaseId":"(.+?)"`).FindStringSubmatch(run("pop orders"))[1])
	run("queue set orders deleteCompleted=true")
	run("pop orders --group ahead --auto-ack")
	pg, err := broker.Postgres(dir)
	if err != nil {
		t.Fatal(err)
	}
	conn, err := pgx.Connect(t.Context(), pg.URL())
	if err == nil { // a group that has not read the queue for an hour
		defer conn.Close(t.Context())
		_, err = conn.Exec(t.Context(), `UPDATE queen.log_segments SET created_at = created_at - interval '1h';
			INSERT INTO queen.subscriptions (queue_id, group_name, created_at) SELECT id, 'idle', '-infinity' FROM queen.queues`)
	}
	if err != nil {
		t.Fatal(err)
	}
	api, err := client.New(client.Config{URL: url})
	if err != nil {
		t.Fatal(err)
	}
	defer api.Close()
	const waiting = `{"topic":"orders","consumerGroup":"sink","instance":"00000000-0000-0000-0000-000000000001","waits":[{"reason":"why"}]}`
	var scrape string
	// On a slow machine, the first scrape returns before PostgreSQL has been read.
	poll.Until(t, "a scrape with the topics and the use of storage", func() bool {
		if _, err := api.Do(t.Context(), http.MethodPost, "/api/v1/sinks/report", []byte(waiting)); err != nil {
			t.Fatal(err)
		}
		res, err := http.Get(url + "/metrics")
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(res.Body)
		res.Body.Close()
		if err != nil {
			t.Fatal(err)
		}
		scrape = string(body)
		return strings.Contains(scrape, "\nqueen_consumergroup_idle_kept_messages{") && strings.Contains(scrape, "\nqueen_storage_free_bytes ") &&
			strings.Contains(scrape, "\nqueen_sink_waiting_seconds{")
	})
	if n := strings.Count(scrape, `topic="orders"`); n > 16 {
		t.Errorf("%d series with a topic label, want at most the limit of 16", n)
	}
	if got := unknownNames(`max by (queue) (rate(typo[5m]) + queen_topics{kind="x"})`, scrape); !slices.Equal(got, []string{"typo", "queue", "kind"}) {
		t.Errorf("the check found %q in a wrong query", got)
	}
	for _, expr := range monitoringQueries(t) {
		if unknown := unknownNames(expr, scrape); unknown != nil {
			t.Errorf("the broker does not export %q, used in %s", unknown, expr)
		}
	}
}
