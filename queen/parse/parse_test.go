package parse

import (
	"strings"
	"testing"
	"time"
)

// check runs parse on valid inputs with their values, and on invalid inputs with a part of
// their errors.
func check[T comparable](t *testing.T, parse func(string) (T, error), valid map[string]T, invalid map[string]string) {
	t.Helper()
	for in, want := range valid {
		if got, err := parse(in); got != want || err != nil {
			t.Errorf("%q: got %v, %v; want %v", in, got, err, want)
		}
	}
	for in, want := range invalid {
		got, err := parse(in)
		if err == nil || !strings.HasPrefix(err.Error(), "must be ") || !strings.Contains(err.Error(), want) || len(err.Error()) > 300 {
			t.Errorf("%.80q: got %v, %v; want a short error with %q", in, got, err, want)
		}
	}
}

func TestDuration(t *testing.T) {
	t.Parallel()
	check(t, Duration, map[string]time.Duration{
		"0": 0, "1h30m": 90 * time.Minute, "7d": 168 * time.Hour, " 7D\r": 168 * time.Hour, "1.5d": 36 * time.Hour,
		"1w 2d": 216 * time.Hour, "90 Seconds": 90 * time.Second, "-1d12h": -36 * time.Hour, "+010d": 240 * time.Hour,
		"5\u00a0min": 5 * time.Minute,
	}, map[string]string{
		"": "not a number", "30": "no unit", "1h30": "no unit", "1M": "minutes or months", "1y": "use days", "1,5h": "comma",
		"3 parsecs": "unknown unit", "200000d": "292 years", "--1d": "not a number", strings.Repeat("1d", 999): "too long",
	})
	check(t, func(s string) (int64, error) { return DurationIn(s, time.Second) },
		map[string]int64{"60": 60, "-1": -1, "7d": 604800}, map[string]string{"1500ms": "multiple of 1s", "1.5": "no unit"})
}

func TestSize(t *testing.T) {
	t.Parallel()
	check(t, Size, map[string]int64{
		"-1": -1, "4096": 4096, "1GB": 1e9, "1gb": 1e9, "1 GiB": 1 << 30, "1.5MiB": 3 << 19, "2Gi": 2 << 30, "1.001kB": 1001, "0MB": 0,
		"010MB": 1e7, ".5kB": 500, "1.GB": 1e9, "5\u00a0B": 5,
	}, map[string]string{
		"": "neither", "1G": "1GB or 1GiB", "1,000": "comma", "1.5": "neither", "1.500B": "whole number", "-1GB": "positive",
		"1XB": "unknown unit", "9 bytes": "unknown unit", "99999999TB": "too large", "1GB2": "neither",
	})
	check(t, func(s string) (int64, error) { return SizeIn(s, 1<<20) },
		map[string]int64{"512": 512, "1GiB": 1024, "1GB": 953}, map[string]string{"10kB": "rounded to 0"})
}

func TestTime(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 12, 25, 1, 0, 0, 0, time.UTC)
	check(t, func(s string) (string, error) {
		at, err := Time(s, now)
		return at.UTC().Format(time.RFC3339Nano), err
	}, map[string]string{
		"2026-12-24T10:30:00+02:00":     "2026-12-24T08:30:00Z",
		"2026-12-24t10:30:00z":          "2026-12-24T10:30:00Z",
		"2026-12-24":                    "2026-12-24T00:00:00Z",
		"2026-12-24 10:30":              "2026-12-24T10:30:00Z",
		"2026-12-24 10:30:00.123456+01": "2026-12-24T09:30:00.123456Z",
		" 2026-12-24 10:30:00+05:30":    "2026-12-24T05:00:00Z",
		"2026-12-24 10:30:00 -0800":     "2026-12-24T18:30:00Z",
		"2026-12-24 10:30:00.5 UTC":     "2026-12-24T10:30:00.5Z",
		"1798108200001":                 "2026-12-24T10:30:00.001Z",
		"0":                             "1970-01-01T00:00:00Z",
		"NOW":                           "2026-12-25T01:00:00Z",
		"-1h":                           "2026-12-25T00:00:00Z",
		"+7d":                           "2027-01-01T01:00:00Z",
	}, map[string]string{
		"": "none of these", "1798108200": "append 000", "1798108200000000": "microseconds", "20261224103000": "or a date",
		"01/02/2026": "YYYY-MM-DD", "1h": "past or the future", "-5": "no unit", "2026-02-30": "not a valid date",
		"2026-12-24 10:30:00 CST": "time zone", "2026-12-24T10:30:00 01:00": "%2B", "2026-12-24 10:30 PM": "time zone",
	})
}

func TestKeywords(t *testing.T) {
	t.Parallel()
	check(t, Bool, map[string]bool{"True": true, "ON": true, "1": true, "FALSE": false, "no": false}, map[string]string{"": "true or false", "2": "true or false"})
	check(t, func(s string) (string, error) { return Keyword(s, "get", "getMany", "put") },
		map[string]string{"GETMANY": "getMany", "put ": "put"}, map[string]string{"ge": "must be get, getMany or put"})
}

func TestAddresses(t *testing.T) {
	t.Parallel()
	check(t, func(s string) (string, error) { return HostPort(s, "kafka", "plaintext") },
		map[string]string{"h:1": "h:1", "PLAINTEXT://:9092": ":9092", "kafka://[::1]:1/": "[::1]:1"},
		map[string]string{"ssl://h:1": "kafka or plaintext", "kafka://u:p@h:1": "only a host", "kafka://h:1/x": "only a host", "kafka://": "only a host"})
	check(t, BaseURL, map[string]string{
		"h:1": "http://h:1", ":1": "http://127.0.0.1:1", "[::1]:1/": "http://[::1]:1", "HTTPS://h/queen/": "https://h/queen",
	}, map[string]string{"": "HOST:PORT", "h": "HOST:PORT", "ftp://h": "HOST:PORT", "http:/h": "HOST:PORT", "http://h?a": "HOST:PORT"})
}

// Text that the standard library accepts keeps its meaning, and no text causes a panic.
func FuzzStandardFormsKeepTheirMeaning(f *testing.F) {
	for _, s := range []string{"1h2.5m", "2026-12-24T1:30:00,5+02:00", "1.GB", "-.5d"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		_, _ = Size(s)
		d, err := Duration(s)
		if want, bad := time.ParseDuration(s); bad == nil && len(s) <= quantityBytesMax && (err != nil || d != want) {
			t.Errorf("Duration(%q) = %v, %v; want %v", s, d, err, want)
		}
		at, err := Time(s, time.Time{})
		if want, bad := time.Parse(time.RFC3339, s); bad == nil && (err != nil || !at.Equal(want)) {
			t.Errorf("Time(%q) = %v, %v; want %v", s, at, err, want)
		}
	})
}
