package httpapi

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/api"
	"queenmq/queen/parse"
	"queenmq/queen/queentype"
	"queenmq/queen/sinkwire"
)

// noGroup is the API's name for the default group, which is used when a request names none. The
// published clients send it back after seeing it in a response.
const noGroup = api.DefaultGroup

// groupName converts a group name from the engine's to the API's. It is the inverse of groupOf.
func groupName(group string) string {
	if group == "" {
		return noGroup
	}
	return group
}

// groupOf converts a group name from the API to the engine's, where the default group is "".
func groupOf(name string) string {
	if name == noGroup {
		return ""
	}
	return name
}

// partitionsAuto is the partition limit of a pop that sets autopilot=true and no limit of its own.
const partitionsAuto = 16

// pop serves GET and POST /api/v1/pop/queue/{queue}[/partition/{partition}]. It also serves
// /api/v1/pop?namespace=&task=, which selects queues by label, and POST /api/v1/pop {"queues":[…]}, which
// takes the first listed queue that has messages.
//
// It responds 200 with batches from up to "partitions" partitions under one lease, or 204 if no
// message arrived in time. If the response cannot be delivered, the lease is released.
//
// A POST may have the body of ackBatch. The response then has the results in "acknowledgments",
// and is 200 even without messages, as it is for a list of queues. An error has them in "items", if the acks were attempted.
func (s *Server) pop(x *exchange) (response, error) {
	p := popParams{s: s}
	if err := p.read(x.req.URL.RawQuery); err != nil {
		return response{}, err
	}
	p.chooseLimits()
	items, acking, err := s.readPopBody(x, &p)
	if err != nil {
		return response{}, err
	}
	if x.names.queue == "" && p.namespace == "" && p.task == "" && p.queues == nil {
		return response{}, badRequest("invalid_request", `namespace or task is missing; to pop from one queue, use /api/v1/pop/queue/{queue}, and for several, POST {"queues":[…]}`)
	}
	r := queentype.PopRequest{
		Queue: x.names.queue, Queues: p.queues, Partition: x.names.partition, Namespace: p.namespace, Task: p.task, Group: groupOf(p.group),
		Batch: p.batch, UnorderedBatch: p.unorderedBatch, Partitions: p.partitions, MaxBytes: x.meter.Allowance(s.cfg.PopBytesMax),
		Lease: p.lease, AutoAck: p.autoAck, FromEnd: p.fromEnd, From: p.from, Room: &x.responseMemory, Ordered: p.ordered, Order: p.order,
	}
	if p.wait {
		mayWait, done := x.holdWhileWaiting(len(items) > 0)
		defer done()
		if mayWait {
			r.Wait = p.timeout
		}
	}
	ctx, cancel := s.waiting(x.req.Context(), r.Wait)
	defer cancel()
	acked, got, err := x.guard().AckAndPop(ctx, wellFormed(items), r)
	switch {
	case err != nil && acked != nil:
		failed := *problemOf(err)
		failed.items = appendAckResults(nil, items, acked)
		return response{}, &failed
	case err != nil:
		return response{}, err
	case len(got) == 0 && !acking && p.queues == nil && !p.forSink:
		return response{status: http.StatusNoContent}, nil
	}
	var b []byte
	if p.forSink {
		b = appendSinkHead(nil, got)
	} else {
		b = s.appendPopped(nil, &p, got)
	}
	b = appendLeaseKind(b, got)
	if within := s.engine.StartWithin(x.req.Context(), got); within > 0 {
		b = appendInt(append(b, `,"startWithinMs":`...), within.Milliseconds())
	}
	b = s.appendWorkerWarning(b, x, got)
	b = s.appendMissing(b, x, &r, got)
	if acking {
		b = appendAckResults(append(b, `,"acknowledgments":`...), items, acked)
	}
	a := ok(append(b, '}'))
	if p.forSink {
		a.body, a.binary = sinkwire.Append(append(a.body, '\n'), got), true
	}
	if len(got) > 0 && got[0].LeaseID != uuid.Nil {
		lease := got[0].LeaseID
		a.undelivered = func() { s.router.Release(x.req.Context(), lease) }
	}
	return a, nil
}

// waitingShare limits the acks of waiting pops to this fraction of the body budget. The pushes
// that would end their wait need the rest.
const waitingShare = 4

// holdWhileWaiting reports whether a pop may wait with what it holds of the body budget. A pop
// without acks holds nothing, and always may. The caller must call done after the pop.
func (x *exchange) holdWhileWaiting(acks bool) (mayWait bool, done func()) {
	if !acks {
		x.s.budget.Release(x.taken)
		x.body, x.taken = nil, 0
	}
	held := x.taken
	done = func() { x.s.heldByWaits.Add(-held) }
	if x.s.heldByWaits.Add(held) <= x.s.cfg.InFlightBytesMax/waitingShare || !acks {
		return true, done
	}
	done()
	return false, func() {}
}

// readPopBody parses the acks that a pop carries, and its queues into p. acking is false if it has no list of acks.
func (s *Server) readPopBody(x *exchange, p *popParams) (items []ackItem, acking bool, err error) {
	if len(x.body) == 0 {
		return nil, false, nil
	}
	batch, err := s.readAckBatch(x, func(r *reader, name string) (err error) {
		switch {
		case name != "queues":
			return unknownName(r)
		case p.queues != nil:
			return repeated()
		}
		p.queues, err = x.readPopQueues(r, p)
		return err
	})
	if err == nil && batch.group != "" && groupOf(batch.group) != groupOf(p.group) {
		err = badRequest("invalid_request", "body.consumerGroup: differs from the pop's group, which the query parameter consumerGroup sets")
	}
	return batch.itemsOf(p.group), batch.listed, err
}

// popParams holds the query parameters of a pop. Unknown parameters are rejected by name.
type popParams struct {
	s          *Server
	batch      int
	partitions int
	wait       bool
	timeout    time.Duration
	namespace  string
	task       string
	group      string
	autoAck    bool
	ordered    *bool
	order      string
	lease      time.Duration
	fromEnd    bool
	from       time.Time
	autopilot  bool // the server chooses the limits and reports them in the response
	forSink    bool // the response is that of package sinkwire

	unorderedBatch int                  // see chooseLimits
	queues         []queentype.PopQueue // from the body
}

// chooseLimits sets the limits that the request has omitted.
//
// Queen MQ's SDK sends autopilot. After a failure, its each() skips the batch's other messages of that partition, which only
// an ordered group takes back. An unordered group therefore gets one message, so that none stays leased without running.
func (p *popParams) chooseLimits() {
	if p.autopilot && p.partitions == 0 {
		p.partitions = partitionsAuto
	}
	if p.autopilot && p.batch == 0 && !p.autoAck {
		p.unorderedBatch = 1
	}
	p.batch, p.partitions = cmp.Or(p.batch, p.s.cfg.PopBatchDefault), max(p.partitions, 1)
}

func (p *popParams) read(query string) error {
	values, err := url.ParseQuery(query)
	if err != nil {
		return badRequest("bad_query", "the query string has invalid percent-encoding or an unescaped semicolon")
	}
	p.timeout = p.s.cfg.WaitDefault
	for name, v := range values {
		if len(v) > 1 {
			return badRequest("invalid_request", name+": is given twice")
		}
		if err := p.set(name, v[0]); err != nil {
			var bad *bodyError
			if errors.As(err, &bad) && bad.path == "" {
				bad.path = show([]byte(name))
			}
			return err
		}
	}
	return p.check()
}

// check refuses parameters that contradict each other.
func (p *popParams) check() error {
	if p.autoAck && p.lease != 0 {
		return badRequest("invalid_request", "leaseSeconds: cannot be combined with autoAck=true, which takes no lease")
	}
	return nil
}

func (p *popParams) set(name, v string) (err error) {
	c := &p.s.cfg
	var n int
	switch name {
	case "batch":
		p.batch, err = number(v, 1, c.PopBatchMax)
	case "wait":
		p.wait, err = truth(v)
	case "timeout":
		n, err = amount(v, inMillis, 0, int(c.WaitMax.Milliseconds()))
		p.timeout = time.Duration(n) * time.Millisecond
	case "consumerGroup":
		p.group = v
	case "ordered":
		p.ordered = new(bool)
		*p.ordered, err = truth(v)
	case "order":
		p.order, err = keyword(v, queentype.Orders()...)
	case "autoAck":
		p.autoAck, err = truth(v)
	case "leaseSeconds":
		n, err = amount(v, inSeconds, 1, int(c.LeaseMax.Seconds()))
		p.lease = time.Duration(n) * time.Second
	case "partitions":
		p.partitions, err = number(v, 1, c.PopBatchMax)
	case "namespace":
		p.namespace = v
	case "task":
		p.task = v
	case "autopilot":
		p.autopilot, err = truth(v)
	case "frames":
		// The client offers to accept binary frames. Responding in JSON declines the offer.
		_, err = truth(v)
	case "format":
		if v != sinkwire.Format {
			return popHints.refuse("unknown_parameter", name)
		}
		p.forSink = true
	case "subscriptionMode":
		v, err = keyword(v, "new", "all")
		if v == "new" {
			p.fromEnd = true
		}
	case "subscriptionFrom":
		if strings.EqualFold(v, "now") {
			p.fromEnd = true
			break
		}
		p.from, err = parse.Time(v, time.Now())
		if err != nil {
			err = refuse("", "must be now or %s", strings.TrimPrefix(err.Error(), "must be "))
		}
	case "conflation":
		var on bool
		on, err = truth(v)
		if err == nil && on {
			err = refuse("not_served", "is not supported; omit it or set it to false")
		}
	default:
		return popHints.refuse("unknown_parameter", name)
	}
	return err
}

func number(v string, lo, hi int) (int, error) {
	n, err := strconv.Atoi(v)
	if err != nil || n < lo || n > hi {
		return 0, refuse("", "must be a whole number from %d to %d", lo, hi)
	}
	return n, nil
}

// appendPopped appends the response to a pop, without its closing brace.
func (s *Server) appendPopped(b []byte, p *popParams, got []queentype.Popped) []byte {
	if len(got) == 0 {
		return append(b, `{"success":true,"messages":[]`...)
	}
	size := 256
	for i := range got {
		for j := range got[i].Messages {
			size += 512 + 2*len(got[i].Messages[j].Value)
		}
	}
	b = append(make([]byte, 0, size), b...)
	b = append(b, `{"success":true,"queue":`...)
	b = appendString(b, got[0].Queue)
	b = append(b, batchMembers(&got[0])...)
	b = append(b, `,"messages":[`...)
	for i := range got {
		shared := batchMembers(&got[i])
		for j := range got[i].Messages {
			if i+j > 0 {
				b = append(b, ',')
			}
			b = s.appendMessage(b, got[i].Queue, shared, &got[i].Messages[j])
		}
	}
	b = append(b, ']')
	if p.autopilot {
		if got[0].Unordered {
			p.batch = cmp.Or(p.unorderedBatch, p.batch)
		}
		b = append(b, `,"autopilot":{"partitions":`...)
		b = appendInt(b, int64(p.partitions))
		b = append(b, `,"batch":`...)
		b = appendInt(b, int64(p.batch))
		b = append(b, '}')
	}
	return b
}

// appendSinkHead is appendPopped for queen sink, whose messages follow the JSON.
func appendSinkHead(b []byte, got []queentype.Popped) []byte {
	b = append(b, `{"success":true`...)
	if len(got) > 0 {
		b = appendUUID(append(b, `,"leaseId":`...), got[0].LeaseID)
	}
	return b
}

// appendLeaseKind tells a worker whether it may return its messages, and acknowledge them in any order.
func appendLeaseKind(b []byte, got []queentype.Popped) []byte {
	if slices.ContainsFunc(got, func(p queentype.Popped) bool { return p.LastDelivery }) {
		b = append(b, `,"lastDelivery":true`...)
	}
	if len(got) == 0 || !got[0].Unordered {
		return b
	}
	b = append(b, `,"unordered":true`...)
	if slices.ContainsFunc(got, func(p queentype.Popped) bool { return p.CumulativeAck }) {
		b = append(b, `,"cumulativeAck":true`...)
	}
	return b
}

// batchMembers encodes, once per batch, the fields that all its messages share.
func batchMembers(got *queentype.Popped) []byte {
	var shared []byte
	shared = append(shared, `,"partition":`...)
	shared = appendString(shared, got.Partition)
	shared = append(shared, `,"partitionId":`...)
	shared = appendPartitionID(shared, got.PartitionID)
	shared = append(shared, `,"leaseId":`...)
	if got.LeaseID == uuid.Nil {
		shared = append(shared, "null"...)
	} else {
		shared = appendUUID(shared, got.LeaseID)
	}
	shared = append(shared, `,"consumerGroup":`...)
	if got.Group == "" {
		return appendString(shared, noGroup)
	}
	return appendString(shared, got.Group)
}

// beginMessage opens a message's JSON object and appends the fields common to pop, browse and dead
// letter responses.
func (s *Server) beginMessage(b []byte, queue string, m *queentype.StoredMessage) []byte {
	b = append(b, `{"id":`...)
	b = appendUUID(b, m.ID)
	b = append(b, ',')
	b = appendBytes(b, "transactionId", "Base64", m.TransactionID)
	b = append(b, `,"traceId":`...)
	if m.TraceID == "" {
		b = append(b, "null"...)
	} else {
		b = appendString(b, m.TraceID)
	}
	b = append(b, ',')
	b = appendValue(b, "data", m.Value, s.cfg.JSONDepthMax)
	b = append(b, `,"offset":`...)
	b = appendInt(b, m.Offset)
	b = append(b, `,"createdAt":`...)
	b = appendTime(b, m.CreatedAt)
	b = append(b, `,"queue":`...)
	return appendString(b, queue)
}

// appendTimestamp appends the timestamp of a message's Kafka record. As in Kafka, -1 means none.
func appendTimestamp(b []byte, m *queentype.StoredMessage) []byte {
	return appendInt(append(b, `,"timestamp":`...), max(m.Timestamp.UnixMilli(), -1))
}

func (s *Server) appendMessage(b []byte, queue string, shared []byte, m *queentype.StoredMessage) []byte {
	b = s.beginMessage(b, queue, m)
	b = append(b, shared...)
	b = append(b, ',')
	b = appendBytes(b, "key", "Base64", m.Key)
	b = append(b, ',')
	b = appendHeaders(b, m.Headers)
	if m.DeliveryCount > 0 { // it was popped
		b = append(appendTimestamp(b, m), `,"deliveryCount":`...)
		b = appendInt(b, int64(m.DeliveryCount))
	}
	if m.GroupOffset > 0 {
		b = appendInt(append(b, `,"groupOffset":`...), m.GroupOffset)
	}
	if m.LastAttempt {
		b = append(b, `,"lastAttempt":true`...)
	}
	if m.ExpiredLeases > 0 {
		b = append(b, `,"expiredLeases":`...)
		b = appendInt(b, int64(m.ExpiredLeases))
	}
	return append(b, '}')
}
