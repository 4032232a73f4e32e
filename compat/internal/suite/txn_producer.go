package suite

import (
	"encoding/binary"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// TxnProtocol holds the request versions that select a transaction protocol.
type TxnProtocol struct {
	// implicit means that partitions and groups are added by their first write, and that
	// every EndTxn bumps the epoch (KIP-890).
	implicit                      bool
	produce, offsetCommit, endTxn int16
}

var (
	TxnV1 = TxnProtocol{produce: 11, offsetCommit: 4, endTxn: 4}
	TxnV2 = TxnProtocol{implicit: true, produce: 12, offsetCommit: 5, endTxn: 5}
)

// Batch attributes.
const (
	transactionalBatch = 1 << 4
	controlBatch       = 1 << 5
)

// TxnProducer is a transactional producer on raw connections. A copy keeps its epoch, so it acts as
// a zombie once the epoch is bumped.
type TxnProducer struct {
	TxnProtocol
	t           *T
	coordinator *Wire
	Name        string // the transactional id
	ID          int64
	Epoch       int16
	Timeout     time.Duration
	sequences   map[string]int32 // next sequence by partition and epoch
}

// TxnProducer initializes a new transactional id. It skips the case if the broker lacks the
// protocol.
func (t *T) TxnProducer(protocol TxnProtocol) *TxnProducer {
	return t.txnProducerNamed(t.name("compat-txn"), protocol)
}

func (t *T) txnProducerNamed(name string, protocol TxnProtocol) *TxnProducer {
	if protocol.implicit && t.featureLevel("transaction.version") < 2 {
		t.Skipf("transaction.version 2 is not advertised")
	}
	protocol.produce = t.Max(kmsg.Produce, protocol.produce)
	protocol.offsetCommit = t.Max(kmsg.TxnOffsetCommit, protocol.offsetCommit)
	protocol.endTxn = t.Max(kmsg.EndTxn, protocol.endTxn)
	p := &TxnProducer{TxnProtocol: protocol, t: t, Name: name, Timeout: 5 * time.Minute, sequences: map[string]int32{}}
	t.Until("the transaction coordinator is known", func() bool {
		c, ok := t.Admin().FindTxnCoordinators(t.ctx, name)[name]
		if ok && c.Err == nil {
			p.coordinator = t.DialTo(net.JoinHostPort(c.Host, strconv.Itoa(int(c.Port))))
		}
		return p.coordinator != nil
	})
	p.Restart()
	return p
}

// featureLevel returns the finalized level of a feature, or 0.
func (t *T) featureLevel(name string) int16 {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "compat", "1"
	for _, f := range Ask[*kmsg.ApiVersionsResponse](t.Dial(), req, t.Max(kmsg.ApiVersions, 3)).FinalizedFeatures {
		if f.Name == name {
			return f.MaxVersionLevel
		}
	}
	return 0
}

// retry repeats a request while the coordinator is loading or still ending a transaction.
func (t *T) retry(send func() int16) (code int16) {
	busy := []int16{
		kerr.CoordinatorLoadInProgress.Code, kerr.CoordinatorNotAvailable.Code, kerr.NotCoordinator.Code,
		kerr.ConcurrentTransactions.Code, kerr.NotEnoughReplicas.Code,
	}
	t.Until("the coordinator is ready", func() bool {
		code = send()
		return !slices.Contains(busy, code)
	})
	return code
}

func (t *T) MustSucceed(what string, code int16) {
	if code != 0 {
		t.Fatalf("%s: returned %s", what, CodeName(code))
	}
}

func (p *TxnProducer) InitRequest() *kmsg.InitProducerIDRequest {
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID, req.TransactionTimeoutMillis = &p.Name, int32(p.Timeout.Milliseconds())
	req.ProducerID, req.ProducerEpoch = p.ID, p.Epoch
	return req
}

// Init sends InitProducerId with the producer's id and epoch, and adopts the result.
func (p *TxnProducer) Init() int16 {
	return p.t.retry(func() int16 {
		r := Ask[*kmsg.InitProducerIDResponse](p.coordinator, p.InitRequest(), p.t.Max(kmsg.InitProducerID, 5))
		if r.ErrorCode == 0 {
			p.ID, p.Epoch = r.ProducerID, r.ProducerEpoch
		}
		return r.ErrorCode
	})
}

// Restart takes over the transactional id, as a new process does.
func (p *TxnProducer) Restart() {
	p.ID, p.Epoch = -1, -1
	p.t.MustSucceed("InitProducerId", p.Init())
}

func (p *TxnProducer) AddRequest(tp Topic, partitions ...int32) *kmsg.AddPartitionsToTxnRequest {
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch = p.Name, p.ID, p.Epoch
	req.Topics = []kmsg.AddPartitionsToTxnRequestTopic{{Topic: tp.Name, Partitions: partitions}}
	return req
}

// add sends AddPartitionsToTxn and returns the error code of each partition.
func (p *TxnProducer) add(tp Topic, partitions ...int32) map[int32]int16 {
	codes := map[int32]int16{}
	p.t.retry(func() int16 {
		r := Ask[*kmsg.AddPartitionsToTxnResponse](p.coordinator, p.AddRequest(tp, partitions...), p.t.Max(kmsg.AddPartitionsToTxn, 3))
		if len(r.Topics) != 1 || len(r.Topics[0].Partitions) != len(partitions) {
			p.t.Fatalf("AddPartitionsToTxn of %d partitions returned %+v", len(partitions), r.Topics)
		}
		for _, rp := range r.Topics[0].Partitions {
			codes[rp.Partition] = rp.ErrorCode
		}
		return codes[partitions[0]]
	})
	return codes
}

func (p *TxnProducer) sequenceKey(tp Topic, partition int32) string {
	return fmt.Sprintf("%s/%d/%d", tp.Name, partition, p.Epoch)
}

// Batch returns the producer's next batch for a partition.
func (p *TxnProducer) Batch(tp Topic, partition int32, value string) Batch {
	b := Values(value).From(p.ID, p.Epoch, p.sequences[p.sequenceKey(tp, partition)])
	b.attributes = transactionalBatch
	return b
}

func (p *TxnProducer) ProduceRequest(tp Topic, partition int32, b Batch) *kmsg.ProduceRequest {
	req := ProduceRequest(tp, -1, Part{partition, b.Encode()})
	req.TransactionID = &p.Name
	return req
}

// send produces one record without adding the partition first.
func (p *TxnProducer) send(tp Topic, partition int32, value string) int16 {
	code := p.sendBatch(tp, partition, p.Batch(tp, partition, value))
	if code == 0 {
		p.sequences[p.sequenceKey(tp, partition)]++
	}
	return code
}

func (p *TxnProducer) sendBatch(tp Topic, partition int32, b Batch) int16 {
	w := p.t.DialTo(p.t.leader(tp.Name, partition))
	defer w.Close()
	return p.t.retry(func() int16 {
		return Ask[*kmsg.ProduceResponse](w, p.ProduceRequest(tp, partition, b), p.produce).Topics[0].Partitions[0].ErrorCode
	})
}

// Write adds a record to the transaction, or ends the case.
func (p *TxnProducer) Write(tp Topic, partition int32, value string) {
	if !p.implicit {
		p.t.MustSucceed("AddPartitionsToTxn", p.add(tp, partition)[partition])
	}
	p.t.MustSucceed("Produce of "+value, p.send(tp, partition, value))
}

func (p *TxnProducer) AddGroupRequest(group string) *kmsg.AddOffsetsToTxnRequest {
	return &kmsg.AddOffsetsToTxnRequest{TransactionalID: p.Name, ProducerID: p.ID, ProducerEpoch: p.Epoch, Group: group}
}

func (p *TxnProducer) AddGroup(group string) int16 {
	return p.t.retry(func() int16 {
		return Ask[*kmsg.AddOffsetsToTxnResponse](p.coordinator, p.AddGroupRequest(group), p.t.Max(kmsg.AddOffsetsToTxn, Newest)).ErrorCode
	})
}

func (p *TxnProducer) OffsetRequest(group string, tp Topic, c Commit) *kmsg.TxnOffsetCommitRequest {
	req := kmsg.NewPtrTxnOffsetCommitRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch = p.Name, p.ID, p.Epoch
	req.Group, req.MemberID, req.Generation = group, c.Member, -1
	if c.Member != "" {
		req.Generation = c.Generation
	}
	req.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: tp.Name, TopicID: tp.ID, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{
		{Partition: c.Partition, Offset: c.Offset, LeaderEpoch: c.LeaderEpoch, Metadata: c.Metadata},
	}}}
	return req
}

// sendOffset sends TxnOffsetCommit without adding the group first.
func (p *TxnProducer) sendOffset(req *kmsg.TxnOffsetCommitRequest) int16 {
	w := p.t.DialTo(p.t.Coordinator(req.Group))
	defer w.Close()
	return p.t.retry(func() int16 {
		return Ask[*kmsg.TxnOffsetCommitResponse](w, req, p.offsetCommit).Topics[0].Partitions[0].ErrorCode
	})
}

// writeOffset adds an offset to the transaction, or ends the case.
func (p *TxnProducer) writeOffset(group string, tp Topic, c Commit) {
	if !p.implicit {
		p.t.MustSucceed("AddOffsetsToTxn", p.AddGroup(group))
	}
	p.t.MustSucceed("TxnOffsetCommit", p.sendOffset(p.OffsetRequest(group, tp, c)))
}

func (p *TxnProducer) EndRequest(commit bool) *kmsg.EndTxnRequest {
	return &kmsg.EndTxnRequest{TransactionalID: p.Name, ProducerID: p.ID, ProducerEpoch: p.Epoch, Commit: commit}
}

// end sends EndTxn and adopts the epoch that it returns, if any.
func (p *TxnProducer) end(commit bool) int16 {
	return p.t.retry(func() int16 {
		r := Ask[*kmsg.EndTxnResponse](p.coordinator, p.EndRequest(commit), p.endTxn)
		if r.ErrorCode == 0 && p.implicit {
			p.ID, p.Epoch = r.ProducerID, r.ProducerEpoch
		}
		return r.ErrorCode
	})
}

func (p *TxnProducer) Commit() {
	p.t.MustSucceed("commit", p.end(true))
	p.AwaitState("CompleteCommit")
}

func (p *TxnProducer) Abort() {
	p.t.MustSucceed("abort", p.end(false))
	p.AwaitState("CompleteAbort")
}

// AwaitState waits for a state. Apache Kafka writes the markers after it has responded.
func (p *TxnProducer) AwaitState(state string) {
	p.t.Until("the transaction is in state "+state, func() bool { return p.describe().State == state })
}

func (p *TxnProducer) describe() kmsg.DescribeTransactionsResponseTransactionState {
	req := &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{p.Name}}
	return Ask[*kmsg.DescribeTransactionsResponse](p.coordinator, req, p.t.Max(kmsg.DescribeTransactions, 0)).TransactionStates[0]
}

func (p *TxnProducer) MarkerRequest(tp Topic, partition int32) *kmsg.WriteTxnMarkersRequest {
	return &kmsg.WriteTxnMarkersRequest{Markers: []kmsg.WriteTxnMarkersRequestMarker{{
		ProducerID: p.ID, ProducerEpoch: p.Epoch,
		Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: tp.Name, Partitions: []int32{partition}}},
	}}}
}

func committedFetchRequest(tp Topic, s FetchSpec, partition int32) *kmsg.FetchRequest {
	s.MaxBytes = 1 << 20
	req := FetchRequest(tp, s, partition)
	req.IsolationLevel = 1
	return req
}

// wantCommitted waits until the last stable offset has reached stable. It then checks that
// offset, and the values that a read_committed consumer gets when it starts at from.
func (t *T) wantCommitted(tp Topic, partition int32, from, stable int64, want string) {
	w := t.DialTo(t.leader(tp.Name, partition))
	defer w.Close()
	var got []string
	next := from
	t.Until(fmt.Sprintf("partition %d is stable up to offset %d", partition, stable), func() bool {
		req := committedFetchRequest(tp, FetchSpec{Offset: next}, partition)
		p := Ask[*kmsg.FetchResponse](w, req, t.Max(kmsg.Fetch, Newest)).Topics[0].Partitions[0]
		t.MustSucceed("Fetch", p.ErrorCode)
		if p.LastStableOffset > stable {
			t.Fatalf("partition %d: last stable offset %d, want %d", partition, p.LastStableOffset, stable)
		}
		visible, end := t.committedValues(p)
		got, next = append(got, visible...), max(next, end)
		return p.LastStableOffset == stable && next >= stable
	})
	if strings.Join(got, " ") != want {
		t.Errorf("partition %d from offset %d: read %q, want %q", partition, from, got, want)
	}
}

// committedValues filters single-record batches as a consumer does: a listed producer's
// batches are dropped from its first offset until its next abort marker. end follows the
// last batch.
func (t *T) committedValues(p kmsg.FetchResponseTopicPartition) (visible []string, end int64) {
	aborted := map[int64]bool{}
	for rest := p.RecordBatches; len(rest) > 0; {
		var b kmsg.RecordBatch
		var r kmsg.Record
		t.Must(b.ReadFrom(rest), "decode a batch")
		t.Must(r.ReadFrom(b.Records), "decode a record")
		rest, end = rest[12+b.Length:], b.FirstOffset+1
		p.AbortedTransactions = slices.DeleteFunc(p.AbortedTransactions, func(a kmsg.FetchResponseTopicPartitionAbortedTransaction) bool {
			if a.FirstOffset < end {
				aborted[a.ProducerID] = true
			}
			return a.FirstOffset < end
		})
		switch {
		case b.Attributes&controlBatch != 0:
			if binary.BigEndian.Uint16(r.Key[2:]) == uint16(kmsg.ControlRecordKeyTypeAbort) {
				delete(aborted, b.ProducerID)
			}
		case b.Attributes&transactionalBatch == 0 || !aborted[b.ProducerID]:
			visible = append(visible, string(r.Value))
		}
	}
	return visible, end
}
