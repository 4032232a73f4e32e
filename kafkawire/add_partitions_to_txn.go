package kafkawire

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen/access"
	"queenmq/queen/queentype"
)

// addPartitionsToTxn handles AddPartitionsToTxn (24) v0–3. Later versions are for brokers.
// It adds all partitions or none: if one fails, the others get OPERATION_NOT_ATTEMPTED.
func (c *conn) addPartitionsToTxn(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.AddPartitionsToTxnRequest)
	resp := req.ResponseKind().(*kmsg.AddPartitionsToTxnResponse)
	ctx, cancel := withRequestTimeout(ctx, 0)
	defer cancel()
	errs, err := c.addTxnPartitions(ctx, r, req)
	for _, t := range req.Topics {
		rt := kmsg.AddPartitionsToTxnResponseTopic{Topic: t.Topic}
		for _, number := range t.Partitions {
			if len(errs) > 0 {
				err, errs = errs[0], errs[1:]
			}
			rt.Partitions = append(rt.Partitions, kmsg.AddPartitionsToTxnResponseTopicPartition{Partition: number, ErrorCode: c.fencingCode(r, err, 2)})
		}
		resp.Topics = append(resp.Topics, rt)
	}
	return resp, nil
}

// addTxnPartitions returns either one error per partition or one result for all of them.
func (c *conn) addTxnPartitions(ctx context.Context, r *request, req *kmsg.AddPartitionsToTxnRequest) (errs []error, err error) {
	if err := r.require(access.Write, access.TransactionalID(req.TransactionalID)); err != nil {
		return nil, err
	}
	var refs []queentype.PartitionRef
	rejected := false
	for _, t := range req.Topics {
		err := r.require(access.Write, access.Topic(t.Topic))
		switch {
		case err != nil:
		case !validTopicName(t.Topic):
			err = queentype.ErrUnknownQueue
		case queentype.IsInternalTopic(t.Topic):
			err = queentype.ErrInvalidName
		}
		for _, number := range t.Partitions {
			refs = append(refs, partitionRef(t.Topic, [16]byte{}, number))
			errs = append(errs, cmp.Or(err, queentype.ErrNotAttempted))
			rejected = rejected || err != nil
		}
	}
	if rejected || len(refs) == 0 {
		return errs, nil
	}
	serial, errs, err := c.srv.engine.AddTxnPartitions(ctx, txnProducer(req.TransactionalID, req.ProducerID, req.ProducerEpoch), refs)
	c.lastTxn.remember(req.ProducerID, serial)
	return errs, err
}
