//go:build bench

package perf

import (
	"fmt"
	"strings"
)

var costColumns = []string{"step", "load", "msg/s", "broker µs/msg", "database µs/msg", "p50 ms", "p99 ms", "broker RSS MB", ""}

// costTable is a report in Markdown.
type costTable struct {
	title    string
	rows     [][]string
	progress func(...any) // if not nil, called for each new row
}

func (c *costTable) add(cells ...string) {
	c.rows = append(c.rows, cells)
	if c.progress != nil {
		c.progress(strings.Join(cells, " | "))
	}
}

// String renders the table. In idle rows, the CPU columns are percentages of one core.
func (c *costTable) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n\n| %s |\n|---|---|%s\n", c.title, strings.Join(costColumns, " | "), strings.Repeat("---:|", len(costColumns)-2))
	for _, r := range c.rows {
		fmt.Fprintf(&b, "| %s |\n", strings.Join(r, " | "))
	}
	return b.String()
}
