package console

import (
	"fmt"
	"html/template"
	"math"
	"reflect"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"queenmq/queen/queentype"
)

var templateFuncs = template.FuncMap{
	"number":         formatNumber,
	"bytes":          formatBytes,
	"time":           formatTime,
	"age":            formatAge,
	"pendingAge":     pendingAge,
	"errorLines":     errorLines,
	"wholeError":     func(s string) string { return errorText(s, valueBytes) },
	"resultText":     func(result []byte) string { return excerpt([]byte(indentJSON(string(result))), 2*valueBytes) },
	"internal":       queentype.IsInternalTopic,
	"since":          time.Since,
	"until":          time.Until,
	"partitionCount": partitionCountOf,
	"plural":         plural,
	"ranges":         formatRanges,
	"groupKind":      queentype.DescribeKind,
	"groupLabel":     groupLabel,
	"groupName":      groupName,
	"timerCount":     formatTimerCount,
	"field":          func(s string) string { return excerpt([]byte(s), fieldBytes) },
	"words":          strings.Fields,
	"seconds":        func(n int) string { return queentype.FormatExact(int64(n)*1000, queentype.MillisecondUnits) },
	"shownRetention": queentype.ShownRetention,
	"millis":         func(n int64) string { return queentype.FormatExact(n, queentype.MillisecondUnits) },
}

// formatNumber adds thousands separators to an integer of any type.
func formatNumber(n any) string {
	return humanize.Comma(reflect.ValueOf(n).Convert(reflect.TypeFor[int64]()).Int())
}

func plural(n any, noun string) string {
	if s := formatNumber(n); s != "1" {
		return s + " " + noun + "s"
	}
	return "1 " + noun
}

func formatBytes(n int64) string { return humanize.IBytes(uint64(max(n, 0))) }

// formatCompact abbreviates a number for a chart, as in "1.5k".
func formatCompact(v float64) string {
	prefix := ""
	if v >= 1000 { // a fraction would get the prefix m
		v, prefix = humanize.ComputeSI(v)
	}
	return humanize.Ftoa(math.Round(v*10)/10) + prefix
}

func formatTime(t time.Time) string {
	if t.IsZero() {
		return "–"
	}
	return t.UTC().Format(time.DateTime)
}

// formatAge rounds down to one or two units.
func formatAge(d time.Duration) string {
	switch s := int64(max(d, 0).Seconds()); {
	case s < 60:
		return fmt.Sprintf("%ds", s)
	case s < 3600:
		return fmt.Sprintf("%dm", s/60)
	case s < 86400:
		return fmt.Sprintf("%dh %dm", s/3600, s/60%60)
	default:
		return fmt.Sprintf("%dd %dh", s/86400, s/3600%24)
	}
}

// pendingAge returns the age of a group's oldest pending message. The time for which it has been due
// is only a lower bound, because that starts again with each retry.
func pendingAge(stored time.Time, due time.Duration) time.Duration {
	if stored.IsZero() {
		return due
	}
	return max(due, time.Since(stored))
}

// errorText is excerpt for an error, which is never shown in hex.
func errorText(text string, limit int) string {
	return excerpt([]byte(escapeInvisible(strings.ToValidUTF8(text, "\ufffd"))), limit)
}

// errorLines returns the first line of an error, and the last if it has several. A traceback may name
// the cause in either.
func errorLines(text string) []string {
	all := strings.Split(strings.TrimSpace(text), "\n")
	line := func(i int) string { return errorText(strings.TrimSpace(all[i]), fieldBytes) }
	switch len(all) {
	case 1:
		return []string{line(0)}
	case 2:
		return []string{line(0), line(1)}
	}
	return []string{line(0), "… " + line(len(all)-1)}
}

var byteUnits = []queentype.ExactUnit{
	{Size: 1 << 30, Suffix: "GiB"}, {Size: 1e9, Suffix: "GB"}, {Size: 1 << 20, Suffix: "MiB"}, {Size: 1e6, Suffix: "MB"}, {Size: 1 << 10, Suffix: "KiB"},
}

// formatRanges abbreviates sorted numbers, as in "0–3, 7".
func formatRanges(numbers []int32) string {
	var parts []string
	for len(numbers) > 0 {
		n := 1
		for n < len(numbers) && numbers[n] == numbers[n-1]+1 {
			n++
		}
		part := fmt.Sprint(numbers[0])
		if n > 1 {
			part += fmt.Sprint("–", numbers[n-1])
		}
		parts, numbers = append(parts, part), numbers[n:]
	}
	return strings.Join(parts, ", ")
}
