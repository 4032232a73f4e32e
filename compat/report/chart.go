package main

import (
	"fmt"
	"html"
	"math"
	"slices"
	"strings"
)

// The chart's geometry, in pixels. Its axis is logarithmic, so that half and double look alike.
const (
	chartWidth, chartTop, chartRow = 880, 56, 26
	chartLabelEnd, chartOne        = 460, 670
	chartDoubling, chartDoublings  = 50, 3
)

// chart returns an SVG bar chart of the throughput ratios of the rows that ask for it, or "".
func chart(rows []row) string {
	rows = slices.DeleteFunc(slices.Clone(rows), func(r row) bool { return !r.chart })
	if len(rows) == 0 {
		return ""
	}
	x := func(ratio float64) float64 {
		return chartOne + chartDoubling*min(max(math.Log2(ratio), -chartDoublings), chartDoublings)
	}
	var b strings.Builder
	bottom := chartTop + chartRow*len(rows)
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" font-family="sans-serif" font-size="13" fill="#222">
<rect width="100%%" height="100%%" fill="#fff"/>
<text x="12" y="22" font-weight="bold">Queen's throughput as a multiple of River's or Kafka's</text>
`, chartWidth, bottom+12)
	for n := -chartDoublings; n <= chartDoublings; n++ {
		at, stroke := x(math.Exp2(float64(n))), "#ddd"
		if n == 0 {
			stroke = "#222"
		}
		fmt.Fprintf(&b, `<path d="M%.0f %dV%d" stroke="%s"/><text x="%.0f" y="%d" text-anchor="middle">%g</text>`+"\n",
			at, chartTop-4, bottom, stroke, at, chartTop-10, math.Exp2(float64(n)))
	}
	for i, r := range rows {
		y, ratio := chartTop+chartRow*i, r.result.Ratio.Throughput
		color, anchor, gap := "#2b7a4b", "start", 5.0
		if ratio < 1 {
			color, anchor, gap = "#b5542c", "end", -5
		}
		fmt.Fprintf(&b, `<text x="%d" y="%d" text-anchor="end">%s (%s)</text>`, chartLabelEnd, y+16, html.EscapeString(r.name), html.EscapeString(r.against.name))
		fmt.Fprintf(&b, `<rect x="%.0f" y="%d" width="%.0f" height="16" fill="%s"/>`, min(x(ratio), chartOne), y+4, math.Abs(x(ratio)-chartOne), color)
		fmt.Fprintf(&b, `<text x="%.0f" y="%d" text-anchor="%s">%.2f</text>`+"\n", x(ratio)+gap, y+16, anchor, ratio)
	}
	return b.String() + "</svg>\n"
}
