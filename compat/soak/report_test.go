//go:build soak

package soak

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
)

// report returns a table with the upper end of each quarter's band, and the measures that grow. The
// table leaves out the tables and indexes that stay small.
func report(series map[measure][]float64) (table string, growing []string) {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "MEASURE\tUNIT\tQ1\tQ2\tQ3\tQ4\tTREND")
	small := 0
	for _, m := range slices.SortedFunc(maps.Keys(series), func(a, b measure) int {
		return cmp.Or(cmp.Compare(a.name, b.name), cmp.Compare(a.subject, b.subject))
	}) {
		values, trend := series[m], "level"
		switch {
		case len(values) < 4:
			fmt.Fprintf(w, "%s\t%s\t\t\t\t\ttoo few samples\n", m.subject, m.name)
			continue
		case m.grows(values):
			trend, growing = "GROWS", append(growing, fmt.Sprintf("%s (%s)", m.subject, m.name))
		case (m.kind == relationSize || m.kind == liveRows) && slices.Max(values) <= 4*m.amount:
			small++
			continue
		}
		decimals := 0
		if m.kind == latency || m.kind == heap {
			decimals = 1
		}
		fmt.Fprintf(w, "%s\t%s\t", m.subject, m.name)
		for q := 1; q <= 4; q++ {
			fmt.Fprintf(w, "%.*f\t", decimals, m.quarter(values, q).high/m.unit)
		}
		fmt.Fprintln(w, trend)
	}
	_ = w.Flush() // a strings.Builder does not fail
	fmt.Fprintf(&b, "%d more sizes and row counts are small and level", small)
	return b.String(), growing
}
