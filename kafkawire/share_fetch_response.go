package kafkawire

import (
	"bytes"
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/frame"
	"queenmq/queen/queentype"
)

// shareResults holds the partitions to report in a ShareFetch or ShareAcknowledge response.
type shareResults struct {
	partitions map[queentype.PartitionRef]*shareResult
	lockMillis int32
	unsent     func() // nil without records
}

type shareResult struct {
	queentype.ShareFetched
	ackErr error
}

// of returns the result of a partition, adding it if necessary.
func (s shareResults) of(p queentype.PartitionRef) *shareResult {
	if s.partitions[p] == nil {
		s.partitions[p] = &shareResult{}
	}
	return s.partitions[p]
}

// byTopic returns the sorted partitions of each topic.
func (s shareResults) byTopic() (topics [][]queentype.PartitionRef) {
	sorted := slices.SortedFunc(maps.Keys(s.partitions), func(a, b queentype.PartitionRef) int {
		return cmp.Or(bytes.Compare(a.Queue.TopicID[:], b.Queue.TopicID[:]), cmp.Compare(a.Number, b.Number))
	})
	start := 0
	for i, p := range sorted {
		if i+1 == len(sorted) || sorted[i+1].Queue != p.Queue {
			topics, start = append(topics, sorted[start:i+1]), i+1
		}
	}
	return topics
}

// acquiredRangeBytes estimates the decoded plus encoded size of one acquired range.
const acquiredRangeBytes = 64

// memoryEstimate returns the memory needed to build the response, excluding engine buffers.
func (s shareResults) memoryEstimate() (n int64) {
	for _, p := range s.partitions {
		n += int64(fetchEntryBytes + acquiredRangeBytes*len(p.Acquired) + copiedBytes(p.Batches))
	}
	return n
}

// shareFetchResponse is the zeroCopyResponse of a ShareFetch without a top-level error.
type shareFetchResponse struct {
	*kmsg.ShareFetchResponse
	batches [][][]byte // per partition, in the order of Topics
	memory  queentype.AnswerRoom
	unsent  func() // nil without records
}

// undo takes back the deliveries of a response that was not written.
func (f *shareFetchResponse) undo() {
	if f.unsent != nil {
		f.unsent()
	}
}

func (f *shareFetchResponse) dropDecoded() { f.Topics, f.batches = nil, nil }

func (f *shareFetchResponse) release() { f.memory.Release() }

func (f *shareFetchResponse) abortOnPressure(abort func()) (stop func()) {
	return f.memory.CutWhenWanted(abort)
}

func (f *shareFetchResponse) fill(results shareResults, code func(error) int16) {
	f.AcquisitionLockTimeoutMillis = results.lockMillis
	for _, topic := range results.byTopic() {
		rt := kmsg.ShareFetchResponseTopic{TopicID: topic[0].Queue.TopicID}
		for _, p := range topic {
			result := results.of(p)
			rp := kmsg.ShareFetchResponseTopicPartition{
				Partition: p.Number, ErrorCode: code(result.Err), ErrorMessage: message(result.Err),
				AcknowledgeErrorCode: code(result.ackErr), AcknowledgeErrorMessage: message(result.ackErr),
			}
			for _, a := range result.Acquired {
				rp.AcquiredRecords = append(rp.AcquiredRecords, kmsg.ShareFetchResponseTopicPartitionAcquiredRecord{
					FirstOffset: a.First, LastOffset: a.Last, DeliveryCount: int16(min(a.DeliveryCount, math.MaxInt16)),
				})
			}
			rt.Partitions, f.batches = append(rt.Partitions, rp), append(f.batches, result.Batches)
		}
		f.Topics = append(f.Topics, rt)
	}
}

// Splice writes the same bytes as kmsg's AppendTo, without copying large batches.
// TestShareFetchResponseMatchesKmsg compares the two.
func (f *shareFetchResponse) Splice(w *frame.Writer) {
	growForBatches(w, f.batches)
	w.Int32(f.ThrottleMillis)
	spliceError(w, f.ErrorCode, f.ErrorMessage)
	w.Int32(f.AcquisitionLockTimeoutMillis)
	w.Length(len(f.Topics), true)
	next := 0
	for _, t := range f.Topics {
		w.Buf = append(w.Buf, t.TopicID[:]...)
		w.Length(len(t.Partitions), true)
		for i := range t.Partitions {
			spliceSharePartition(w, &t.Partitions[i], f.batches[next])
			next++
		}
		w.EmptyTags(true)
	}
	w.Length(0, true) // node endpoints
	w.EmptyTags(true)
}

func spliceSharePartition(w *frame.Writer, p *kmsg.ShareFetchResponseTopicPartition, batches [][]byte) {
	w.Int32(p.Partition)
	spliceError(w, p.ErrorCode, p.ErrorMessage)
	spliceError(w, p.AcknowledgeErrorCode, p.AcknowledgeErrorMessage)
	w.Int32(p.CurrentLeader.LeaderID)
	w.Int32(p.CurrentLeader.LeaderEpoch)
	w.EmptyTags(true)
	spliceBatches(w, batches, true)
	w.Length(len(p.AcquiredRecords), true)
	for _, a := range p.AcquiredRecords {
		w.Int64(a.FirstOffset)
		w.Int64(a.LastOffset)
		w.Int16(a.DeliveryCount)
		w.EmptyTags(true)
	}
	w.EmptyTags(true)
}

func spliceError(w *frame.Writer, code int16, message *string) {
	w.Int16(code)
	if message == nil {
		w.Length(-1, true)
	} else {
		w.String(*message, true)
	}
}
