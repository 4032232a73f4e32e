package catalog

import (
	"fmt"
	"math"
	"strings"

	"queenmq/queen/queentype"
)

// conflict is a valid combination of options in which some have no effect. Options are named by Key.
type conflict struct {
	subjects []string // the options without effect
	cause    string   // the option that cancels them
	// intended marks a cause that users set in order to cancel the subjects. Only a request that names
	// a subject gets the warning.
	intended bool
	// unusual marks a cause that is worth a warning even if the subjects have a topic's defaults.
	unusual bool
	// protects marks a cause that users set in order to keep messages. A request that names it gets no warning.
	protects bool
	// limits marks a cause that only caps the subject.
	limits  bool
	applies func(o *queentype.QueueOptions) bool
	// fix returns what to achieve, and the new value of the cause as KEY=VALUE.
	fix func(o optionText) (goal, setting string)
}

var (
	retentionKeys  = []string{queentype.RetentionSeconds, "retentionBytes", "retentionGroups", "deleteCompleted"}
	retryDelayKeys = []string{"retryDelay", "retryBackoff", "retryDelayMax", "retryJitter"}
)

// conflicts has a row for each way in which an option can cancel another.
var conflicts = []conflict{
	{
		subjects: []string{"retryLimit"}, cause: "maxDeliveries",
		applies: func(o *queentype.QueueOptions) bool { return o.MaxDeliveries > 0 && o.RetryLimit >= o.MaxDeliveries },
		fix: func(o optionText) (string, string) {
			deliveries := o.RetryLimit + 1
			if deliveries > queentype.RetryLimitMax {
				deliveries = 0
			}
			goal := fmt.Sprintf("allow %d retries instead of %d", o.RetryLimit, o.MaxDeliveries-1)
			return goal, fmt.Sprint("maxDeliveries=", deliveries)
		},
	},
	{
		subjects: []string{"retryDelay"}, cause: "retryDelayMax", limits: true,
		applies: func(o *queentype.QueueOptions) bool {
			return o.RetryDelayMaxMs > 0 && o.RetryDelayMs > o.RetryDelayMaxMs
		},
		fix: raiseRetryDelayMax,
	},
	{
		subjects: []string{"retryBackoff"}, cause: "retryDelayMax", intended: true,
		applies: func(o *queentype.QueueOptions) bool {
			return o.RetryBackoff > 1 && o.RetryDelayMaxMs > 0 && firstRetryDelayMs(*o) >= o.RetryDelayMaxMs
		},
		fix: raiseRetryDelayMax,
	},
	{
		subjects: []string{"retryDelayMax", "retryJitter"}, cause: "retryDelay", intended: true,
		applies: func(o *queentype.QueueOptions) bool { return firstRetryDelayMs(*o) == 0 },
		fix:     fixWith("delay retries", "retryDelay=1s"),
	},
	{
		subjects: retryDelayKeys, cause: "retryLimit", intended: true,
		applies: func(o *queentype.QueueOptions) bool { return o.RetryLimit == 0 },
		fix:     fixWith("retry failed messages", fmt.Sprint("retryLimit=", queentype.DefaultRetryLimit)),
	},
	{
		subjects: retryDelayKeys, cause: "maxDeliveries", intended: true,
		applies: func(o *queentype.QueueOptions) bool { return o.MaxDeliveries == 1 && o.RetryLimit > 0 },
		fix: func(o optionText) (string, string) {
			return "retry failed messages", fmt.Sprint("maxDeliveries=", min(o.RetryLimit+1, queentype.RetryLimitMax))
		},
	},
	{
		subjects: []string{"deadLetterQueue"}, cause: "dlqAfterMaxRetries",
		applies: func(o *queentype.QueueOptions) bool { return !o.DLQAfterRetriesDisabled },
		fix:     fixWith(skipGoal, "dlqAfterMaxRetries=false"),
	},
	{
		subjects: []string{"dlqAfterMaxRetries"}, cause: "deadLetterQueue",
		applies: func(o *queentype.QueueOptions) bool { return !o.DLQDisabled },
		fix:     fixWith(skipGoal, "deadLetterQueue=false"),
	},
	{
		subjects: []string{"deadLetterQueue", "dlqAfterMaxRetries"}, cause: "onLastFailure", intended: true,
		applies: func(o *queentype.QueueOptions) bool { return o.HoldFailed },
		fix:     fixWith(skipGoal, "onLastFailure=deadLetter"),
	},
	{
		subjects: retentionKeys, cause: "retentionEnabled", unusual: true, protects: true,
		applies: func(o *queentype.QueueOptions) bool { return o.RetentionDisabled },
		fix: func(o optionText) (string, string) {
			return deletionGoal(o), "retentionEnabled=true"
		},
	},
	{
		subjects: retentionKeys, cause: "cleanup.policy",
		applies: func(o *queentype.QueueOptions) bool { return !o.CleanupDelete },
		fix: func(o optionText) (string, string) {
			return deletionGoal(o), queentype.OptionByKey("cleanup.policy").Assignment(&queentype.QueueOptions{CleanupCompact: o.CleanupCompact, CleanupDelete: true})
		},
	},
	{
		subjects: []string{"delete.retention.ms", "min.compaction.lag.ms", "max.compaction.lag.ms", "min.cleanable.dirty.ratio"},
		cause:    "cleanup.policy", intended: true,
		applies: func(o *queentype.QueueOptions) bool { return !o.CleanupCompact },
		fix: func(o optionText) (string, string) {
			policy := queentype.OptionByKey("cleanup.policy").Assignment(&queentype.QueueOptions{CleanupCompact: true, CleanupDelete: o.CleanupDelete})
			return "delete all but the latest message of each key", policy
		},
	},
	{
		subjects: []string{"dedupMaxIds"}, cause: "dedupWindowSeconds", intended: true,
		applies: func(o *queentype.QueueOptions) bool {
			return o.DedupWindowSeconds == 0 && !o.WindowUnset() && o.DedupMaxIDs != math.MaxInt64
		},
		fix: fixWith("deduplicate", "dedupWindowSeconds=1h"),
	},
	{
		subjects: []string{"dedupScope", "dedupUntil"}, cause: "dedupWindowSeconds", intended: true,
		applies: func(o *queentype.QueueOptions) bool { return o.DedupWindowSeconds == 0 && !o.WindowUnset() },
		fix:     fixWith("deduplicate", "dedupWindowSeconds=1h"),
	},
	{
		subjects: []string{"message.timestamp.before.max.ms", "message.timestamp.after.max.ms"},
		cause:    "message.timestamp.type", intended: true,
		applies: func(o *queentype.QueueOptions) bool { return o.LogAppendTime },
		fix:     fixWith("keep and check the producers' timestamps", "message.timestamp.type=CreateTime"),
	},
}

const skipGoal = "skip exhausted messages without a dead letter"

func fixWith(goal, setting string) func(optionText) (string, string) {
	return func(optionText) (string, string) { return goal, setting }
}

// firstRetryDelayMs returns the delay after a message's first failure, before its limit and jitter.
func firstRetryDelayMs(o queentype.QueueOptions) int64 {
	if o.RetryDelayMs == 0 && o.RetryBackoff > 1 {
		return 1000
	}
	return o.RetryDelayMs
}

// raiseRetryDelayMax leaves room for one step of the backoff.
func raiseRetryDelayMax(o optionText) (string, string) {
	longest := min(firstRetryDelayMs(*o.QueueOptions)*int64(math.Ceil(max(o.RetryBackoff, 1))), queentype.RetryDelayMax.Milliseconds())
	return "allow longer delays", "retryDelayMax=" + queentype.FormatMillis(longest)
}

// deletionGoal names every limit that would start to delete, including a default that the user never set.
func deletionGoal(o optionText) string {
	var limits []string
	for _, key := range retentionKeys {
		if option := queentype.OptionByKey(key); !option.Equal(o.QueueOptions, new(queentype.DefaultOptions())) {
			limits = append(limits, o.assignment(option))
		}
	}
	return "delete messages by " + strings.Join(limits, " and ")
}

// OptionRequest says which options a request is about.
type OptionRequest struct {
	Named func(*queentype.Option) bool // the user gave the option
	Set   func(*queentype.Option) bool // the same, or a preset did

	configs bool // the user gave topic configs, so warnings use their names
}

// PatchRequest returns the request of a patch without a preset.
func PatchRequest(p *queentype.OptionsPatch) OptionRequest {
	in := func(o *queentype.Option) bool { return o.In(p) }
	return OptionRequest{Named: in, Set: in}
}

// ConfigsRequest returns the request that changes topic configs. A nil value restores a default.
func ConfigsRequest(configs map[string]*string) OptionRequest {
	return OptionRequest{
		Named: func(o *queentype.Option) bool { return configs[o.Config] != nil },
		Set:   func(o *queentype.Option) bool { _, set := configs[o.Config]; return set },

		configs: true,
	}
}

// Warnings describes the options of a queue that have no effect because of another option, if the
// request concerns either. Each warning ends with the command that fixes it.
func (r OptionRequest) Warnings(q *queentype.Queue) (warnings []string) {
	for i := range conflicts {
		c := &conflicts[i]
		if !c.applies(&q.Options) {
			continue
		}
		if subjects := r.subjects(c, &q.Options); subjects != nil {
			warnings = append(warnings, c.describe(q.Name, optionText{&q.Options, r.configs}, subjects))
		}
	}
	return append(warnings, r.scopeWarning(q)...)
}

// OptionWarnings returns the warnings that apply to a queue without a request.
func OptionWarnings(q *queentype.Queue) []string {
	return OptionRequest{Named: func(*queentype.Option) bool { return false }, Set: func(*queentype.Option) bool { return true }}.Warnings(q)
}

// subjects returns the subjects of a conflict that the user should hear about.
func (r OptionRequest) subjects(c *conflict, o *queentype.QueueOptions) (subjects []*queentype.Option) {
	cause := queentype.OptionByKey(c.cause)
	if c.protects && r.Named(cause) {
		return nil
	}
	// The fix changes the cause. A user who has just chosen it is warned only of a subject in the same request.
	chosen := c.intended || r.Named(cause)
	for _, key := range c.subjects {
		subject := queentype.OptionByKey(key)
		// Nothing cancels an option that is off. Only retryLimit is on in offOptions.
		on := !subject.Equal(o, &offOptions)
		named := r.Named(subject) && (on || key == "retryLimit")
		implied := !chosen && (r.Set(cause) || r.Set(subject)) && on && (c.unusual || !subject.Inherited(o))
		if named || implied {
			subjects = append(subjects, subject)
		}
	}
	return subjects
}

func (c *conflict) describe(queue string, o optionText, subjects []*queentype.Option) string {
	var assignments []string
	for _, subject := range subjects {
		assignments = append(assignments, o.assignment(subject))
	}
	effect := "has no effect with"
	switch {
	case c.limits:
		effect = "is limited by"
	case len(subjects) > 1:
		effect = "have no effect with"
	}
	goal, setting := c.fix(o)
	cause, fix := queentype.OptionByKey(c.cause), queentype.SetOptionsCommand(queue, setting)
	if cause.Name == "" {
		fix = queentype.SetConfigsCommand(queue, setting)
	}
	return fmt.Sprintf("%s %s %s. To %s, run: %s", strings.Join(assignments, " and "), effect, o.assignment(cause), goal, fix)
}

// offOptions is the defaults without retry delays. An option that has its value from here does nothing.
var offOptions = func() queentype.QueueOptions {
	o := queentype.DefaultOptions()
	o.RetryDelayMs, o.RetryBackoff, o.RetryDelayMaxMs = 0, 0, 0
	return o
}()
