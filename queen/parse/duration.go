package parse

import (
	"math/big"
	"strconv"
	"strings"
	"time"
)

const (
	day          = 24 * time.Hour
	wantDuration = "a duration such as 500ms, 90s, 1h30m or 7d"
)

// Duration parses everything that [time.ParseDuration] does, and also days (24 hours), weeks,
// unit names and spaces: "7d", "1w 2d", "90 seconds".
func Duration(s string) (time.Duration, error) {
	s = strings.TrimSpace(s)
	if len(s) > quantityBytesMax {
		return 0, invalid(wantDuration, s, "is too long")
	}
	if d, err := time.ParseDuration(s); err == nil {
		return d, nil
	}
	if strings.Contains(s, ",") {
		return 0, invalid(wantDuration, s, commaCause)
	}
	rest, negative := strings.CutPrefix(s, "-")
	if !negative {
		rest = strings.TrimPrefix(rest, "+")
	}
	total := new(big.Int)
	for more := true; more; more = rest != "" {
		m := quantity.FindStringSubmatch(rest)
		if m == nil {
			return 0, invalid(wantDuration, s, "is not a number with a unit")
		}
		unit, cause := durationUnit(m[2])
		if cause != "" {
			return 0, invalid(wantDuration, s, cause)
		}
		total.Add(total, scale(m[1], int64(unit)))
		rest = rest[len(m[0]):]
	}
	if negative {
		total.Neg(total)
	}
	if !total.IsInt64() {
		return 0, invalid(wantDuration, s, "exceeds 292 years")
	}
	return time.Duration(total.Int64()), nil
}

// durationUnit returns the length of a unit, or the reason why it has none.
func durationUnit(name string) (unit time.Duration, cause string) {
	if name == "M" {
		return 0, "could mean minutes or months; write m for minutes, or use days"
	}
	switch strings.ToLower(name) {
	case "":
		return 0, "has no unit; add ms, s, m, h or d"
	case "ns":
		return time.Nanosecond, ""
	case "us", "µs", "μs":
		return time.Microsecond, ""
	case "ms", "millisecond", "milliseconds":
		return time.Millisecond, ""
	case "s", "sec", "secs", "second", "seconds":
		return time.Second, ""
	case "m", "min", "mins", "minute", "minutes":
		return time.Minute, ""
	case "h", "hr", "hrs", "hour", "hours":
		return time.Hour, ""
	case "d", "day", "days":
		return day, ""
	case "w", "week", "weeks":
		return 7 * day, ""
	case "mo", "mon", "mons", "month", "months", "y", "yr", "year", "years":
		return 0, "has no fixed length; use days"
	}
	return 0, "has an unknown unit"
}

// DurationIn parses a setting that is counted in unit, such as leaseSeconds, and returns the
// count. It accepts a plain integer, or a duration that is a multiple of unit.
func DurationIn(s string, unit time.Duration) (int64, error) {
	if n, err := strconv.ParseInt(strings.TrimSpace(s), 10, 64); err == nil {
		return n, nil
	}
	d, err := Duration(s)
	if err != nil {
		return 0, err
	}
	if d%unit != 0 {
		return 0, invalid("a multiple of "+unit.String(), s, "would have to be rounded")
	}
	return int64(d / unit), nil
}
