package console

import (
	"fmt"
	"math"
	"strings"
	"time"
)

// The size of a chart's SVG viewBox.
const chartWidth, chartHeight = 600, 100

// chart is a time series, ready to be drawn.
type chart struct {
	Title, Scope, Unit string
	Latest             string
	Top, Middle, Span  string // axis labels
	Lines              []chartLine
	Tips               []chartTip
}

// chartLine is a run of samples without a gap.
type chartLine struct {
	Points      string
	Left, Right int
}

// chartTip is the area that shows a sample's value on hover.
type chartTip struct {
	X, Width int
	Text     string
}

func charts(samples []sample) []chart {
	return []chart{
		chart{Title: "Throughput", Scope: "this broker", Unit: "messages/s"}.plot(samples, func(before, s sample) float64 {
			return float64(s.written.Stored-before.written.Stored) / s.at.Sub(before.at).Seconds()
		}),
		chart{Title: "Consumer lag", Scope: "all groups", Unit: "messages"}.plot(samples, func(_, s sample) float64 {
			if !s.lagKnown {
				return math.NaN()
			}
			return float64(s.lag)
		}),
		chart{Title: "Duplicate rate", Scope: "this broker", Unit: "% of received"}.plot(samples, func(before, s sample) float64 {
			duplicates := s.written.Duplicates - before.written.Duplicates
			return 100 * float64(duplicates) / float64(max(duplicates+s.written.Stored-before.written.Stored, 1))
		}),
	}
}

// plot draws one value for each pair of consecutive samples. NaN leaves a gap.
func (c chart) plot(samples []sample, value func(before, s sample) float64) chart {
	values := make([]float64, len(samples))
	peak, span := 1.0, time.Minute
	for i := 1; i < len(samples); i++ {
		values[i] = value(samples[i-1], samples[i])
		if values[i] > peak {
			peak = values[i]
		}
		for span < samples[i].at.Sub(samples[1].at) {
			span += time.Minute
		}
	}
	top := axisTop(peak)
	c.Latest, c.Top, c.Middle, c.Span = "–", formatCompact(top), formatCompact(top/2), formatAge(span)

	width := int(chartWidth*sampleInterval/span) + 1
	for i := 1; i < len(samples); i++ {
		if math.IsNaN(values[i]) {
			c.Latest = "–"
			continue
		}
		x := chartWidth - int(chartWidth*samples[len(samples)-1].at.Sub(samples[i].at)/span)
		if i == 1 || math.IsNaN(values[i-1]) {
			c.Lines = append(c.Lines, chartLine{Left: x})
		}
		line := &c.Lines[len(c.Lines)-1]
		line.Points, line.Right = strings.TrimSpace(fmt.Sprintf("%s %d,%.1f", line.Points, x, chartHeight*(1-values[i]/top))), x
		c.Latest = formatCompact(values[i])
		c.Tips = append(c.Tips, chartTip{x - width/2, width, fmt.Sprintf("%s %s at %s UTC", c.Latest, c.Unit, samples[i].at.UTC().Format(time.TimeOnly))})
	}
	return c
}

// axisTop rounds a peak of at least 1 up to one significant digit.
func axisTop(peak float64) float64 {
	magnitude := math.Pow10(int(math.Log10(peak)))
	return math.Ceil(peak/magnitude) * magnitude
}
