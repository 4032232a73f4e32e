package model

import (
	"fmt"
	"time"
)

// clockSkewMax is how far a client's clock may be ahead of the broker's.
const clockSkewMax = 5 * time.Second

// ValidateGroupTime checks a time at which a group starts or to which it seeks. With one in the future, it would skip messages
// that nobody has seen.
func ValidateGroupTime(at time.Time) error {
	if now := time.Now(); at.After(now.Add(clockSkewMax)) {
		return fmt.Errorf("%w: the time %s lies in the future, because it is now %s; check its time zone, or seek to the end to skip all stored messages",
			ErrInvalidRequest, at.UTC().Format(time.RFC3339), now.UTC().Format(time.RFC3339))
	}
	return nil
}
