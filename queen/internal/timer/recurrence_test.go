//go:build long

package timer

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func parsed(t *testing.T, r Rule) Schedule {
	t.Helper()
	s, err := r.Parse()
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func timeAt(t *testing.T, text string) time.Time {
	t.Helper()
	at, err := time.Parse("2006-01-02 15:04Z07:00", text)
	if err != nil {
		t.Fatal(err)
	}
	return at
}

func TestCronTimes(t *testing.T) {
	for name, c := range map[string]struct{ cron, zone, after, want string }{
		"a skipped time fires after the jump":  {"30 2 * * *", "Europe/Berlin", "2027-03-27 02:30+01:00", "03-28 03:00+02:00, 03-29 02:30+02:00"},
		"skipped times fire once together":     {"0,30 2,3 * * *", "Europe/Berlin", "2027-03-28 00:00+01:00", "03-28 03:00+02:00, 03-28 03:30+02:00"},
		"a repeated time fires once":           {"30 2 * * *", "Europe/Berlin", "2027-10-30 02:30+02:00", "10-31 02:30+02:00, 11-01 02:30+01:00"},
		"also if asked in the second pass":     {"30 2 * * *", "Europe/Berlin", "2027-10-31 02:10+01:00", "11-01 02:30+01:00"},
		"all hours: both passes":               {"30 * * * *", "Europe/Berlin", "2027-10-31 01:30+02:00", "10-31 02:30+02:00, 10-31 02:30+01:00, 10-31 03:30+01:00"},
		"all hours: nothing for a skipped one": {"30 * * * *", "Europe/Berlin", "2027-03-28 01:00+01:00", "03-28 01:30+01:00, 03-28 03:30+02:00"},
		"a skipped midnight":                   {"@daily", "America/Santiago", "2024-09-07 00:00-04:00", "09-08 01:00-03:00, 09-09 00:00-03:00"},
		"a skipped day":                        {"0 12 * * *", "Pacific/Apia", "2011-12-29 12:00-10:00", "12-31 00:00+14:00, 12-31 12:00+14:00"},
		"the end of a leap year":               {"0 12 * * *", "America/New_York", "2040-12-30 12:00-05:00", "12-31 12:00-05:00, 01-01 12:00-05:00"},
		"day 7 is Sunday":                      {"0 0 * * 7", "", "2027-01-04 00:00Z", "01-10 00:00Z"},
		"either day field matches":             {"0 0 13 * fri", "", "2027-01-04 00:00Z", "01-08 00:00Z, 01-13 00:00Z, 01-15 00:00Z"},
		"a descending range":                   {"0 23-1/2 * * *", "", "2027-01-04 12:00Z", "01-04 23:00Z, 01-05 01:00Z, 01-05 23:00Z"},
		"a step of a whole day":                {"0 */24 * * *", "", "2027-01-04 12:00Z", "01-05 00:00Z, 01-06 00:00Z"},
		"a step across Sunday":                 {"0 0 * * FRI-TUE/2", "", "2027-01-07 00:00Z", "01-08 00:00Z, 01-10 00:00Z, 01-12 00:00Z, 01-15 00:00Z"},
		"the last day":                         {"0 0 L * *", "", "2028-01-31 00:00Z", "02-29 00:00Z, 03-31 00:00Z"},
		"the nearest weekday":                  {"0 0 15W * *", "", "2027-05-01 00:00Z", "05-14 00:00Z"},
		"the last Friday":                      {"0 0 * * FRI#L", "", "2027-01-01 00:00Z", "01-29 00:00Z"},
		"the longest gap":                      {"0 0 * 2 MON#5", "Europe/Berlin", "2072-03-01 00:00Z", "02-29 00:00+01:00"},
	} {
		s, at := parsed(t, Rule{Cron: c.cron, TimeZone: c.zone}), timeAt(t, c.after)
		var got []string
		for range strings.SplitSeq(c.want, ",") {
			at = s.Next(at, at)
			got = append(got, at.In(s.calendar.zone).Format("01-02 15:04Z07:00"))
		}
		if got := strings.Join(got, ", "); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

// The reference watches a wall clock, and fires when that first reaches or passes a matching time.
func TestCronAgreesWithAWallClock(t *testing.T) {
	const step = 15 * time.Minute
	for expression, matches := range map[string]func(hour, minute int) bool{
		"30 2 * * *":     func(h, m int) bool { return h == 2 && m == 30 },
		"0 0 * * *":      func(h, m int) bool { return h == 0 && m == 0 },
		"*/15 1-3 * * *": func(h, _ int) bool { return h >= 1 && h <= 3 },
		"45 */2 * * *":   func(h, m int) bool { return h%2 == 0 && m == 45 },
		"15 * * * *":     func(_, m int) bool { return m == 15 },
	} {
		for _, zone := range []string{"Europe/Dublin", "America/Havana", "Australia/Lord_Howe", "Antarctica/Troll", "Africa/Casablanca", "Asia/Kathmandu"} {
			s := parsed(t, Rule{Cron: expression, TimeZone: zone})
			at := timeAt(t, "2040-01-10 00:00Z").In(s.calendar.zone)
			seen := wallClock(at)
			for range 400 * 24 * time.Hour / step {
				next := s.Next(at, at)
				at = at.Add(step)
				fires := false
				if strings.HasSuffix(expression, "* * * *") {
					fires = matches(at.Hour(), at.Minute())
				} else {
					for seen.Before(wallClock(at)) {
						seen = seen.Add(step)
						fires = fires || matches(seen.Hour(), seen.Minute())
					}
				}
				if next.Before(at) || fires != next.Equal(at) {
					t.Fatalf("%s in %s: the next time is %v, but firing at %v is %t", expression, zone, next, at, fires)
				}
			}
		}
	}
}

func TestMissedTimesAreSkipped(t *testing.T) {
	due := timeAt(t, "2027-01-04 10:00Z")
	for _, r := range []Rule{{Every: time.Hour}, {Cron: "@hourly"}} {
		for late, want := range map[time.Duration]time.Duration{-time.Hour: 1, 0: 1, time.Hour - 1: 1, time.Hour: 2, 1000*time.Hour + time.Minute: 1001} {
			got := parsed(t, r).Upcoming(due, due.Add(late), 3)
			if want := []time.Time{due, due.Add(want * time.Hour), due.Add((want + 1) * time.Hour)}; !slices.EqualFunc(got, want, time.Time.Equal) {
				t.Errorf("%+v, %v late: got %v, want %v", r, late, got, want)
			}
		}
	}
}

func TestBadRulesAreRefusedWithTheCause(t *testing.T) {
	refused := map[Rule]string{
		{Cron: "* * * * *", Every: time.Hour}:       "set only one",
		{TimeZone: "UTC", Every: time.Hour}:         "only to cron",
		{Every: 999 * time.Millisecond}:             "every is 999ms, but must be from 1s",
		{Every: -time.Hour}:                         "must be from 1s",
		{Every: EveryMax + time.Second}:             "100 years",
		{Every: time.Second + 1}:                    "whole milliseconds",
		{Cron: strings.Repeat("1", CronBytesMax+1)}: "257 bytes",
	}
	for expression, want := range map[string]string{
		"0 0 30 2 *": "matches no date", "0 0 31W 4 *": "matches no date", "0 0 0 * * *": "seconds and years", "* * * *": "found 4",
		"@every 1h": "set every", "TZ=UTC 0 0 * * *": "timeZone", "CRON_TZ=UTC @daily": "timeZone", "@reboot": "@reboot", "@triggered": "no date",
		"0 9 * * monday": `"monday" is neither a number nor a name`, "0 0 * * 5L": "FRI#L",
		" ": "write minute", "60 * * * *": "above maximum", "0 0 * * 8": "above maximum", "*/0 * * * *": "step",
		"*/90 * * * *": "step 90 exceeds the 60 minutes", "0 1,*/25 * * *": "24 hours", "0 0 */32 * *": "31 days", "0 0 1 */18 *": "12 months", "0 0 * * 1/14": "7 days",
		", * * * *": "empty item", "1,,2 * * * *": "empty item", "*-5 * * * *": "star", "99999999999999999999 * * * *": "out of range",
		"\x1b * * * *": `"\x1b`, "\x00 * * * *": `"\x00`, "٣ * * * *": "write minute", "70-5 * * * *": "above maximum", "0 0 5-0 * *": "below minimum", "0 0 0 * *": "below minimum",
	} {
		refused[Rule{Cron: expression}] = want
	}
	for _, zone := range []string{"Local", "localtime", "Mars/Olympus", "europe/berlin", "Europe", "Europe//Berlin", "../UTC", "right/UTC", "+01:00", " ", "UTC\n"} {
		refused[Rule{Cron: "@daily", TimeZone: zone}] = "is unknown; use a name"
	}
	for r, want := range refused {
		if _, err := r.Parse(); err == nil || !strings.Contains(err.Error(), want) || strings.ContainsAny(err.Error(), "\x00\x1b\n") {
			t.Errorf("%+v: got %q, want %q", r, err, want)
		}
	}
}

func TestStoredForm(t *testing.T) {
	for r, want := range map[Rule]string{
		{Cron: " 0\t9  * * * "}:          `{"cron":"0 9 * * *","timeZone":"UTC"}`,
		{Every: 1500 * time.Millisecond}: `{"everyNs":1500000000}`,
	} {
		s := parsed(t, r)
		if back, err := DecodeSchedule([]byte(want)); string(s.Encode()) != want || err != nil || back.Rule != s.Rule {
			t.Errorf("%+v is stored as %s, and %s is read as %+v, %v", r, s.Encode(), want, back.Rule, err)
		}
	}
	for _, stored := range []string{`{}`, `null`, `7`, `{"everyNs":1000000000,"jitter":1}`, `{"cron":"@daily","timeZone":"Mars/Olympus"}`} {
		if _, err := DecodeSchedule([]byte(stored)); err == nil {
			t.Errorf("%s was accepted", stored)
		}
	}
}

func FuzzCronAlwaysAdvances(f *testing.F) {
	for _, seed := range []string{"*/5 1-3 L * MON#2", "0 22-2/2 29 FEB *", "@weekly", "5 4 LW,L-3 NOV-FEB FRI-MON"} {
		f.Add(seed, uint32(1800000000))
	}
	f.Fuzz(func(t *testing.T, expression string, unix uint32) {
		s, err := Rule{Cron: expression, TimeZone: "America/Havana"}.Parse()
		if err != nil {
			return
		}
		at := time.Unix(int64(unix), 0)
		if next := s.Next(at, at); !next.After(at) {
			t.Errorf("%v follows %v", next, at)
		}
	})
}
