package sink

import (
	"bytes"
	"fmt"
	"math/big"
	"regexp"
	"strconv"
	"time"

	"github.com/shopspring/decimal"
)

const day = 24 * time.Hour

// EpochUnits has the units in which bare numbers can count time, by their names in --epoch.
var EpochUnits = map[string]time.Duration{"days": day, "s": time.Second, "ms": time.Millisecond, "us": time.Microsecond, "ns": time.Nanosecond}

// timeKind is the meaning of a number that counts a unit of time.
type timeKind uint8

const (
	anInstant  timeKind = iota + 1 // since 1970, in UTC
	aDate                          // the same, in whole days
	aTimeOfDay                     // since midnight
	aDuration
)

// timeText returns PostgreSQL's input for a JSON number of units.
func timeText(kind timeKind, unit time.Duration, number []byte) ([]byte, error) {
	seconds, nanos, ok := secondsOf(number, unit)
	switch {
	case !ok:
		return nil, fmt.Errorf("%.40s is out of range for a time", number)
	case kind == aDuration:
		return fmt.Appendf(nil, "%s seconds", decimal.New(seconds, 0).Add(decimal.New(nanos, -9))), nil
	case kind == aTimeOfDay && seconds >= 0:
		return fmt.Appendf(nil, "%02d:%02d:%02d.%09dZ", seconds/3600, seconds/60%60, seconds%60, nanos), nil
	case kind == aTimeOfDay:
		return nil, fmt.Errorf("%s is before midnight, so it is no time of day", number)
	case kind == aDate && (seconds%86400 != 0 || nanos != 0):
		return nil, fmt.Errorf("%s is not a whole number of days in the unit that --epoch states; if it counts days, pass --epoch COLUMN=days", number)
	}
	at, layout := time.Unix(seconds, nanos).UTC(), time.RFC3339Nano
	if kind == aDate {
		layout = time.DateOnly
	}
	if at.Year() < 1 { // PostgreSQL has no year 0
		return append(at.AppendFormat(fmt.Appendf(nil, "%04d", 1-at.Year()), layout[len("2006"):]), " BC"...), nil
	}
	return at.AppendFormat(make([]byte, 0, 32), layout), nil
}

// secondsMax is beyond every date of PostgreSQL.
const secondsMax = 1 << 48

// secondsOf converts a number of units. The nanoseconds are never negative.
func secondsOf(number []byte, unit time.Duration) (seconds, nanos int64, ok bool) {
	if n, err := strconv.ParseInt(string(number), 10, 64); err == nil && unit <= time.Second {
		perSecond := int64(time.Second / unit)
		at := time.Unix(n/perSecond, n%perSecond*int64(unit))
		return at.Unix(), int64(at.Nanosecond()), n/perSecond > -secondsMax && n/perSecond < secondsMax
	}
	d, ok := parseNumber(number)
	whole, rest := new(big.Int).DivMod(d.Mul(decimal.New(int64(unit), 0)).Round(0).BigInt(), big.NewInt(int64(time.Second)), new(big.Int))
	return whole.Int64(), rest.Int64(), ok && whole.CmpAbs(big.NewInt(secondsMax)) < 0
}

// parseNumber reads a JSON number, unless computing with it would take long.
func parseNumber(number []byte) (_ decimal.Decimal, ok bool) {
	const digitsMax = 400
	if len(number) > digitsMax {
		return decimal.Zero, false
	}
	d, err := decimal.NewFromString(string(number))
	if err != nil || d.Exponent() > digitsMax || d.Exponent() < -digitsMax {
		return decimal.Zero, false
	}
	return d, true
}

var (
	// bareNumber matches a number in a string, which is how Protobuf's 64-bit integers are written.
	bareNumber = regexp.MustCompile(`^ *[-+]?(\d+\.?\d*|\.\d+)([eE][-+]?\d+)? *$`)
	// yearLast matches a date such as 01/02/2026, which PostgreSQL reads by the session's DateStyle.
	yearLast = regexp.MustCompile(`^ *\d\d?[-/.]\d\d?[-/.]`)
	// expandedYear matches the start of a date in ISO 8601 that is before the year 1 or after 9999.
	expandedYear = regexp.MustCompile(`^([-+]\d{4,9}|0000)-\d\d-\d\d`)
	// zoneAfterOffset matches the end of Java's ZonedDateTime, such as +02:00[Europe/Helsinki].
	zoneAfterOffset = regexp.MustCompile(`(Z|[-+]\d\d:\d\d(:\d\d)?)\[[^\]]+\]$`)
)

// startsWithYear reports whether text starts like 2026-.
func startsWithYear(text []byte) bool {
	return len(text) > 4 && text[4] == '-' && len(bytes.TrimLeft(text[:4], "0123456789")) == 0
}

// timeInput returns PostgreSQL's input for a value in a column of a date, a time or an interval.
func (c *column) timeInput(value []byte) ([]byte, error) {
	text := value
	if isString(value) {
		text = unquote(value)
	}
	switch {
	case isString(value) && startsWithYear(text) && !bytes.HasPrefix(text, []byte("0000")):
	case c.Category == "D" && expandedYear.Match(text):
		text = withEra(text)
	case isString(value) && c.unit == 0 && c.timeKind() == aDate && len(text) == len("YYYYMMDD") && bytes.IndexFunc(text, notDigit) < 0:
	case bareNumber.Match(text):
		return c.epochInput(bytes.TrimSpace(text))
	case !isString(value):
		return nil, fmt.Errorf("it takes a time as a string in ISO 8601, which %.40s is not", value)
	case c.Category == "D" && yearLast.Match(text):
		return nil, fmt.Errorf("it takes a date as YYYY-MM-DD. In %.40s, the day or the month could be first", value)
	}
	if bytes.HasSuffix(text, []byte("]")) {
		text = zoneAfterOffset.ReplaceAll(text, []byte("$1"))
	}
	return text, nil
}

// withEra rewrites an expandedYear for PostgreSQL, which has no year 0.
func withEra(text []byte) []byte {
	if infinite := infiniteTexts[string(text)]; infinite != "" {
		return []byte(infinite)
	}
	digits := expandedYear.FindSubmatch(text)[1]
	year, _ := strconv.Atoi(string(digits))
	if year < 1 {
		return fmt.Appendf(nil, "%04d%s BC", 1-year, zoneAfterOffset.ReplaceAll(text[len(digits):], []byte("$1")))
	}
	return fmt.Appendf(nil, "%04d%s", year, text[len(digits):])
}

func notDigit(r rune) bool { return r < '0' || r > '9' }

// epochInput is timeInput for a bare number. PostgreSQL would read 120000 as noon, or as seconds.
func (c *column) epochInput(number []byte) ([]byte, error) {
	if c.unit == 0 {
		return nil, fmt.Errorf("it takes a time as a string in ISO 8601. The unit of %.40s is not known; state it with --epoch, and replay the dead letters", number)
	}
	text, err := connectTime(c.timeKind(), c.unit, number)
	if err == nil && c.timeKind() <= aDate && !bytes.HasSuffix(text, []byte("infinity")) && (!startsWithYear(text) || bytes.HasSuffix(text, []byte("BC"))) {
		return nil, fmt.Errorf("%.40s would be %s in the unit that --epoch states, so it has another unit", number, text)
	}
	return text, err
}

// mayHaveZone reports false only for a text such as 2026-01-02T03:04:05.6Z or 03:04, which is in UTC or has no time zone.
func mayHaveZone(text []byte) bool {
	if startsWithYear(text) && len(text) >= len(time.DateOnly) && text[7] == '-' {
		text = bytes.TrimLeft(text[8:], "0123456789")
		text = bytes.TrimPrefix(bytes.TrimPrefix(text, []byte("T")), []byte(" "))
	}
	return len(bytes.TrimLeft(bytes.TrimSuffix(text, []byte("Z")), "0123456789:.")) > 0
}
