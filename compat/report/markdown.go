package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"queenmq/cmd/queen/bench"
)

// conditions describes a run. Each table states its own, because a run may measure only some tables.
type conditions struct{ machine, commit string }

func (l *lab) conditions(ctx context.Context) (conditions, error) {
	c := bench.Machine()
	if err := c.AskDatabase(ctx, l.db, l.dataDir); err != nil {
		return conditions{}, err
	}
	commit, err := exec.CommandContext(ctx, "git", "-C", l.root, "describe", "--always", "--dirty").Output()
	if err != nil {
		return conditions{}, fmt.Errorf("find the commit: %w", err)
	}
	version, _, _ := strings.Cut(c.PostgreSQL["server_version"], " ")
	machine := fmt.Sprintf("%d cores (%s), PostgreSQL %s", c.Cores, c.Processor, version)
	if c.Disk != nil {
		machine += fmt.Sprintf(", median fsync %.2f ms", c.Disk.FsyncP50MS)
	}
	return conditions{machine, strings.TrimSpace(string(commit))}, nil
}

// caption returns the line below a table.
func (l *lab) caption(t table, c conditions) string {
	method := cmp.Or(t.method, "ROUNDS pairs of "+l.duration.String())
	return fmt.Sprintf("<sub>Commit %s, %s, on %s.</sub>\n", c.commit, strings.ReplaceAll(method, "ROUNDS", strconv.Itoa(l.rounds)), c.machine)
}

// formatTable returns a table's Markdown.
func formatTable(t table, rows []row, figures []figure) string {
	var b strings.Builder
	if len(rows) > 0 {
		b.WriteString("| Load | Queen | Against | Ratio | Peak RSS |\n|---|---:|---|---:|---:|\n")
	}
	for _, r := range rows {
		// Ratios compare bytes, and a peer may write larger rows, so count its rate in Queen's records.
		queen, other := r.result.A.Median, r.result.B.Median
		other.RecordsPerSecond = queen.RecordsPerSecond * other.BytesPerSecond / queen.BytesPerSecond
		for _, m := range measuresOf(r.comparison) {
			fmt.Fprintf(&b, "| %s | %s | %s: %s | %s | %d MB |\n",
				r.name+m.suffix, m.value(queen), r.against.name, m.value(other), m.format(&r.result), r.result.peakRSS/1e6)
		}
	}
	if len(figures) > 0 {
		columns := t.columns
		if columns == nil {
			columns = []string{"Result"}
		}
		fmt.Fprintf(&b, "| Measure | %s |\n|---|%s\n", strings.Join(columns, " | "), strings.Repeat("---|", len(columns)))
	}
	for _, f := range figures {
		fmt.Fprintf(&b, "| %s | %s |\n", f.measure, f.result)
	}
	return b.String()
}

// measure is one line of a comparison.
type measure struct {
	suffix string
	value  func(bench.Round) string
	ratio  func(*bench.Ratio) (float64, bench.Spread)
}

func measuresOf(c comparison) []measure {
	if !c.latency {
		return []measure{{
			value: func(r bench.Round) string { return rounded(r.RecordsPerSecond/float64(max(c.records, 1))) + "/s" },
			ratio: func(r *bench.Ratio) (float64, bench.Spread) { return r.Throughput, r.ThroughputSpread },
		}}
	}
	return []measure{
		{", p50", func(r bench.Round) string { return fmt.Sprintf("%.1f ms", r.LatencyMS.P50) }, func(r *bench.Ratio) (float64, bench.Spread) { return *r.P50, *r.P50Spread }},
		{", p99", func(r bench.Round) string { return fmt.Sprintf("%.1f ms", r.LatencyMS.P99) }, func(r *bench.Ratio) (float64, bench.Spread) { return *r.P99, *r.P99Spread }},
	}
}

// format returns the median ratio and its range.
func (m measure) format(r *result) string {
	median, spread := m.ratio(r.Ratio)
	text := fmt.Sprintf("%.2f (%.2f–%.2f)", median, spread.Min, spread.Max)
	if r.Stalled > 0 {
		text += fmt.Sprintf(", %d stalled", r.Stalled)
	}
	return text
}

// ratioCell returns the median and the range of the ratios of the rounds.
func ratioCell(own, base []float64) string {
	ratios := make([]float64, len(own))
	for i := range ratios {
		ratios[i] = own[i] / base[i]
	}
	return fmt.Sprintf("%.2f (%.2f–%.2f)", median(ratios), slices.Min(ratios), slices.Max(ratios))
}

// rounded returns a rate with two significant digits and separated thousands.
func rounded(rate float64) string {
	rate, _ = strconv.ParseFloat(fmt.Sprintf("%.1e", rate), 64)
	text := fmt.Sprintf("%.0f", rate)
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}

// writeTable puts a table into the page.
func writeTable(root, name, text string) error {
	path := filepath.Join(root, "compat", "report", "RESULTS.md")
	old, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	page, err := replaceGenerated(string(old), name, text)
	if err != nil {
		return err
	}
	return os.WriteFile(path, []byte(page), 0o644)
}

// replaceGenerated replaces the text between the markers of a name.
func replaceGenerated(page, name, text string) (string, error) {
	at := regexp.MustCompile(`(?s)<!-- generated: ` + regexp.QuoteMeta(name) + ` -->\n(.*?)<!-- /generated -->`).FindStringSubmatchIndex(page)
	if at == nil {
		return "", fmt.Errorf("compat/report/RESULTS.md has no place for %q; add the lines <!-- generated: %s --> and <!-- /generated -->", name, name)
	}
	return page[:at[2]] + text + page[at[3]:], nil
}
