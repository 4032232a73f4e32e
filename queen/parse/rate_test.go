package parse_test

import (
	"fmt"
	"strings"
	"testing"

	"queenmq/queen/parse"
)

func TestRate(t *testing.T) {
	for text, want := range map[string]string{
		"10/s": "10 1s", " 10 / Second ": "10 1s", "600/min": "600 1m0s", "600 per minute": "600 1m0s", "1000/h": "1000 1h0m0s",
		"100/15m": "100 15m0s", "5/1h30m": "5 1h30m0s", "2/day": "2 24h0m0s", "10\u00a0/\u00a0s": "10 1s",
		"10": "has no period", "10/": "has no period", "0.5/s": "write 1/2s", "1,000/h": "without a separator", "-1/s": "whole number", "/s": "whole number",
		"10/60": "has no unit", "10/M": "minutes or months", "10/month": "use days", "1/100ms": "no whole number of seconds", "1/0s": "no whole number of seconds",
	} {
		count, period, err := parse.Rate(text)
		if got := fmt.Sprint(count, period); err == nil && got != want || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("Rate(%q) = %s, %v; want %s", text, got, err, want)
		}
	}
}
