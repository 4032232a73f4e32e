package timer

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"
)

// Limits of a rule.
const (
	EveryMin     = time.Second
	EveryMax     = 36525 * 24 * time.Hour
	CronBytesMax = 256
)

// Rule says when a timer repeats: by Cron in TimeZone, or at the interval Every. The zero value does not repeat.
type Rule struct {
	Cron     string        `json:"cron,omitempty"`
	TimeZone string        `json:"timeZone,omitempty"`
	Every    time.Duration `json:"everyNs,omitempty"`
}

// Schedule is a valid Rule. Its Cron has single spaces and always comes with a TimeZone, so that
// two spellings of a rule are stored alike.
type Schedule struct {
	Rule
	calendar *calendar // nil for an interval
}

// Parse validates the rule. Its errors name the fields as HTTP does.
func (r Rule) Parse() (s Schedule, err error) {
	switch {
	case r.Cron != "" && r.Every != 0:
		return s, errors.New("cron cannot be combined with every; set only one")
	case r.Cron == "" && r.TimeZone != "":
		return s, errors.New("timeZone applies only to cron; remove it, or set cron")
	case len(r.Cron) > CronBytesMax:
		return s, fmt.Errorf("cron has %d bytes, %d are allowed", len(r.Cron), CronBytesMax)
	case r.Cron != "":
		s.Rule = Rule{Cron: strings.Join(strings.Fields(r.Cron), " "), TimeZone: cmp.Or(r.TimeZone, "UTC")}
		s.calendar, err = parseCalendar(s.Cron, s.TimeZone)
		return s, err
	case r.Every < EveryMin || r.Every > EveryMax || r.Every%time.Millisecond != 0:
		return s, fmt.Errorf("every is %v, but must be from %v to 100 years, in whole milliseconds", r.Every, EveryMin)
	}
	return Schedule{Rule: r}, nil
}

// Encode returns the stored form of the schedule.
func (s Schedule) Encode() []byte {
	stored, _ := json.Marshal(s.Rule) // strings and a number cannot fail
	return stored
}

// DecodeSchedule parses a stored schedule. It refuses a field that it does not know, which could change the times.
// After an error, the Rule is set as far as it could be read.
func DecodeSchedule(stored []byte) (Schedule, error) {
	var r Rule
	decoder := json.NewDecoder(bytes.NewReader(stored))
	decoder.DisallowUnknownFields()
	unreadable := decoder.Decode(&r)
	s, err := r.Parse()
	if err := cmp.Or(unreadable, err); err != nil {
		return Schedule{Rule: r}, fmt.Errorf("this broker cannot evaluate the timer's schedule; upgrade the broker, or schedule the timer again: %w", err)
	}
	return s, nil
}

// Next returns the time that follows the occurrence at due, if that fires at now. It skips all times up to now.
// An interval counts from due, so late firings do not add up.
func (s Schedule) Next(due, now time.Time) time.Time {
	if now.Before(due) {
		now = due
	}
	if s.calendar != nil {
		return s.calendar.next(now).UTC()
	}
	return now.Add(s.Every - now.Sub(due)%s.Every).UTC()
}

// Upcoming returns due and the times that follow it at now, n in all.
func (s Schedule) Upcoming(due, now time.Time, n int) []time.Time {
	times := []time.Time{due}
	for len(times) < n {
		due = s.Next(due, now)
		times = append(times, due)
	}
	return times
}
