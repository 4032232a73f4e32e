package timer

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // for hosts without a time zone database

	cron "github.com/netresearch/go-cron"
)

const (
	// searchYears exceeds the longest gap of any expression: 40 years, between two fifth Mondays of February.
	searchYears = 50
	allHours    = 1<<24 - 1
	cronSyntax  = "write minute, hour, day of month, month and day of week, as in \"30 9 * * MON-FRI\""
)

var (
	parser = cron.MustNewParser(cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow | cron.Descriptor | cron.Extended | cron.DowOrDom | cron.LenientSteps).
		WithMaxSearchYears(searchYears)

	// sloppyList matches an empty item, and a range from a star. The library would ignore both.
	sloppyList = regexp.MustCompile(`(^|[ ,]),|,( |$)|[*?]-`)

	step = regexp.MustCompile(`/\+?(\d+)`)

	// cycles has the number of values of each field, after which it starts over.
	cycles = [...]struct {
		size int
		unit string
	}{{60, "minutes of an hour"}, {24, "hours of a day"}, {31, "days of a month"}, {12, "months of a year"}, {7, "days of a week"}}

	// zoneName matches the names of the IANA database. It excludes the other files in a host's copy, such as
	// localtime, which differ between brokers.
	zoneName = regexp.MustCompile(`^[A-Z][\w+-]{0,31}(/[A-Z][\w+-]{0,31}){0,2}$`)
)

// calendar is a cron expression in a time zone. The library matches wall-clock times, which are given to it as
// times in UTC. Its own handling of zones would fire twice in a repeated hour.
type calendar struct {
	spec *cron.SpecSchedule
	zone *time.Location
}

func parseCalendar(expression, zone string) (*calendar, error) {
	spec, err := parseExpression(expression)
	if err != nil {
		return nil, fmt.Errorf("cron %q is not valid: %w", expression, err)
	}
	if zoneName.MatchString(zone) && zone != "Local" {
		if location, err := time.LoadLocation(zone); err == nil {
			return &calendar{spec, location}, nil
		}
	}
	return nil, fmt.Errorf("timeZone %.80q is unknown; use a name of the IANA database, such as Europe/Berlin or UTC", zone)
}

func parseExpression(expression string) (*cron.SpecSchedule, error) {
	switch fields := len(strings.Fields(expression)); {
	case strings.Contains(expression, "TZ="):
		return nil, errors.New("remove the prefix, and set the zone with timeZone")
	case strings.HasPrefix(expression, "@every"):
		return nil, errors.New("for an interval, set every instead of cron")
	case fields > 5:
		return nil, fmt.Errorf("it has %d fields, but seconds and years are not supported; %s, or set every instead", fields, cronSyntax)
	case sloppyList.MatchString(expression):
		return nil, errors.New("a list has an empty item, or a range starts with a star; " + cronSyntax)
	}
	parsed, err := parser.Parse(expression)
	if bad, ok := errors.AsType[*strconv.NumError](err); ok && errors.Is(err, strconv.ErrSyntax) {
		err = fmt.Errorf("%q is neither a number nor a name such as JAN, MON or FRI#L", bad.Num)
	}
	if err != nil {
		return nil, fmt.Errorf("%w; %s", err, cronSyntax)
	}
	if err := checkSteps(expression); err != nil {
		return nil, err
	}
	spec, ok := parsed.(*cron.SpecSchedule)
	if !ok || spec.Next(time.Unix(0, 0).UTC()).IsZero() {
		return nil, errors.New("it matches no date; check its day and month")
	}
	return spec, nil
}

// checkSteps refuses a step that is longer than its field. Other tools accept */90 as minutes, and then fire every hour.
func checkSteps(expression string) error {
	for i, field := range strings.Fields(expression) {
		for _, m := range step.FindAllStringSubmatch(field, -1) {
			if n, err := strconv.Atoi(m[1]); err != nil || n > cycles[i].size {
				return fmt.Errorf("the step %s exceeds the %d %s, after which the field starts over; for such an interval, set every instead of cron", m[1], cycles[i].size, cycles[i].unit)
			}
		}
	}
	return nil
}

// next returns the first time after t.
//
// An expression for all 24 hours follows elapsed time: it fires in both passes of a repeated hour, and not for a
// skipped one. Any other fires a repeated time at its first pass, and a skipped time when the clock has jumped.
func (c *calendar) next(t time.Time) time.Time {
	hourly := c.spec.Hour&allHours == allHours
	t = t.In(c.zone)
	from := wallClock(t)
	if start, _ := t.ZoneBounds(); !hourly && !start.IsZero() {
		if passed := wallClock(start.Add(-1)); passed.After(from) { // t is in the second pass
			from = passed
		}
	}
	match := c.spec.Next(from)
	for { // over the periods in which the zone has one offset
		at, end := t.Add(max(match.Sub(wallClock(t)), 0)), periodEnd(t)
		if end.IsZero() || at.Before(end) {
			return at
		}
		t = end
		if hourly {
			match = c.spec.Next(wallClock(t).Add(-1))
		}
	}
}

// wallClock returns the time in UTC that shows the same date and clock as t.
func wallClock(t time.Time) time.Time {
	_, offset := t.Zone()
	return t.UTC().Add(time.Duration(offset) * time.Second)
}

// periodEnd returns a time after t up to which its offset stays the same, or zero if it stays forever.
func periodEnd(t time.Time) time.Time {
	_, end := t.ZoneBounds()
	if !end.IsZero() && !end.After(t) { // Go ends the last period of a leap year one day early
		return end.Add(24 * time.Hour)
	}
	return end
}
