package parse

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const wantTime = "a time such as 2026-01-02T03:04:05Z, 2026-01-02, -1h or epoch milliseconds"

// Epoch milliseconds are accepted from 1973 to 5138. Present-day timestamps in seconds or
// microseconds lie outside this range, so they cannot be misread.
const (
	epochMillisMin = 1e11
	epochMillisMax = 1e14
)

var (
	// timestamp captures the date, the hours and minutes, the seconds and the zone.
	timestamp = regexp.MustCompile(`^(\d{4}-\d\d-\d\d)(?:[Tt ](\d\d?:\d\d)(:\d\d(?:[.,]\d+)?)? ?(.*))?$`)
	localDate = regexp.MustCompile(`^\d\d?[/.-]\d\d?[/.-]\d\d`)
)

// Time parses a point in time:
//
//	2026-12-24T10:30:00Z         RFC 3339
//	2026-12-24 10:30:00.123+01   as psql prints it
//	2026-12-24 10:30, 2026-12-24 UTC
//	1798108200000                milliseconds since 1970
//	now, -1h, +7d                relative to now
func Time(s string, now time.Time) (time.Time, error) {
	s = strings.TrimSpace(s)
	if m := timestamp.FindStringSubmatch(s); m != nil {
		return calendarTime(s, m[1]+"T"+cmp.Or(m[2], "00:00")+cmp.Or(m[3], ":00"), m[4])
	}
	if strings.EqualFold(s, "now") {
		return now, nil
	}
	if n, err := strconv.ParseUint(s, 10, 64); err == nil {
		return epochTime(s, n)
	}
	d, err := Duration(s)
	signed := strings.HasPrefix(s, "-") || strings.HasPrefix(s, "+")
	switch {
	case signed && err != nil:
		return time.Time{}, err
	case signed:
		return now.Add(d), nil
	case err == nil:
		return time.Time{}, invalid(wantTime, s, "could be in the past or the future; start it with - or + (%2B in a URL)")
	case localDate.MatchString(s):
		return time.Time{}, invalid(wantTime, s, "has a day and month order that depends on the country; write YYYY-MM-DD")
	}
	return time.Time{}, invalid(wantTime, s, "has none of these forms")
}

// calendarTime parses the parts of s that timestamp matched.
func calendarTime(s, local, zone string) (time.Time, error) {
	const layout = "2006-01-02T15:04:05"
	t, err := time.Parse(layout, local)
	if err != nil {
		return time.Time{}, invalid(wantTime, s, "is not a valid date and time of day")
	}
	switch strings.ToUpper(zone) {
	case "", "Z", "UTC", "GMT":
		return t, nil
	}
	for _, offset := range []string{"-07:00", "-07", "-0700", "-07:00:00"} {
		if t, err := time.Parse(layout+" "+offset, local+" "+zone); err == nil {
			return t, nil
		}
	}
	return time.Time{}, invalid(wantTime, s, "has an unknown or ambiguous time zone; use Z or an offset such as +01:00 (%2B01:00 in a URL)")
}

func epochTime(s string, n uint64) (time.Time, error) {
	switch {
	case n != 0 && n < epochMillisMin:
		return time.Time{}, invalid(wantTime, s, "is too small for milliseconds; if it counts seconds, append 000")
	case n >= epochMillisMax:
		return time.Time{}, invalid(wantTime, s, "is too large for milliseconds; it may count microseconds or nanoseconds")
	}
	if _, err := time.Parse("20060102150405", s); err == nil {
		return time.Time{}, invalid(wantTime, s, "could be milliseconds or a date; write YYYY-MM-DD HH:MM:SS")
	}
	return time.UnixMilli(int64(n)).UTC(), nil
}
