package store

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/google/uuid"
)

// Segment is the data that a call of Append stores in one partition.
type Segment struct {
	Partition int64
	// TopicID and PartitionName identify the partition that the caller means. If Partition is another
	// one, the segment gets SegmentGone. A zero TopicID is not checked.
	TopicID       uuid.UUID
	PartitionName string
	// Epoch is the database epoch in which Known, Verified and Suspects were computed. A connection
	// in another epoch ignores them and does a full search.
	Epoch int32
	// Known is the partition's next offset as known when IDHi and IDLo were generated. An earlier
	// attempt of the same call can only be stored at or above it.
	Known      int64
	IDHi, IDLo int64 // the id base, halves of a UUIDv7
	Window     int32 // the dedup window that the broker assumed, in seconds
	// Source is the dedup source that the broker assumed. It is empty if no id was extracted from a
	// record.
	Source string
	// Verified is the offset up to which the dedup cache has checked the ids. At or below it,
	// Hashes, Withheld and UIDs can occur only within Suspects. It is -1 if nothing was checked.
	Verified int64
	// AsOf is the time from which Verified is valid, in Unix microseconds. The cache has dropped
	// the ids that left the window before then. If the database's clock was set back to before
	// AsOf, SQL does a full search.
	AsOf   int64
	Header []byte // its last 32 bytes per batch describe the batches
	Data   []byte // the concatenated record batches, in their stored form
	Parts  []Part
	// Hashes is empty, or has one element per offset. The zero hash stands for an id that the
	// broker generated.
	Hashes [][16]byte
	// TTLs is empty, or has one element per hash: the id's lifetime in milliseconds if it is
	// shorter than the window, and otherwise 0.
	TTLs     []int64
	UIDs     []UID
	Suspects []Suspect
	// Withheld holds the hashes of likely duplicates, whose messages are not sent. The segment is
	// written only if all of them are already stored.
	Withheld [][16]byte
	// PartitionCount, unless 0, is the number of partitions that the queue must have for the
	// segment to be written. Duplicates are reported in any case.
	PartitionCount int32
}

// Part is a piece of a Segment that is accepted or rejected on its own: one Kafka batch, or one
// HTTP batch.
type Part struct {
	Bytes, Batches int32
	Size           int32 // bytes as served; 0 means Bytes
	Span           int32 // offsets consumed
	Records        int32
	MaxTimestamp   int64
	Producer       int64 // -1 for none
	ProducerEpoch  int32
	BaseSequence   int32
	// Sequences is how many sequence numbers the part consumes; 0 means Span.
	Sequences int32
	// Answered marks a part that stores nothing, because all its records are duplicates. Answer is
	// the offset to return for it, now and for a resend, or -1 for none.
	Answered bool
	Answer   int64
	// Follows marks a part that must not be its producer's first, because an earlier batch may still arrive.
	Follows bool
	// TransactionalID is set for a batch of a Kafka transaction.
	TransactionalID string
}

// served returns the part's size as consumers receive it.
func (p *Part) served() int32 {
	if p.Size == 0 {
		return p.Bytes
	}
	return p.Size
}

// sequences returns how many sequence numbers the part consumes.
func (p *Part) sequences() int32 { return cmp.Or(p.Sequences, p.Span) }

// lastSequence returns the part's last sequence number. Sequences wrap around to 0.
func (p *Part) lastSequence() int32 { return (p.BaseSequence + p.sequences() - 1) & math.MaxInt32 }

// UID is an id from a client that has the form of a generated message id. Generated ids have no
// hash, so SQL also compares it with the id bases of stored segments.
type UID struct {
	Index  int32 // offset within the segment, from 0
	Hi, Lo int64
}

// Suspect is an inclusive range of offsets, with the ids that may occur in it. IDs holds indexes,
// from 0, into Hashes followed by Withheld.
type Suspect struct {
	From, To int64
	IDs      []int32
}

// SegmentStatus says what Append did with a Segment.
type SegmentStatus int16

// The statuses of a segment; see schema/functions/log/append.sql.
const (
	SegmentStored        SegmentStatus = 0
	SegmentAlready       SegmentStatus = 1 // by an earlier attempt of this call
	SegmentDuplicates    SegmentStatus = 2 // nothing written; Dups lists the duplicates
	SegmentWindowChanged SegmentStatus = 3 // nothing written: the window, source or partition count differs; see WindowSeconds
	SegmentGone          SegmentStatus = 4 // the queue or the partition was deleted, or its id now belongs to another
	SegmentBusy          SegmentStatus = 5 // the call did not wait for the partition or an id, or an earlier segment has one of its ids
	SegmentEmpty         SegmentStatus = 6 // every part was left out
	SegmentSkipped       SegmentStatus = 7 // AppendFast wrote nothing and knows nothing; use Append
	SegmentHeld          SegmentStatus = 8 // nothing written; the ids in Dups and Withheld must wait for a Kafka transaction
)

// PartVerdict is the result for one Part of a segment that was not rejected as a whole.
type PartVerdict int16

// The verdicts of a part; see schema/functions/log/append.sql.
const (
	PartStored     PartVerdict = 0
	PartResend     PartVerdict = 1 // stored before; its offset is the original's
	PartOutOfOrder PartVerdict = 2
	PartFenced     PartVerdict = 3
	PartForgotten  PartVerdict = 4 // older than the remembered batches; a resend only if the producer started at sequence 0

	PartNotAdded      PartVerdict = 5 // the partition is not in an open transaction of the producer
	PartWrongProducer PartVerdict = 6 // the transactional id is unknown or has another producer id
	PartDedupSource   PartVerdict = 7 // no longer returned
	PartInsideTxn     PartVerdict = 8 // a plain batch while its producer's transaction is open
	PartDeadlock      PartVerdict = 9 // with SegmentHeld: its transaction and an older one wait for each other's ids
)

// Dup is one id of a segment that is stored already. With SegmentHeld, only Index is set.
type Dup struct {
	Index      int32 // the offset within the segment, or the index in Withheld, from 0
	Offset     int64 // of the original
	IDHi, IDLo int64 // the original's message id; both 0 if it can no longer be read, and only IDHi if a mirror has copied it
	// The original's partition, if it is not the segment's.
	Partition     int64
	PartitionName string
}

// SegmentResult is the result for one Segment.
type SegmentResult struct {
	Status        SegmentStatus
	Epoch         int32 // the connection's database epoch; with Stored, also the segment's leader epoch
	Base, End     int64 // of the stored segment
	Next          int64 // the partition's next offset after the call
	LogStart      int64
	WindowSeconds int32
	CreatedAt     time.Time
	Verdicts      []PartVerdict // one per part, with Stored, Already, Empty and Held
	Offsets       []int64       // one per part; -1 for a rejected part
	Dups          []Dup
	Withheld      []Dup // the originals of the withheld ids: all with Stored, none with Already
	// Compacted is valid with Dups. It means that compaction may have removed the originals.
	Compacted bool
	Txn       TxnMarks // at Next
}

// splitDups moves the duplicates of withheld ids from Dups to Withheld. SQL numbers the withheld
// ids after the segment's own hashes, of which there are hashed.
func (r *SegmentResult) splitDups(hashed int32) {
	i := slices.IndexFunc(r.Dups, func(d Dup) bool { return d.Index >= hashed })
	if i < 0 {
		return
	}
	r.Dups, r.Withheld = r.Dups[:i:i], r.Dups[i:]
	for i := range r.Withheld {
		r.Withheld[i].Index -= hashed
	}
}
