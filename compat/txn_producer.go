package compat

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

// txnProtocol holds the request versions that select a transaction protocol.
type txnProtocol struct {
	// implicit means that partitions and groups are added by their first write, and that
	// every EndTxn bumps the epoch (KIP-890).
	implicit                      bool
	produce, offsetCommit, endTxn int16
}

var (
	txnV1 = txnProtocol{produce: 11, offsetCommit: 4, endTxn: 4}
	txnV2 = txnProtocol{implicit: true, produce: 12, offsetCommit: 5, endTxn: 5}
)

// Batch attributes.
const (
	transactionalBatch = 1 << 4
	controlBatch       = 1 << 5
)

// txnProducer is a transactional producer on raw connections. A copy keeps its epoch, so it acts as
// a zombie once the epoch is bumped.
type txnProducer struct {
	txnProtocol
	t           *T
	coordinator *wire
	name        string // the transactional id
	id          int64
	epoch       int16
	timeout     time.Duration
	sequences   map[string]int32 // next sequence by partition and epoch
}

// txnProducer initializes a new transactional id. It skips the case if the broker lacks the
// protocol.
func (t *T) txnProducer(protocol txnProtocol) *txnProducer {
	return t.txnProducerNamed(t.name("compat-txn"), protocol)
}

func (t *T) txnProducerNamed(name string, protocol txnProtocol) *txnProducer {
	if protocol.implicit && t.featureLevel("transaction.version") < 2 {
		t.Skipf("transaction.version 2 is not advertised")
	}
	protocol.produce = t.max(kmsg.Produce, protocol.produce)
	protocol.offsetCommit = t.max(kmsg.TxnOffsetCommit, protocol.offsetCommit)
	protocol.endTxn = t.max(kmsg.EndTxn, protocol.endTxn)
	p := &txnProducer{txnProtocol: protocol, t: t, name: name, timeout: 5 * time.Minute, sequences: map[string]int32{}}
	t.until("the transaction coordinator is known", func() bool {
		c, ok := t.adm().FindTxnCoordinators(t.ctx, name)[name]
		if ok && c.Err == nil {
			p.coordinator = t.dialTo(net.JoinHostPort(c.Host, strconv.Itoa(int(c.Port))))
		}
		return p.coordinator != nil
	})
	p.restart()
	return p
}

// featureLevel returns the finalized level of a feature, or 0.
func (t *T) featureLevel(name string) int16 {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "compat", "1"
	for _, f := range ask[*kmsg.ApiVersionsResponse](t.dial(), req, t.max(kmsg.ApiVersions, 3)).FinalizedFeatures {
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
	t.until("the coordinator is ready", func() bool {
		code = send()
		return !slices.Contains(busy, code)
	})
	return code
}

func (t *T) mustSucceed(what string, code int16) {
	if code != 0 {
		t.Fatalf("%s: returned %s", what, codeName(code))
	}
}

func (p *txnProducer) initRequest() *kmsg.InitProducerIDRequest {
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID, req.TransactionTimeoutMillis = &p.name, int32(p.timeout.Milliseconds())
	req.ProducerID, req.ProducerEpoch = p.id, p.epoch
	return req
}

// init sends InitProducerId with the producer's id and epoch, and adopts the result.
func (p *txnProducer) init() int16 {
	return p.t.retry(func() int16 {
		r := ask[*kmsg.InitProducerIDResponse](p.coordinator, p.initRequest(), p.t.max(kmsg.InitProducerID, 5))
		if r.ErrorCode == 0 {
			p.id, p.epoch = r.ProducerID, r.ProducerEpoch
		}
		return r.ErrorCode
	})
}

// restart takes over the transactional id, as a new process does.
func (p *txnProducer) restart() {
	p.id, p.epoch = -1, -1
	p.t.mustSucceed("InitProducerId", p.init())
}

func (p *txnProducer) addRequest(tp topic, partitions ...int32) *kmsg.AddPartitionsToTxnRequest {
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch = p.name, p.id, p.epoch
	req.Topics = []kmsg.AddPartitionsToTxnRequestTopic{{Topic: tp.name, Partitions: partitions}}
	return req
}

// add sends AddPartitionsToTxn and returns the error code of each partition.
func (p *txnProducer) add(tp topic, partitions ...int32) map[int32]int16 {
	codes := map[int32]int16{}
	p.t.retry(func() int16 {
		r := ask[*kmsg.AddPartitionsToTxnResponse](p.coordinator, p.addRequest(tp, partitions...), p.t.max(kmsg.AddPartitionsToTxn, 3))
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

func (p *txnProducer) sequenceKey(tp topic, partition int32) string {
	return fmt.Sprintf("%s/%d/%d", tp.name, partition, p.epoch)
}

// batch returns the producer's next batch for a partition.
func (p *txnProducer) batch(tp topic, partition int32, value string) batch {
	b := values(value).from(p.id, p.epoch, p.sequences[p.sequenceKey(tp, partition)])
	b.attributes = transactionalBatch
	return b
}

func (p *txnProducer) produceRequest(tp topic, partition int32, b batch) *kmsg.ProduceRequest {
	req := produceRequest(tp, -1, part{partition, b.encode()})
	req.TransactionID = &p.name
	return req
}

// send produces one record without adding the partition first.
func (p *txnProducer) send(tp topic, partition int32, value string) int16 {
	code := p.sendBatch(tp, partition, p.batch(tp, partition, value))
	if code == 0 {
		p.sequences[p.sequenceKey(tp, partition)]++
	}
	return code
}

func (p *txnProducer) sendBatch(tp topic, partition int32, b batch) int16 {
	w := p.t.dialTo(p.t.leader(tp.name, partition))
	defer w.close()
	return p.t.retry(func() int16 {
		return ask[*kmsg.ProduceResponse](w, p.produceRequest(tp, partition, b), p.produce).Topics[0].Partitions[0].ErrorCode
	})
}

// write adds a record to the transaction, or ends the case.
func (p *txnProducer) write(tp topic, partition int32, value string) {
	if !p.implicit {
		p.t.mustSucceed("AddPartitionsToTxn", p.add(tp, partition)[partition])
	}
	p.t.mustSucceed("Produce of "+value, p.send(tp, partition, value))
}

func (p *txnProducer) addGroupRequest(group string) *kmsg.AddOffsetsToTxnRequest {
	return &kmsg.AddOffsetsToTxnRequest{TransactionalID: p.name, ProducerID: p.id, ProducerEpoch: p.epoch, Group: group}
}

func (p *txnProducer) addGroup(group string) int16 {
	return p.t.retry(func() int16 {
		return ask[*kmsg.AddOffsetsToTxnResponse](p.coordinator, p.addGroupRequest(group), p.t.max(kmsg.AddOffsetsToTxn, newest)).ErrorCode
	})
}

func (p *txnProducer) offsetRequest(group string, tp topic, c commit) *kmsg.TxnOffsetCommitRequest {
	req := kmsg.NewPtrTxnOffsetCommitRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch = p.name, p.id, p.epoch
	req.Group, req.MemberID, req.Generation = group, c.member, -1
	if c.member != "" {
		req.Generation = c.generation
	}
	req.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: tp.name, TopicID: tp.id, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{
		{Partition: c.partition, Offset: c.offset, LeaderEpoch: c.leaderEpoch, Metadata: c.metadata},
	}}}
	return req
}

// sendOffset sends TxnOffsetCommit without adding the group first.
func (p *txnProducer) sendOffset(req *kmsg.TxnOffsetCommitRequest) int16 {
	w := p.t.dialTo(p.t.coordinator(req.Group))
	defer w.close()
	return p.t.retry(func() int16 {
		return ask[*kmsg.TxnOffsetCommitResponse](w, req, p.offsetCommit).Topics[0].Partitions[0].ErrorCode
	})
}

// writeOffset adds an offset to the transaction, or ends the case.
func (p *txnProducer) writeOffset(group string, tp topic, c commit) {
	if !p.implicit {
		p.t.mustSucceed("AddOffsetsToTxn", p.addGroup(group))
	}
	p.t.mustSucceed("TxnOffsetCommit", p.sendOffset(p.offsetRequest(group, tp, c)))
}

func (p *txnProducer) endRequest(commit bool) *kmsg.EndTxnRequest {
	return &kmsg.EndTxnRequest{TransactionalID: p.name, ProducerID: p.id, ProducerEpoch: p.epoch, Commit: commit}
}

// end sends EndTxn and adopts the epoch that it returns, if any.
func (p *txnProducer) end(commit bool) int16 {
	return p.t.retry(func() int16 {
		r := ask[*kmsg.EndTxnResponse](p.coordinator, p.endRequest(commit), p.endTxn)
		if r.ErrorCode == 0 && p.implicit {
			p.id, p.epoch = r.ProducerID, r.ProducerEpoch
		}
		return r.ErrorCode
	})
}

func (p *txnProducer) commit() {
	p.t.mustSucceed("commit", p.end(true))
	p.awaitState("CompleteCommit")
}

func (p *txnProducer) abort() {
	p.t.mustSucceed("abort", p.end(false))
	p.awaitState("CompleteAbort")
}

// awaitState waits for a state. Apache Kafka writes the markers after it has responded.
func (p *txnProducer) awaitState(state string) {
	p.t.until("the transaction is in state "+state, func() bool { return p.describe().State == state })
}

func (p *txnProducer) describe() kmsg.DescribeTransactionsResponseTransactionState {
	req := &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{p.name}}
	return ask[*kmsg.DescribeTransactionsResponse](p.coordinator, req, p.t.max(kmsg.DescribeTransactions, 0)).TransactionStates[0]
}

func (p *txnProducer) markerRequest(tp topic, partition int32) *kmsg.WriteTxnMarkersRequest {
	return &kmsg.WriteTxnMarkersRequest{Markers: []kmsg.WriteTxnMarkersRequestMarker{{
		ProducerID: p.id, ProducerEpoch: p.epoch,
		Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: tp.name, Partitions: []int32{partition}}},
	}}}
}

func committedFetchRequest(tp topic, s fetchSpec, partition int32) *kmsg.FetchRequest {
	s.maxBytes = 1 << 20
	req := fetchRequest(tp, s, partition)
	req.IsolationLevel = 1
	return req
}

// wantCommitted waits until the last stable offset has reached stable. It then checks that
// offset, and the values that a read_committed consumer gets when it starts at from.
func (t *T) wantCommitted(tp topic, partition int32, from, stable int64, want string) {
	w := t.dialTo(t.leader(tp.name, partition))
	defer w.close()
	var got []string
	next := from
	t.until(fmt.Sprintf("partition %d is stable up to offset %d", partition, stable), func() bool {
		req := committedFetchRequest(tp, fetchSpec{offset: next}, partition)
		p := ask[*kmsg.FetchResponse](w, req, t.max(kmsg.Fetch, newest)).Topics[0].Partitions[0]
		t.mustSucceed("Fetch", p.ErrorCode)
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
		t.must(b.ReadFrom(rest), "decode a batch")
		t.must(r.ReadFrom(b.Records), "decode a record")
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
