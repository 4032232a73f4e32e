package catalog

import (
	"fmt"

	"queenmq/queen/queentype"
)

// HasHistory reports whether users expect a queue's messages to stay after they were read. Retention does not
// know the Kafka consumers that have yet to commit, or that read the log again.
func HasHistory(q *queentype.Queue, readByKafka bool) bool {
	return q.Fixed || q.Options.CleanupCompact || readByKafka
}

// KeepHistory keeps the preset of a patch from turning deleteCompleted on.
func KeepHistory(p *queentype.OptionsPatch, q *queentype.Queue) {
	if p.PresetSets("DeleteCompleted") {
		p.DeleteCompleted = new(q.Options.DeleteCompleted)
	}
}

// HistoryWarning tells the user what KeepHistory has left out, if anything. q is the result of the patch.
func HistoryWarning(p *queentype.OptionsPatch, q *queentype.Queue) string {
	if !p.PresetSets("DeleteCompleted") || q.Options.DeleteCompleted {
		return ""
	}
	reason := "is read by a Kafka group"
	if q.Fixed {
		reason = "is a Kafka topic"
	} else if q.Options.CleanupCompact {
		reason = "is compacted"
	}
	warning := fmt.Sprintf("%q %s, so it keeps its history and the preset leaves deleteCompleted off. To delete the messages that all groups have completed, run: %s",
		q.Name, reason, queentype.SetOptionsCommand(q.Name, "deleteCompleted=true"))
	if o := &q.Options; o.CleanupDelete && !o.RetentionDisabled && o.RetentionMs >= 0 {
		return fmt.Sprintf("%q deletes unfinished jobs at the end of its retention time, unless you set retentionSeconds=0. %s", q.Name, warning)
	}
	return warning
}

// ErrExistsForKafka is the ErrQueueExists of a queue with named partitions that a Kafka group reads.
var ErrExistsForKafka = fmt.Errorf("%w", queentype.ErrQueueExists)
