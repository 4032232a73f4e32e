package mirror

import (
	"errors"
	"fmt"
	"time"

	"queenmq/cmd/queen/internal/kafkaread"
	"queenmq/queen/api"
)

// The errors in this file stop one topic. Each ends with the way forward.

func copyAgain(topic string) string {
	return "delete the topic on Queen (queen topic delete " + topic + ") and run the mirror again"
}

func truncated(p kafkaread.Partition, copied, sourceEnd int64) error {
	return fmt.Errorf("the source's log was truncated: partition %d ends at offset %d there, and the copy at %d; %s",
		p.Number, sourceEnd, copied, copyAgain(p.Topic))
}

func rewritten(p kafkaread.Partition, copied, from int64) error {
	return fmt.Errorf("the source's log was truncated and written again: offsets %d to %d of partition %d hold other records there than in the copy; %s",
		from, copied-1, p.Number, copyAgain(p.Topic))
}

func otherRecords(p kafkaread.Partition, d *Difference) error {
	return fmt.Errorf("the topic was created again on the source, or its log was truncated and written again: at offset %d of partition %d, %s; %s",
		d.Offset, p.Number, d.Problem, copyAgain(p.Topic))
}

func keyDeleted(p kafkaread.Partition, offset int64) error {
	return fmt.Errorf("tombstones may be missing, or the topic was created again on the source: it has neither offset %d of partition %d nor a later record with that key; "+
		"%s, or continue with --accept-missing %s, which may keep deleted keys", offset, p.Number, copyAgain(p.Topic), p.Topic)
}

// missedError says that the source has deleted offsets that this run did not copy. It is no
// conflict if another run copied them.
type missedError struct{ error }

func overtaken(p kafkaread.Partition, copied, sourceStart int64) error {
	return missedError{fmt.Errorf("retention overtook the mirror: the source deleted offsets %d to %d of partition %d before they were copied; "+
		"continue without them with --accept-missing %s, or %s", copied, sourceStart-1, p.Number, p.Topic, copyAgain(p.Topic))}
}

func tombstonesExpired(p kafkaread.Partition, missing int64, behind, retention time.Duration) error {
	return missedError{fmt.Errorf("tombstones may be missing: the copy was last complete %s ago, delete.retention.ms is %d, and the source has compacted partition %d from offset %d on; "+
		"%s, or continue with --accept-missing %s, which may keep deleted keys", behind.Round(time.Second), retention.Milliseconds(), p.Number, missing, copyAgain(p.Topic), p.Topic)}
}

// checkSource returns an error unless a topic of the source is the one that was copied.
func checkSource(t kafkaread.Topic, copied api.MirrorSource) error {
	switch {
	case t.ClusterID != copied.ClusterID:
		return fmt.Errorf("the source's cluster id changed from %s to %s; check the source's address, or %s", copied.ClusterID, t.ClusterID, copyAgain(t.Name))
	case copied.TopicID != "" && t.ID.String() != copied.TopicID:
		return fmt.Errorf("the topic was deleted and created again on the source (its id changed from %s to %s); %s", copied.TopicID, t.ID, copyAgain(t.Name))
	}
	return nil
}

func denied(operation string) error {
	return fmt.Errorf("the source denies %s on this topic; grant it to the mirror's login, or leave the topic out with --exclude-topics", operation)
}

func deletedOnSource(topic string) error {
	return fmt.Errorf("the topic was deleted on the source, and its copy is kept; make the copy writable with queen mirror promote --without-source --topics %s, "+
		"or delete it with queen topic delete %s", topic, topic)
}

var (
	errNotOnSource    = errors.New("the source has no such topic; check --topics, which takes names with * and ?, not regular expressions")
	errOlderQueen     = errors.New("the broker is older than this command, and cannot compare its copy with the source; upgrade the brokers, and restart the mirror")
	errNotMirrored    = errors.New("the topic is not mirrored; copy it with queen mirror run")
	errDeletedOnQueen = errors.New("the topic was deleted on Queen; restart the mirror to copy it again, or leave it out with --exclude-topics")
)
