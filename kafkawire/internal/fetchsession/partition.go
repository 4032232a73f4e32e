package fetchsession

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen/queentype"
)

// Partition holds the fetch parameters of one partition.
type Partition struct {
	Key
	Offset           int64
	MaxBytes         int32
	CurrentEpoch     int32
	LastFetchedEpoch int32
}

// Key identifies a partition by topic name or by topic id, as the request does.
type Key struct {
	Topic   string
	TopicID [16]byte
	Number  int32
}

func partitionOf(t *kmsg.FetchRequestTopic, p *kmsg.FetchRequestTopicPartition) Partition {
	return Partition{
		Key:    Key{Topic: t.Topic, TopicID: t.TopicID, Number: p.Partition},
		Offset: p.FetchOffset, MaxBytes: p.PartitionMaxBytes,
		CurrentEpoch: p.CurrentLeaderEpoch, LastFetchedEpoch: p.LastFetchedEpoch,
	}
}

// Result is the outcome of reading one Partition, with its Kafka error code.
type Result struct {
	queentype.ReadAnswer
	Code int16
}
