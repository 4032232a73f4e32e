package timer

import (
	"testing"
	"time"

	"queenmq/store"
)

// The database's clock is years from the broker's. Failed attempts have delayed the timer by 90 minutes, and the poll is an hour late.
func TestNextTimeFollowsTheClockOfTheDatabase(t *testing.T) {
	t.Parallel()
	for _, year := range []int{2001, 2099} {
		for _, rule := range []string{`{"cron":"@hourly"}`, `{"everyNs":3600000000000}`} {
			at := time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)
			got, err := nextTime(&store.DueTimer{Repeat: []byte(rule), DeliverAt: at, DueAt: at.Add(90 * time.Minute), Wait: -time.Hour})
			if want := at.Add(3 * time.Hour); err != nil || !got.Equal(want) {
				t.Errorf("%s: got %v, %v; want %v", rule, got, err, want)
			}
		}
	}
}
