//go:build release

package main

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"queenmq/cmd/queen/internal/benchcmd"
	"queenmq/store/storetest"
)

// runBenchLongEnough runs a benchmark with short rounds. It retries with longer rounds if
// the machine is so busy that no request completes.
func runBenchLongEnough(duration string, args ...string) (code int, out, log string) {
	for _, d := range []string{duration, "5s", "60s"} {
		code, out, log = runQueen(append([]string{"bench"}, append(args, "--duration="+d)...)...)
		if !strings.Contains(log, "no request completed") {
			break
		}
	}
	return code, out, log
}

func TestBenchBaselineEndToEnd(t *testing.T) {
	t.Parallel()
	code, out, log := runBenchLongEnough("20ms", "baseline", "--database-url", storetest.URL(t), "--rounds=2", "--row=4096", "--verify", "-o", "json")
	var report struct {
		A struct {
			Rounds   []struct{ Bytes int }
			Verified struct{ Acknowledged, Read int }
		}
		Conditions struct{ PostgreSQL map[string]string }
	}
	if err := json.Unmarshal([]byte(out), &report); code != 0 || err != nil {
		t.Fatalf("code %d, stdout %q (%v), stderr %q", code, out, err, log)
	}
	a := report.A
	if len(a.Rounds) != 2 || a.Rounds[0].Bytes%4096 != 0 || a.Verified.Read == 0 || a.Verified.Read != a.Verified.Acknowledged {
		t.Errorf("report %+v, want two rounds of rows, all verified", report)
	}
	if report.Conditions.PostgreSQL["fsync"] == "" {
		t.Error("conditions lack the database's settings")
	}
}

// Both targets are verified and no temporary files remain.
func TestBenchServesItsOwnBroker(t *testing.T) {
	t.Setenv(mainVar, "1") // the broker is this test binary
	temp := openTempDir(t)
	t.Setenv("TMPDIR", temp)
	code, out, log := runBenchLongEnough("3s", "produce", "--serve", "--vs=baseline", "--row=65536", "--rounds=1", "--partitions=3", "--verify", "-o", "json")
	var report struct {
		Ratio struct{ Throughput float64 }
		A, B  struct {
			Verified struct{ Acknowledged, Read int }
		}
	}
	if err := json.Unmarshal([]byte(out), &report); code != 0 || err != nil {
		t.Fatalf("code %d, stdout %q (%v), stderr %q", code, out, err, log)
	}
	if report.Ratio.Throughput <= 0 || report.A.Verified.Read == 0 || report.B.Verified.Read == 0 ||
		report.A.Verified.Read != report.A.Verified.Acknowledged {
		t.Errorf("report %+v, want a ratio, and both sides verified", report)
	}
	assertNoTempDirs(t, temp)
}

func assertNoTempDirs(t *testing.T, temp string) {
	t.Helper()
	left, err := os.ReadDir(temp)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range left {
		if strings.HasPrefix(e.Name(), "queen-bench-") {
			t.Errorf("%s was left behind", e.Name())
		}
	}
}

// verifiedReport holds the report fields that these tests check.
type verifiedReport struct {
	Ratio *struct{ Throughput, P50, P99 float64 }
	A     verifiedSide
	B     *verifiedSide
}

type verifiedSide struct {
	Rounds []struct {
		Records    int
		LatencyMS  *struct{ P50 float64 }
		SentLateMS *struct{ P99 float64 }
	}
	Verified struct{ Acknowledged, Read int }
}

func (s *verifiedSide) good() bool {
	return len(s.Rounds) == 1 && s.Rounds[0].Records > 0 && s.Verified.Read > 0 && s.Verified.Read == s.Verified.Acknowledged
}

// Runs the workloads briefly with --verify, sharing one broker.
func TestBenchWorkloadsEndToEnd(t *testing.T) {
	t.Setenv(mainVar, "1") // the broker is this test binary
	temp := openTempDir(t)
	t.Setenv("TMPDIR", temp)
	child, err := benchcmd.StartBroker(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	run := func(duration string, args ...string) (r verifiedReport) {
		t.Helper()
		code, out, log := runBenchLongEnough(duration, append(args, "--rounds=1", "--verify", "-o", "json")...)
		if err := json.Unmarshal([]byte(out), &r); code != 0 || err != nil {
			t.Errorf("queen bench %v: code %d, stdout %q (%v), stderr %q", args, code, out, err, log)
			return r
		}
		if !r.A.good() || r.B != nil && (!r.B.good() || r.Ratio == nil || r.Ratio.Throughput <= 0 || r.Ratio.P50 <= 0 || r.Ratio.P99 <= 0) {
			t.Errorf("queen bench %v: %s\nwant both sides verified, and ratios", args, out)
		}
		return r
	}
	e2e := run("200ms", "e2e", "--brokers="+child.KafkaAddr, "--vs="+child.KafkaAddr, "--rate=500", "--partitions=3", "--clients=2")
	for _, side := range []*verifiedSide{&e2e.A, e2e.B} {
		// The record count follows from the rate, regardless of machine load.
		if r := side.Rounds[0]; r.Records%100 != 0 || r.LatencyMS == nil || r.SentLateMS == nil {
			t.Errorf("e2e %+v, want 500 records a second, with latency", r)
		}
	}
	run("200ms", "txn", "--brokers="+child.KafkaAddr, "--visibility", "--partitions=3", "--clients=2")
	run("100ms", "share", "--brokers="+child.KafkaAddr, "--messages=1000", "--clients=2")
	run("100ms", "share", "--protocol=http", "--http="+child.HTTPAddr, "--messages=200", "--batch=10", "--work=1ms", "--clients=2", "--vs-clients=1")
	run("100ms", "pop", "--http="+child.HTTPAddr, "--messages=1000", "--clients=2", "--partitions=2")
	run("100ms", "push", "--http="+child.HTTPAddr, "--data-dir="+child.DataDir, "--vs=rows", "--batch=10", "--clients=2")
	run("100ms", "push", "--engine", "--vs=rows", "--clients=2")
	code, out, log := runBenchLongEnough("200ms", "kafka", "--brokers="+child.KafkaAddr, "--vs="+child.KafkaAddr, "--rounds=1", "--verify",
		"--loads=e2e", "--sizes=100", "--partition-counts=3", "--flushes=append", "--rate=500")
	if want := "\n| e2e | 100 B | 3 | none | each append | p50 "; code != 0 || !strings.Contains(out, want) {
		t.Errorf("queen bench kafka: code %d, stdout %q, stderr %q, want %q", code, out, log, want)
	}
	if err := child.Stop(); err != nil {
		t.Error(err)
	}
	assertNoTempDirs(t, temp)
}
