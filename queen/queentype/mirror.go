package queentype

import "queenmq/store"

// MirrorSpec describes the source of a mirrored topic.
type MirrorSpec struct {
	Topic      string
	Source     store.MirrorSource
	Partitions int
	Configs    map[string]string // recorded in MirrorState.Configs; the caller applies them
}

// MirrorState is a topic that is or was mirrored, and its partitions.
type MirrorState struct {
	store.Mirror
	Logs []store.MirrorPartition // by partition number
}

// ImportItem extends one partition of a mirrored topic from From to End.
type ImportItem struct {
	Partition PartitionRef
	Source    store.MirrorSource
	From      int64 // the offset at which the partition must end now
	End       int64 // where it ends afterwards; offsets without a batch become gaps
	// EndTimestamp is the time of the marker that closes a gap at the end, or 0 if unknown.
	EndTimestamp int64
	LogStart     int64 // raises the log start; at most End
	SourceEpoch  int32 // the source's leader epoch at End-1, or -1
	// Batches are whole record batches with ascending offsets. The first may begin below From only
	// if LogStart hides those offsets. Import modifies them.
	Batches []byte
}

// Imported is the result of an ImportItem. With Err, nothing was stored and a retry would fail too.
type Imported struct {
	store.ImportResult
	Err error
}

// MirrorPosition is the position of a Kafka group on the source.
type MirrorPosition struct {
	GroupID  string
	Share    bool // the offsets are the start offsets of a share group
	Offsets  []Cursor
	Validate bool // only report what would be left out
}

// MirrorBatches is a part of a mirrored partition.
type MirrorBatches struct {
	LogStart, End int64
	Data          []byte // whole record batches; empty if the offset is outside the log
}
