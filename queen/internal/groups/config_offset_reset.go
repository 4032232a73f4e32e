package groups

import (
	"regexp"
	"strconv"
	"strings"
	"time"

	"queenmq/queen/queentype"
)

// isoDuration matches the unsigned ISO 8601 durations that java.time.Duration accepts.
var isoDuration = regexp.MustCompile(`^P(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:[.,]\d{0,9})?)S)?)?$`)

// resetAgeMax keeps an age from overflowing. It reaches back before any record's timestamp.
const resetAgeMax = 200 * 365 * 24 * time.Hour

func parseOffsetReset(s *queentype.GroupSettings, v string) (ok bool) {
	switch age, byDuration := strings.CutPrefix(v, "by_duration:"); {
	case v == "latest":
		s.ShareReset, ok = queentype.ResetLatest, true
	case v == "earliest":
		s.ShareReset, ok = queentype.ResetEarliest, true
	case byDuration:
		s.ShareReset = queentype.ResetByDuration
		s.ShareResetAge, ok = parseAge(strings.ToUpper(age))
	}
	return ok
}

func parseAge(v string) (time.Duration, bool) {
	parts := isoDuration.FindStringSubmatch(v)
	if parts == nil || v == "P" || strings.HasSuffix(v, "T") {
		return 0, false
	}
	var total float64
	for i, unit := range []time.Duration{24 * time.Hour, time.Hour, time.Minute, time.Second} {
		n, _ := strconv.ParseFloat(strings.Replace(parts[i+1], ",", ".", 1), 64) // 0 for an absent part
		total += n * float64(unit)
	}
	return time.Duration(min(total, float64(resetAgeMax))), true
}
