package catalog

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"queenmq/queen/queentype"
)

// This file describes how an existing queue differs from the one that a request wanted to create.

// TopicExistsError is an ErrQueueExists with the options that the new topic would have had.
type TopicExistsError struct {
	Err    error
	Wanted queentype.QueueOptions
}

// Error implements error.
func (e *TopicExistsError) Error() string { return e.Err.Error() }

// Unwrap returns the wrapped ErrQueueExists.
func (e *TopicExistsError) Unwrap() error { return e.Err }

// OptionDifferences returns a warning if a queue lacks options of a patch or of a preset, which may be empty.
// A preset's option counts only while the queue has the plain default. Any other value is deliberate.
// readByKafka is as for HasHistory.
func OptionDifferences(q *queentype.Queue, given queentype.OptionsPatch, preset string, readByKafka bool) []string {
	if preset != "" && given.DeleteCompleted == nil && !q.Options.DeleteCompleted && HasHistory(q, readByKafka) {
		given.DeleteCompleted = new(false) // the preset would leave it so too
	}
	tuned := given
	for name := range presets[preset] {
		if o := queentype.OptionByKey(name); !o.In(&given) && !o.Equal(&q.Options, new(queentype.DefaultOptions())) {
			o.Set(&tuned, o.Get(&q.Options))
		}
	}
	wanted, known := withPreset(q, tuned, preset)
	if !known {
		return nil
	}
	reset, _ := withPreset(q, given, preset)
	if slices.ContainsFunc(queentype.Options, func(o *queentype.Option) bool { return !o.Equal(&wanted, &reset) }) {
		preset = "" // it would undo the tuning, so the command names each option
	}
	var current, flags []string
	labeled := false // with flags that only queue set has
	args := []string{q.Name}
	if preset != "" {
		flags = queentype.Flag("preset", preset)
	}
	for _, o := range queentype.Options {
		differs := !o.Equal(&q.Options, &wanted)
		switch {
		case differs && o.TopLevel:
			current = append(current, fmt.Sprintf("%s=%q", o.Name, o.Get(&q.Options)))
			flags, labeled = append(flags, queentype.Flag(o.Name, fmt.Sprint(o.Get(&wanted)))...), true
			continue
		case differs:
			current = append(current, o.Assignment(&q.Options))
		}
		// An option that is right already must be repeated if the preset would replace it.
		_, inPreset := presets[preset][o.Name]
		implied := o.Field == "HoldFailed" && !o.In(&given)
		if differs && preset == "" && !implied || o.In(&given) && (differs || inPreset) {
			args = append(args, o.Assignment(&wanted))
		}
	}
	verb := "queue set"
	if !labeled && q.Options.Order != wanted.Order {
		verb = "queue convert" // existing groups would keep their order
	}
	return keptWarning(q, current, queentype.Command(verb, args, flags))
}

// ExpiresByDefault reports whether a topic deletes old messages although nobody has set its retention.
func ExpiresByDefault(q *queentype.Queue) bool {
	o := &q.Options
	return q.Fixed && o.CleanupDelete && !o.RetentionDisabled && o.RetentionMs >= 0 && o.Configs["retention.ms"] == ""
}

// ConvertCommand returns the command that gives a queue and its groups the options of a patch.
func ConvertCommand(q *queentype.Queue, p *queentype.OptionsPatch) string {
	preset := p.Preset
	byPreset, _ := withPreset(q, queentype.OptionsPatch{}, preset)
	wanted := p.Apply(q.Options, q.Options)
	endsExpiry := p.Declare && !p.AsTopic && ExpiresByDefault(q)
	if endsExpiry && p.RetentionMs == nil {
		wanted.RetentionMs = queentype.DefaultRetentionMs
	}
	var flags []string
	if preset != "" {
		flags = queentype.Flag("preset", preset)
	}
	args := []string{q.Name}
	for _, o := range queentype.Options {
		differs := !o.Equal(&wanted, &byPreset) || o.Name == queentype.RetentionSeconds && endsExpiry
		implied := o.Field == "HoldFailed" && !o.In(p)
		if differs && !implied && o.Name != "" && !o.TopLevel {
			args = append(args, o.Assignment(&wanted))
		}
	}
	return queentype.Command("queue convert", args, flags)
}

// changeCommand returns the command that applies a patch without a preset.
func changeCommand(q *queentype.Queue, p *queentype.OptionsPatch) string {
	wanted := p.Apply(q.Options, q.Options)
	if wanted.Order != q.Options.Order {
		return ConvertCommand(q, p)
	}
	args, flags := []string{q.Name}, []string(nil)
	for _, o := range queentype.Options {
		switch {
		case !o.In(p) || o.Equal(&wanted, &q.Options):
		case o.TopLevel:
			flags = append(flags, queentype.Flag(o.Name, fmt.Sprint(o.Get(&wanted)))...)
		default:
			args = append(args, o.Assignment(&wanted))
		}
	}
	return queentype.Command("queue set", args, flags)
}

// withPreset returns a queue's options after a patch and a preset, which may be empty.
func withPreset(q *queentype.Queue, patch queentype.OptionsPatch, preset string) (_ queentype.QueueOptions, known bool) {
	if preset != "" {
		err := ApplyPreset(&patch, preset)
		if err != nil {
			return queentype.QueueOptions{}, false
		}
	}
	patch.Merge = true
	return patch.Apply(q.Options, q.Options), true
}

// ConfigDifferences returns a warning if a topic's configs differ from the wanted ones. Both are in Kafka's form.
func ConfigDifferences(q *queentype.Queue, configs, wanted map[string]string) []string {
	var current, changes []string
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		if configs[name] != wanted[name] {
			current, changes = append(current, name+"="+configs[name]), append(changes, name+"="+wanted[name])
		}
	}
	return keptWarning(q, current, queentype.SetConfigsCommand(q.Name, changes...))
}

// PartitionDifference returns a warning if a queue is not a topic with that many partitions. 0 accepts any queue.
func PartitionDifference(q *queentype.Queue, wanted int) []string {
	switch {
	case wanted == 0 || q.Fixed && q.Partitions == wanted:
		return nil
	case !q.Fixed:
		return []string{fmt.Sprintf("%q exists as a queue with named partitions, and cannot become a topic with a fixed number of them. Use another name", q.Name)}
	case q.Partitions > wanted:
		return []string{fmt.Sprintf("%q exists and keeps partitions=%d, because partitions cannot be removed. To get %d, use another name", q.Name, q.Partitions, wanted)}
	}
	return keptWarning(q, []string{fmt.Sprint("partitions=", q.Partitions)}, queentype.Command("topic add-partitions", []string{q.Name}, queentype.Flag("total", strconv.Itoa(wanted))))
}

func keptWarning(q *queentype.Queue, current []string, fix string) []string {
	if current == nil {
		return nil
	}
	return []string{fmt.Sprintf("%q exists and keeps %s. To apply the requested settings, run: %s", q.Name, strings.Join(current, ", "), fix)}
}
