package queentype

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// Limits of queue options.
const (
	DedupWindowSecondsMax        = 10 * 365 * 24 * 3600
	CompletedRetentionSecondsMax = DedupWindowSecondsMax
	RetryLimitMax                = 1_000_000
	delaySecondsMax              = 90 * 24 * 3600
	retryBackoffMax              = 100
)

// RetryDelayMax is the longest time that a message waits for a retry.
const RetryDelayMax = delaySecondsMax * time.Second

// RetentionGroupsMax limits the length of QueueOptions.RetentionGroups.
const RetentionGroupsMax = 100

// The range of QueueOptions.MaxMessageBytes in the HTTP API. Kafka's max.message.bytes
// may be lower, but no batch is ever larger than MessageBytesMax.
const (
	MessageBytesMin = 1 << 10
	MessageBytesMax = 64 << 20
)

// validateEachOption checks each option on its own.
func validateEachOption(options *QueueOptions) error {
	// An invalid name has its own error, which comes first.
	for _, validate := range []func(*Option, any) error{(*Option).validateNames, (*Option).validateRange} {
		for _, o := range Options {
			if err := validate(o, o.Get(options)); err != nil {
				return err
			}
		}
	}
	return nil
}

func (o *Option) validateNames(value any) (err error) {
	names, _ := value.([]string)
	if name, ok := value.(string); ok {
		names = []string{name}
	}
	for i := 0; i < len(names) && o.check != nil && err == nil; i++ {
		err = o.check(names[i])
	}
	return err
}

func (o *Option) validateRange(value any) error {
	valid, want := true, o.DescribeRange(Range{o.Min, o.Max})
	switch v := value.(type) {
	case int64:
		valid, value = v >= o.Min && v <= o.Max, strings.TrimSpace(fmt.Sprintf("%d %s", v, o.Unit))
	case float64:
		valid = v >= float64(o.Min) && v <= float64(o.Max)
	case []string:
		valid, value = int64(len(v)) <= o.Max, fmt.Sprintf("a list of %d", len(v))
	case string:
		valid = o.Choices == nil || o.Multiple || slices.Contains(o.Choices, v)
		value, want = fmt.Sprintf("%q", v), "one of "+strings.Join(o.Choices, ", ")
	}
	if valid {
		return nil
	}
	name := cmp.Or(o.Config, o.Name)
	if o.Config != "" && o.Name != "" && o.Name != RetentionSeconds {
		name = o.Name + " (" + o.Config + ")"
	}
	return fmt.Errorf("%w: %s is %v, must be %s", ErrInvalidConfig, name, value, want)
}

// DescribeRange returns a range of the option as text, such as "0 (unlimited) to 100".
func (o *Option) DescribeRange(r Range) string {
	text := fmt.Sprint(r.Min)
	if o.Unlimited {
		text += " (unlimited)"
	}
	if r.Max == math.MaxInt64 {
		return text + " or more"
	}
	return fmt.Sprint(text, " to ", r.Max)
}

// validLabel returns the check of a label; empty is none.
func validLabel(what string) func(string) error {
	return func(label string) error {
		if label == "" {
			return nil
		}
		return ValidateName(what, label)
	}
}

func validGroup(name string) error {
	_, err := StoredHTTPGroup(name)
	return err
}

// ValidateWorkerGroup refuses the names that a list in a topic config cannot hold, and the pieces of a mistyped list.
func ValidateWorkerGroup(name string) error {
	if strings.Contains(name, ",") || name != strings.TrimSpace(name) || strings.IndexAny(name, `["'`) == 0 {
		return fmt.Errorf("%w: workerGroups (queen.worker.groups) has %.80q; write a list such as billing,audit, and use names without commas, "+
			"without spaces at their ends, and without a leading quote or bracket",
			ErrInvalidConfig, name)
	}
	return validGroup(name)
}

// ErrKeySourceWithCompaction refuses the key as the id in a compacted topic. Deduplication keeps a key's
// first record, and compaction its last.
var ErrKeySourceWithCompaction = fmt.Errorf("%w: the dedup source \"key\" cannot be combined with compaction, because it would drop the updates of a key: "+
	"use queen.dedup.source=header:NAME with an id for each update, or cleanup.policy=delete", ErrInvalidConfig)

// LeaseMax is the longest lease.
const LeaseMax = 12 * time.Hour

// ValidateDedupSource checks a value for QueueOptions.DedupSource.
func ValidateDedupSource(s string) error {
	name, isHeader := strings.CutPrefix(s, DedupSourceHeader)
	switch {
	case s == DedupSourceNone, s == DedupSourceKey:
		return nil
	case isHeader && ValidateName("header", name) == nil:
		return nil
	}
	return fmt.Errorf("%w: dedupSource (queen.dedup.source) is %q; it must be %s, %s or %sNAME with a name of 1 to %d bytes of UTF-8 without control characters",
		ErrInvalidConfig, s, DedupSourceNone, DedupSourceKey, DedupSourceHeader, NameBytesMax)
}
