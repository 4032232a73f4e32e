package parse

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"
)

const wantRate = "a rate such as 10/s, 600/m, 1000/h or 100/15m"

// Rate parses a count per period, such as "10/s", "100/15m" or "600 per minute". The period is a whole number of seconds.
func Rate(s string) (count int64, period time.Duration, err error) {
	number, per, found := strings.Cut(strings.Replace(s, " per ", "/", 1), "/")
	number, per = strings.TrimSpace(number), strings.TrimSpace(per)
	if !found || per == "" {
		return 0, 0, invalid(wantRate, s, "has no period")
	}
	count, err = strconv.ParseInt(number, 10, 64)
	if err != nil || count < 0 {
		return 0, 0, invalid(wantRate, s, "does not begin with a whole number; write 1/2s for 0.5/s, and 1000 without a separator")
	}
	if strings.IndexFunc(per, unicode.IsLetter) == 0 {
		per = "1" + per
	}
	period, err = Duration(per)
	if err != nil {
		return 0, 0, fmt.Errorf("must be %s, whose period %w", wantRate, err)
	}
	if period <= 0 || period%time.Second != 0 {
		return 0, 0, invalid(wantRate, s, "has a period that is no whole number of seconds")
	}
	return count, period, nil
}
