package main

import (
	"bufio"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"queenmq/cmd/queen/bench"
)

func TestThePageHasAPlaceForEachTableAndNoOther(t *testing.T) {
	page, err := os.ReadFile("RESULTS.md")
	if err != nil {
		t.Fatal(err)
	}
	var want []string
	for _, table := range tables() {
		want = append(want, table.name)
	}
	var got []string
	for _, m := range regexp.MustCompile(`<!-- generated: (\w+) -->`).FindAllSubmatch(page, -1) {
		got = append(got, string(m[1]))
	}
	if !slices.Equal(got, want) {
		t.Errorf("the page has %v, want %s", got, want)
	}
}

func TestTablesAreSelectedByTheirWholeNames(t *testing.T) {
	if got, err := selectTables("sink,jobs"); err != nil || len(got) != 2 || got[0].name != "sink" || got[1].name != "jobs" {
		t.Errorf("got %v, %v", got, err)
	}
	if _, err := selectTables("jobs,sin"); err == nil || !strings.Contains(err.Error(), "sqljobs") {
		t.Errorf("got %v, want an error that lists the tables", err)
	}
}

func TestATableIsWrittenBetweenItsMarkers(t *testing.T) {
	root := t.TempDir()
	path := filepath.Join(root, "compat", "report", "RESULTS.md")
	const page = "text\n<!-- generated: small -->\nold\n<!-- /generated -->\n"
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(page), 0o644); err != nil {
		t.Fatal(err)
	}
	measured := result{peakRSS: 70e6, Outcome: bench.Outcome{
		A: bench.SideReport{Median: bench.Round{RecordsPerSecond: 12_345_678, BytesPerSecond: 123_456_780}},
		B: &bench.SideReport{Median: bench.Round{RecordsPerSecond: 240, BytesPerSecond: 240_000_000}}, Stalled: 1,
		Ratio: &bench.Ratio{Throughput: 0.5, ThroughputSpread: bench.Spread{Min: 0.25, Max: 2}},
	}}
	small := table{name: "small"}
	rows := []row{{comparison: comparison{name: "Push", against: riverPeer, records: 10}, result: measured}}
	if err := writeTable(root, small.name, formatTable(small, rows, nil)); err != nil {
		t.Fatal(err)
	}
	got, _ := os.ReadFile(path)
	if want := `text
<!-- generated: small -->
| Load | Queen | Against | Ratio | Peak RSS |
|---|---:|---|---:|---:|
| Push | 1,200,000/s | River: 2,400,000/s | 0.50 (0.25–2.00), 1 stalled | 70 MB |
<!-- /generated -->
`; string(got) != want {
		t.Errorf("the page is\n%s\nwant\n%s", got, want)
	}
	if err := writeTable(root, "other", ""); err == nil {
		t.Error("a table without markers was accepted")
	}
}

func TestPgbenchLatenciesAreSortedMilliseconds(t *testing.T) {
	got, err := pgbenchLatencies("3 1 12500 0 1799036400 52113 9000\n0 1 1250 0 1799036400 61020 80\n")
	if err != nil || !slices.Equal(got, []float64{1.25, 12.5}) {
		t.Errorf("got %v, %v", got, err)
	}
	for _, log := range []string{"", "0 1 failed 0 1799036400 61020 80\n"} {
		if got, err := pgbenchLatencies(log); err == nil {
			t.Errorf("the log %q gave %v, want an error", log, got)
		}
	}
}

func TestTheProxyDelaysResponses(t *testing.T) {
	const delay = 50 * time.Millisecond
	socket := filepath.Join(t.TempDir(), "s")
	server, err := new(net.ListenConfig).Listen(t.Context(), "unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	go func() {
		if c, err := server.Accept(); err == nil {
			defer c.Close()
			line, _ := bufio.NewReader(c).ReadString('\n')
			_, _ = c.Write([]byte("re " + line))
		}
	}()
	proxy, err := startDelayProxy(t.Context(), socket, delay)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = proxy.Close() }()
	c, err := new(net.Dialer).DialContext(t.Context(), "tcp", proxy.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	began := time.Now()
	_, _ = c.Write([]byte("a\n"))
	if line, err := bufio.NewReader(c).ReadString('\n'); line != "re a\n" || time.Since(began) < delay {
		t.Errorf("%q, %v after %v", line, err, time.Since(began))
	}
}
