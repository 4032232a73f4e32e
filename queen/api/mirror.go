package api

// MirrorSource identifies a topic of the Kafka cluster that is copied.
type MirrorSource struct {
	ClusterID string `json:"clusterId" jsonschema:"optional"`
	// Empty before Kafka 2.8.
	TopicID string `json:"topicId" jsonschema:"optional"`
}

// MirrorSpec is the body of POST /mirror/topics/{queue}. The request creates a mirrored topic, or
// takes over an empty one, or brings a mirrored one up to date. It does not change a promoted topic.
type MirrorSpec struct {
	Source     MirrorSource `json:"source" jsonschema:"optional"`
	Partitions int          `json:"partitions" jsonschema:"minimum=1"`
	// The source's effective values.
	Configs []MirrorConfig `json:"configs,omitempty" jsonschema:"maxItems=1000"`
	// Report conflicts and ignored configs, and change nothing.
	Validate bool `json:"validate,omitempty"`
}

// MirrorConfig is a topic config of the source.
type MirrorConfig struct {
	Name  string `json:"name"`
	Value string `json:"value"`
	// It is set on the topic, and not a broker default.
	Explicit bool `json:"explicit,omitempty"`
}

// ConfigNote says why a config of the source is not copied, or that it has no effect.
type ConfigNote struct {
	Name   string `json:"name"`
	Value  string `json:"value"`
	Reason string `json:"reason"`
}

// MirrorTopic is a topic that is or was mirrored.
type MirrorTopic struct {
	Topic      string       `json:"topic"`
	Source     MirrorSource `json:"source"`
	Partitions int          `json:"partitions"`
	StartedAt  Time         `json:"startedAt"`
	// Null while the topic is read-only.
	PromotedAt *Time `json:"promotedAt"`

	// The time of the last report, or null before the first.
	ReportedAt *Time `json:"reportedAt"`
	// Offsets that have yet to be copied.
	Lag         int64  `json:"lag"`
	SecondsLeft *int64 `json:"secondsLeft"`
	// Why the copy has stopped.
	Error string `json:"error,omitempty"`
	// Why the last report is out of date, although the mirror runs.
	Stalled string `json:"stalled,omitempty"`
	// The latest time of which all of the source's records are here.
	CaughtUpAt *Time `json:"caughtUpAt"`
}

// MirrorTopicState is the response of GET and POST /mirror/topics/{queue}, and of a promotion.
type MirrorTopicState struct {
	MirrorTopic
	// The database's clock, which the other times use too.
	Now Time `json:"now"`
	// By partition number. Empty if a request with validate found no mirror.
	Logs        []MirrorPartition `json:"logs"`
	ConfigNotes []ConfigNote      `json:"configNotes,omitempty"`
	// The limit on the body of an import.
	ImportBytesMax int `json:"importBytesMax"`
}

// MirrorPartition is the extent of a partition's log.
type MirrorPartition struct {
	LogStart int64 `json:"logStart"`
	// The next offset. In a promoted topic, the next offset at the promotion.
	End int64 `json:"end"`
	// The source's leader epoch before end, or -1.
	SourceEpoch int32 `json:"sourceEpoch"`
}

// MirrorStatus is the response of GET /mirror.
type MirrorStatus struct {
	Now Time `json:"now"`
	// By name.
	Topics []MirrorTopic `json:"topics"`
	// By name.
	Groups []MirrorGroup `json:"groups" jsonschema:"items=MirrorGroup"`
	// By topic, the groups whose offsets in that topic were copied.
	TopicGroups map[string][]string `json:"topicGroups,omitempty"`
}

// MirrorImport extends one partition from From to End. It is stored whole or not at all, unless the
// request exceeds 5,000 rows or 512 MiB after decompression. The batches beyond that are not stored,
// and their items get the status "moved".
//
// The body of POST /mirror/import is one line of JSON, {"items": [MirrorImport…]}, a line feed, and
// the Batches of all items in order. A partition may occur once.
type MirrorImport struct {
	Topic     string       `json:"topic"`
	Source    MirrorSource `json:"source"`
	Partition int32        `json:"partition"`
	// From is the offset at which the partition must end now.
	From int64 `json:"from"`
	// End is the offset at which it ends afterwards. Offsets without a batch become gaps. A gap at the
	// end is closed with a commit marker, so that consumers reach End, unless it is below LogStart.
	End int64 `json:"end"`
	// EndTimestamp is the time of that marker in Unix milliseconds, or 0 if unknown.
	EndTimestamp int64 `json:"endTimestamp,omitempty"`
	// LogStart raises the log start. It is at most End.
	LogStart int64 `json:"logStart"`
	// SourceEpoch is the source's leader epoch at End-1, or -1 if unknown.
	SourceEpoch int32 `json:"sourceEpoch"`
	// Bytes is the length of Batches. The client sets it.
	Bytes int `json:"bytes"`
	// Batches are whole record batches of format 2 with their source offsets, ascending, and without
	// aborted ones. The broker drops markers and empty batches, and clears producer ids. The first
	// batch may begin below From only if LogStart is at least From.
	Batches []byte `json:"-"`
}

// MirrorImported is the result of a MirrorImport.
type MirrorImported struct {
	// moved: continue at end, because the partition did not end at from, or because the request exceeds 5,000 rows or 512
	// MiB after decompression and only the first batches were stored. unknown: there is no such mirrored partition.
	Status string `json:"status" jsonschema:"enum=stored,enum=moved,enum=promoted,enum=unknown,enum=failed"`
	MirrorPartition
	// With the status failed. A retry would fail too.
	Error string `json:"error,omitempty"`
}

// MirrorReport is the progress of one topic, in POST /mirror/report. Reports for other topics
// than mirrored ones are ignored.
type MirrorReport struct {
	Topic string `json:"topic"`
	// Offsets that the source has and this cluster lacks.
	Lag         int64  `json:"lag" jsonschema:"optional,minimum=0"`
	SecondsLeft *int64 `json:"secondsLeft,omitempty" jsonschema:"minimum=0"`
	// The age of the newest source end offsets that all partitions have reached.
	CaughtUpMsAgo *int64 `json:"caughtUpMsAgo,omitempty" jsonschema:"minimum=0"`
	// Why the topic has stopped.
	Error string `json:"error,omitempty"`
	// Why the lag is unknown. The time, lag and error of the last report are then kept.
	Stalled string `json:"stalled,omitempty"`
}

// MirrorOffsets is the body of POST /mirror/groups: the position of one group on the source.
type MirrorOffsets struct {
	// The Kafka group id.
	Group string `json:"group"`
	// The offsets are the start offsets of a share group.
	Share bool `json:"share,omitempty"`
	// Those of topics that were never mirrored are ignored.
	Offsets []MirrorOffset `json:"offsets" jsonschema:"optional"`
	// Only report which topics would be left out.
	Validate bool `json:"validate,omitempty"`
}

// MirrorOffset is a committed offset. If the copy has not reached it, the group is placed at the
// end of the copy, and the mirror must send it again.
type MirrorOffset struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition" jsonschema:"minimum=0"`
	Offset    int64  `json:"offset" jsonschema:"minimum=-1"`
	Metadata  []byte `json:"metadataBase64,omitempty"`
}

// MirrorGroup is a group whose offsets are copied.
type MirrorGroup struct {
	Group string `json:"group"`
	Share bool   `json:"share"`
	// The group is or was used in this cluster, so not all of its offsets are copied.
	Active bool `json:"active"`
	// Offsets by which it trails its position on the source.
	Behind     int64 `json:"behind"`
	ReportedAt Time  `json:"reportedAt"`
}

// MirrorGroupCopy is the response of POST /mirror/groups.
type MirrorGroupCopy struct {
	MirrorGroup
	// The topics that a copy left out. An active group without any has the name of another kind of group, and nothing was
	// copied.
	UsedTopics []string `json:"usedTopics,omitempty"`
}

// MirrorBatches is the response of GET /mirror/topics/{queue}/batches.
type MirrorBatches struct {
	LogStart int64 `json:"logStart"`
	End      int64 `json:"end"`
	// Whole record batches from the requested offset on. Absent if that is outside the log.
	Batches []byte `json:"batchesBase64,omitempty"`
}

// MirrorTransaction is a transactional id of the source, in POST /mirror/transactions.
type MirrorTransaction struct {
	ID         string `json:"id"`
	ProducerID int64  `json:"producerId" jsonschema:"minimum=0"`
	// The producer's epoch if its last transaction has committed, and otherwise -1.
	CommittedEpoch int16 `json:"committedEpoch" jsonschema:"optional,minimum=-1"`
}

// MirrorPromotion is the body of POST /mirror/topics/{queue}/promote.
type MirrorPromotion struct {
	// The offset that each partition must have reached, by number. It may be empty.
	Ends []int64 `json:"ends,omitempty" jsonschema:"minimum=0"`
	// Allow retention to delete records that a group has yet to read.
	Force bool `json:"force,omitempty"`
}
