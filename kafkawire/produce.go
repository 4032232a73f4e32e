package kafkawire

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/frame"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
)

// kafkaJSProduceVersion is the version that KafkaJS uses. If the id of a broker changes during a send, KafkaJS leaves
// all records out of its request, and would take any response for success. After a disconnect, it sends them again.
const kafkaJSProduceVersion = 7

// produce handles Produce (0) v3–13. It passes the batches unchanged to the engine,
// which validates and deduplicates them. From v12, a transactional batch adds its
// partition to the transaction (KIP-890).
//
// Both acks=1 and acks=-1 wait for the PostgreSQL commit. With acks=0 there is no
// response, and an error closes the connection so that the client refreshes its
// metadata. The leader hints of KIP-951 are not sent, because any broker serves any
// partition.
func (c *conn) produce(ctx context.Context, r *request) awaitResponse {
	req := r.body.(*kmsg.ProduceRequest)
	if len(req.Topics) == 0 && req.Version == kafkaJSProduceVersion {
		return func() (kmsg.Response, error) { return nil, errors.New("a Produce request has no topics") }
	}
	transactionalID := text(req.TransactionID) // as in Kafka, a plain batch may come with an empty id
	p := &pendingProduce{c: c, req: r, acks: req.Acks, canAbort: transactionalID != "" && req.Version >= 11}
	p.resp = req.ResponseKind().(*kmsg.ProduceResponse)

	var requestErr error
	switch {
	case req.Acks != -1 && req.Acks != 0 && req.Acks != 1:
		requestErr = errInvalidAcks
	case transactionalID != "":
		requestErr = r.require(access.Write, access.TransactionalID(transactionalID))
	}
	p.resp.ThrottleMillis = c.charge(r, access.ProducerByteRate, r.size)
	denied := c.deniedTopics(ctx, r, access.Write, len(req.Topics), func(i int) queentype.QueueRef {
		return queueRef(req.Topics[i].Topic, req.Topics[i].TopicID)
	})
	var items []queentype.AppendItem
	for _, t := range req.Topics {
		rt := kmsg.NewProduceResponseTopic()
		rt.Topic, rt.TopicID = t.Topic, t.TopicID
		for _, part := range t.Partitions {
			rp := kmsg.NewProduceResponseTopicPartition()
			rp.Partition, rp.BaseOffset, rp.LogStartOffset, rp.LogAppendTime = part.Partition, -1, -1, -1
			rt.Partitions = append(rt.Partitions, rp)
			err := cmp.Or(requestErr, denied[queueRef(t.Topic, t.TopicID)])
			switch {
			case err != nil:
			case queentype.IsInternalTopic(t.Topic): // even if it does not exist; the engine refuses it by id
				err = fmt.Errorf("%w: the topic is internal", queentype.ErrInvalidName)
			default:
				err = checkRecords(req.Version, t.Topic, part.Records)
			}
			p.rejected = append(p.rejected, err)
			at := partitionRef(t.Topic, t.TopicID, part.Partition)
			var h *halt
			var flag *atomic.Bool
			if req.Acks != 0 && !hasProducerID(part.Records) {
				h = c.haltOf(r, at)
				flag = &h.flag
			}
			if h != nil && errors.Is(err, queentype.ErrUnavailable) {
				flag.Store(true)
			}
			p.halts = append(p.halts, h)
			if err == nil {
				items = append(items, queentype.AppendItem{
					Partition: at,
					Batch:     part.Records,

					TransactionalID: transactionalID,
					TxnV2:           req.Version >= 12,
					StartsAtZero:    c.startsAtZero(req),
					ClientID:        r.clientID,
					ClientSoftware:  text(c.software.Load()),

					DeadlockAtCommit: c.deadlockAtCommit(),
					Halt:             flag,
				})
			}
		}
		p.resp.Topics = append(p.resp.Topics, rt)
	}

	timeout := c.srv.cfg.ProduceTimeout
	if req.Acks == 0 {
		timeout = c.srv.cfg.noAcksTimeout()
	} else if req.TimeoutMillis > 0 {
		timeout = max(time.Second, time.Duration(req.TimeoutMillis)*time.Millisecond)
	}
	p.ctx, r.cancelWait = context.WithTimeoutCause(ctx, timeout, queentype.ErrTimedOut)
	if len(items) > 0 {
		if err := c.checkTerm(); err != nil {
			return func() (kmsg.Response, error) { return nil, err }
		}
		p.appends = c.srv.engine.Append(p.ctx, items)
		r.appends = p.appends
	}
	return p.wait
}

// startsAtZero reports whether a producer must begin each partition at sequence 0. Java sends later batches to a new
// leader while the first ones are still in flight to the old one. If they were accepted, the first could never be stored.
//
// Kafka accepts any first sequence, because the producer's state may have expired. In that case Java starts again at 0
// after the refusal, from release 2.8 (v9) and outside transactions. For other clients it would be a fatal error.
func (c *conn) startsAtZero(req *kmsg.ProduceRequest) bool {
	return c.library() == javaLibrary && req.Version >= 9 && text(req.TransactionID) == ""
}

// pendingProduce is a Produce request whose appends are in flight.
type pendingProduce struct {
	c    *conn
	req  *request
	acks int16
	ctx  context.Context // limits the wait; canceled by request.cancelWait

	canAbort bool // the producer understands TRANSACTION_ABORTABLE

	resp     *kmsg.ProduceResponse
	rejected []error              // one per partition; nil where an append was started
	appends  []*queentype.Pending // one per nil entry of rejected
	halts    []*halt              // one per partition; nil where none applies
}

// wait waits for the appends and completes the response, in request order.
func (p *pendingProduce) wait() (kmsg.Response, error) {
	var firstErr error
	rejected, appends, halts := p.rejected, p.appends, p.halts
	for i := range p.resp.Topics {
		t := &p.resp.Topics[i]
		for j := range t.Partitions {
			part := &t.Partitions[j]
			err := rejected[0]
			rejected = rejected[1:]
			if err == nil {
				var done queentype.Appended
				done, err = appends[0].Result(p.ctx)
				if err == nil {
					part.BaseOffset, part.LogStartOffset = done.BaseOffset, done.LogStart
					if !done.LogAppendTime.IsZero() {
						part.LogAppendTime = done.LogAppendTime.UnixMilli()
					}
				}
				appends = appends[1:]
			}
			if halts[0] != nil && errors.Is(err, queentype.ErrTimedOut) {
				halts[0].flag.Store(true)
			}
			halts = halts[1:]
			if err != nil {
				part.ErrorCode, part.ErrorMessage = abortable(produceCode(p.c.logUnexpected(p.req, err)), p.canAbort), p.req.partitionMessage(err)
				if errors.Is(err, queentype.ErrIDDeadlock) {
					part.ErrorCode = p.c.deadlockCode(p.canAbort)
				}
				part.ErrorRecords = recordErrors(err)
				if firstErr == nil {
					firstErr = fmt.Errorf("produce to %s/%d with acks=0: %w", cmp.Or(t.Topic, uuid.UUID(t.TopicID).String()), part.Partition, err)
				}
			}
		}
	}
	if p.acks == 0 {
		if errors.Is(firstErr, queentype.ErrUnavailable) || errors.Is(firstErr, queentype.ErrTimedOut) || errors.Is(firstErr, queentype.ErrOutcomeUnknown) ||
			firstErr != nil && p.c.srv.ctx.Err() != nil {
			p.c.srv.clientWarnings.log(p.c.log, "records with acks=0 may be lost, because PostgreSQL did not confirm them", "error", firstErr)
		}
		return nil, firstErr
	}
	return p.resp, nil
}

// produceCode is codeOf without UNKNOWN_SERVER_ERROR. Producers take that code to mean
// "not written", which is wrong when the outcome is unknown. It also avoids KAFKA_STORAGE_ERROR, which
// aiokafka and older kafka-python do not retry. An idempotent aiokafka producer is unusable afterwards.
func produceCode(err error) int16 {
	switch code := codeOf(err); code {
	case errcode.UnknownServerError:
		return errcode.RequestTimedOut
	case errcode.KafkaStorage:
		return errcode.NotEnoughReplicas
	default:
		return code
	}
}

// recordErrors lists the records that caused a batch to be rejected, if known (KIP-467).
func recordErrors(err error) (out []kmsg.ProduceResponseTopicPartitionErrorRecord) {
	var e *queentype.RecordErrors
	if !errors.As(err, &e) {
		return nil
	}
	for _, r := range e.Records {
		out = append(out, kmsg.ProduceResponseTopicPartitionErrorRecord{RelativeOffset: int32(r.Index), ErrorMessage: &r.Message})
	}
	return out
}

// checkRecords makes the checks that depend on the request version. The engine validates
// the contents of the batch.
func checkRecords(version int16, topic string, records []byte) error {
	switch {
	case version < 13 && !validTopicName(topic):
		return fmt.Errorf("%w: %.250q is not a valid topic name", queentype.ErrInvalidName, topic)
	case len(records) == 0:
		return fmt.Errorf("%w: no record batch", queentype.ErrInvalidRecord)
	case version < 7 && compression(records) == zstd:
		return fmt.Errorf("%w: zstd needs Produce version 7", queentype.ErrUnsupportedCompression)
	}
	return nil
}

// zstd is the compression type that old clients cannot read (KIP-110).
const zstd = 4

// compression is the compression type of a record batch: the low bits of its
// attributes, which follow base offset, length, leader epoch, magic and CRC.
func compression(batch []byte) int {
	const attributes = 8 + 4 + 4 + 1 + 4
	if len(batch) < attributes+2 {
		return 0
	}
	return int(binary.BigEndian.Uint16(batch[attributes:]) & 7)
}

func partitionRef(topic string, id [16]byte, number int32) queentype.PartitionRef {
	return queentype.PartitionRef{Queue: queueRef(topic, id), Number: number}
}

// queueRef identifies a queue by name, or by id in request versions without names.
func queueRef(topic string, id [16]byte) queentype.QueueRef {
	if topic != "" {
		return queentype.QueueRef{Name: topic}
	}
	return queentype.QueueRef{TopicID: uuid.UUID(id)}
}

// walkProduce checks the array lengths of a Produce body without allocating. The decoder
// allocates for whatever lengths a frame claims, so they must be verified first.
func walkProduce(b []byte, version int16, cfg *Config) error {
	w := frame.Walker{Rest: b, Flexible: version >= 9}
	w.SkipString() // transactional id
	w.Skip(2 + 4)
	elements := 0
	for topics := w.ArrayLen(); topics > 0 && w.Err == nil; topics-- {
		if version >= 13 {
			w.Skip(16)
		} else {
			w.SkipString()
		}
		partitions := w.ArrayLen()
		elements += 1 + max(0, partitions)
		if elements > cfg.ElementsMax {
			return frame.Errorf("Produce lists more than %d partitions; send smaller requests", cfg.ElementsMax)
		}
		for ; partitions > 0 && w.Err == nil; partitions-- {
			w.Skip(4)
			w.SkipBytes()
			w.SkipTags()
		}
		w.SkipTags()
	}
	w.SkipTags()
	return w.Err
}
