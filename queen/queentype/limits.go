package queentype

import (
	"fmt"
	"strings"
	"time"

	"queenmq/queen/parse"
)

// Limits of a Rate.
const (
	rateStartsMax = 1_000_000_000
	ratePeriodMax = 31 * 24 * time.Hour
)

// Rate is how many jobs may start in any period. The zero value is no limit.
type Rate struct {
	Starts int
	Period time.Duration
}

// ParseRate reads the value of maxRate or maxRatePerPartition. An empty text, 0 and "unlimited" are no limit.
func ParseRate(text string) (Rate, error) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "", "0", "unlimited":
		return Rate{}, nil
	}
	starts, period, err := parse.Rate(text)
	switch {
	case err != nil:
		return Rate{}, err
	case starts == 0:
		return Rate{}, fmt.Errorf("%.64q would allow no job; use 0 for no limit, or pause the group to stop its jobs", text)
	case starts > rateStartsMax || period > ratePeriodMax:
		return Rate{}, fmt.Errorf("must be at most %d jobs in at most %s: %.64q is more", rateStartsMax, FormatMillis(ratePeriodMax.Milliseconds()), text)
	}
	return Rate{int(starts), period}, nil
}

// String returns the form in which the options have the rate, such as "10/s" or "100/15m".
func (r Rate) String() string {
	if r.Starts == 0 {
		return ""
	}
	period := FormatMillis(r.Period.Milliseconds())
	if len(period) == 2 {
		period = strings.TrimPrefix(period, "1")
	}
	return fmt.Sprint(r.Starts, "/", period)
}

// normalRate returns a rate as String writes it. It leaves any other text for validRate to refuse.
func normalRate(text string) string {
	if r, err := ParseRate(text); err == nil {
		return r.String()
	}
	return text
}

func validRate(option string) func(string) error {
	return func(text string) error {
		if _, err := ParseRate(text); err != nil {
			return fmt.Errorf("%w: %s %w", ErrInvalidConfig, option, err)
		}
		return nil
	}
}

// Burst returns how many jobs may start at once after an idle time. It is the capacity in the SQL function rate_left.
func (r Rate) Burst() int { return 1 + r.Starts/36 }

// HasRates reports whether the options have maxRate or maxRatePerPartition.
func (o *QueueOptions) HasRates() bool { return o.MaxRate != "" || o.MaxRatePerPartition != "" }

// StartWithin returns how soon after a pop its jobs must start, so that the starts keep the queue's rates. It is 0 without a rate.
// The SQL function rate_left leaves 5 % of a period for the whole way from the lease to the handler.
func (o *QueueOptions) StartWithin() (within time.Duration) {
	for _, text := range [...]string{o.MaxRate, o.MaxRatePerPartition} {
		r, _ := ParseRate(text) // it was validated
		if d := r.Period / 25; d > 0 && (within == 0 || d < within) {
			within = d
		}
	}
	return within
}

// Limit is the name of a queue option for which jobs may wait.
type Limit string

// The limits.
const (
	LimitRate            Limit = "maxRate"
	LimitPartitionRate   Limit = "maxRatePerPartition"
	LimitLeased          Limit = "maxLeased"
	LimitPartitionLeased Limit = "maxLeasedPerPartition"
)
