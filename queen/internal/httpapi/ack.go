package httpapi

import (
	"errors"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/access"
	"queenmq/queen/queentype"
)

// ackItem is one acknowledgment in a request. Lease and partition ids are opaque to clients, so a
// malformed id fails only its item and not the request.
type ackItem struct {
	ack     queentype.Ack
	outcome error // set if the item fails without an engine call
	grouped bool  // the item has its own consumerGroup
}

// ack serves POST /api/v1/ack, which takes one acknowledgment. The response is an array with one
// result.
func (s *Server) ack(x *exchange) (response, error) {
	r, err := x.jsonBody()
	if err != nil {
		return response{}, err
	}
	item, err := readLeasedAck(r)
	if err != nil {
		return response{}, err
	}
	if err := r.end(); err != nil {
		return response{}, err
	}
	return s.ackAll(x, []ackItem{item})
}

// ackBatch serves POST /api/v1/ack/batch {"acknowledgments":[…], "consumerGroup"?}. A malformed
// body acknowledges nothing. Otherwise each item succeeds or fails independently.
func (s *Server) ackBatch(x *exchange) (response, error) {
	batch, err := s.readAckBatch(x, func(r *reader, _ string) error { return unknownName(r) })
	if err != nil {
		return response{}, err
	}
	if !batch.listed {
		return response{}, badRequest("invalid_request", `body: "acknowledgments" is missing`)
	}
	return s.ackAll(x, batch.itemsOf(batch.group))
}

// ackList is the body of ackBatch, which a pop may have too.
type ackList struct {
	items  []ackItem
	listed bool // the body has "acknowledgments"
	group  string
}

// itemsOf returns the items, and assigns those without a group of their own to group.
func (l *ackList) itemsOf(group string) []ackItem {
	for i := range l.items {
		if !l.items[i].grouped {
			l.items[i].ack.Group = groupOf(group)
		}
	}
	return l.items
}

// readAckBatch parses an ackList. other parses any further field.
func (s *Server) readAckBatch(x *exchange, other func(r *reader, name string) error) (l ackList, err error) {
	r, err := x.jsonBody()
	if err != nil {
		return l, err
	}
	var sawGroup bool
	err = r.object(func(name []byte) error {
		switch string(name) {
		case "acknowledgments":
			if l.listed {
				return repeated()
			}
			l.listed = true
			return r.array(func(i int) error {
				if i == s.cfg.PushItemsMax {
					return tooManyItems(i, "acknowledgments")
				}
				if err := x.take(itemBytes); err != nil { // no reserve, which a waiting pop would keep
					return err
				}
				item, err := readLeasedAck(r)
				l.items = append(l.items, item)
				return err
			})
		case "consumerGroup":
			if sawGroup {
				return repeated()
			}
			sawGroup = true
			var err error
			l.group, err = r.optional()
			return err
		}
		return other(r, string(name))
	})
	if err == nil {
		err = r.end()
	}
	return l, err
}

// optional reads a string, treating null as "".
func (r *reader) optional() (string, error) {
	null := r.skipNull()
	if null {
		return "", nil
	}
	v, err := r.str()
	return string(v), err
}

// readLeasedAck parses an acknowledgment outside a transaction, which must name its own lease.
func readLeasedAck(r *reader) (ackItem, error) {
	it, err := readAck(r)
	if err == nil && it.outcome == nil && it.ack.LeaseID == uuid.Nil {
		err = refuse("", queentype.NoLease)
	}
	return it, err
}

// readAck parses an acknowledgment. It skips the fields listed in known, which the caller handles.
func readAck(r *reader, known ...string) (ackItem, error) {
	var it ackItem
	var seen []string
	err := r.object(func(name []byte) (err error) {
		for _, s := range seen {
			if s == string(name) {
				return repeated()
			}
		}
		seen = append(seen, string(name))
		var v string
		switch string(name) {
		case "transactionId":
			it.ack.TransactionID, err = r.identifier()
		case "transactionIdBase64":
			it.ack.TransactionID, err = r.base64()
		case "partitionId":
			err = it.partition(r)
		case "leaseId":
			v, err = r.optional()
			if v != "" {
				it.ack.LeaseID, err = uuid.Parse(v)
				if err != nil {
					it.outcome, err = queentype.ErrLeaseLost, nil
				}
			}
		case "consumerGroup":
			v, err = r.optional()
			it.grouped, it.ack.Group = v != "", groupOf(v)
		case "status":
			v, err = r.optional()
			if err == nil {
				it.ack.Status, err = statusOf(v)
			}
		case "error":
			it.ack.Reason, err = r.optional()
		case "receipt":
			it.ack.Receipt, err = r.boolean()
		case "result":
			it.ack.Result, err = r.raw()
		case "delayMs":
			null := r.skipNull()
			if !null {
				var ms int64
				ms, err = r.amount(inMillis, 0, queentype.RetryDelayMax.Milliseconds())
				it.ack.Delay = new(time.Duration(ms) * time.Millisecond)
			}
		default:
			if slices.Contains(known, string(name)) {
				_, err = r.raw()
			} else {
				err = unknownName(r)
			}
		}
		return err
	})
	switch {
	case err != nil:
	case len(it.ack.TransactionID) == 0:
		err = refuse("", "transactionId is missing or empty")
	case it.ack.PartitionID == 0 && it.outcome == nil:
		err = refuse("", "partitionId is missing")
	case it.ack.Status == "":
		err = refuse("", "status is missing")
	default:
		// This fails the whole request. Otherwise a later cumulative ack would complete the job without its result.
		if bad := it.ack.CheckResult(); bad != nil {
			err = refuse("", "%s", bad)
		}
	}
	return it, err
}

// partition reads a partition id, given as a string (as in responses) or as a number.
func (it *ackItem) partition(r *reader) error {
	var text []byte
	var err error
	if r.next() == '"' {
		text, err = r.str()
	} else {
		text, err = r.raw()
	}
	if err != nil {
		return err
	}
	if id, bad := strconv.ParseInt(string(text), 10, 64); bad == nil && id > 0 {
		it.ack.PartitionID = id
	} else {
		it.outcome = queentype.ErrUnresolvable
	}
	return nil
}

func statusOf(word string) (queentype.AckStatus, error) {
	return keyword(word, queentype.AckCompleted, queentype.AckFailed, queentype.AckRetry, queentype.AckPostpone, queentype.AckDead)
}

// ackAll sends the acks to the engine and responds 200 with one result per item, in order. If every
// item has a server error, or every item is denied, the response is the first item's error instead
// (usually 503 or 403).
func (s *Server) ackAll(x *exchange, items []ackItem) (response, error) {
	ctx, cancel := x.context()
	defer cancel()
	var acked []queentype.Acked
	if acks := wellFormed(items); len(acks) > 0 {
		acked = x.guard().Ack(ctx, acks)
	}
	undecided, denied := 0, 0
	for _, got := range acked {
		if got.Err != nil && problemOf(got.Err).status >= http.StatusInternalServerError {
			undecided++
		}
		if errors.Is(got.Err, access.ErrDenied) || errors.Is(got.Err, access.ErrRevoked) {
			denied++
		}
	}
	b := appendAckResults(make([]byte, 0, 16+len(items)*128), items, acked)
	if len(items) > 0 && (undecided == len(items) || denied == len(items)) {
		p := problemOf(acked[0].Err)
		p.items = b
		return response{}, p
	}
	return ok(b), nil
}

// wellFormed returns the acks of the items that need an engine call.
func wellFormed(items []ackItem) []queentype.Ack {
	acks := make([]queentype.Ack, 0, len(items))
	for i := range items {
		if items[i].outcome == nil {
			acks = append(acks, items[i].ack)
		}
	}
	return acks
}

// appendAckResults appends a JSON array with one result per item. acked has those of wellFormed.
func appendAckResults(b []byte, items []ackItem, acked []queentype.Acked) []byte {
	b = append(b, '[')
	for i := range items {
		got := queentype.Acked{Err: items[i].outcome}
		if got.Err == nil {
			got, acked = acked[0], acked[1:]
		}
		b = appendAcked(appendComma(b, i), i, &items[i].ack, got)
	}
	return append(b, ']')
}

func appendAcked(b []byte, index int, a *queentype.Ack, got queentype.Acked) []byte {
	b = append(b, `{"index":`...)
	b = appendInt(b, int64(index))
	b = append(b, ',')
	b = appendBytes(b, "transactionId", "Base64", a.TransactionID)
	b = append(b, `,"success":`...)
	b = strconv.AppendBool(b, got.Err == nil)
	if got.Held {
		b = append(b, `,"held":true`...)
	}
	if got.NoReceipt {
		b = append(b, `,"noReceipt":true`...)
	}
	if got.Dead {
		b = append(b, `,"deadLettered":true`...)
	}
	if got.Err != nil {
		p := problemOf(got.Err)
		b = append(b, `,"error":`...)
		b = appendString(b, p.text)
		b = append(b, `,"code":`...)
		b = appendCanceled(appendString(b, p.word), got.Err)
	}
	return append(b, '}')
}

// appendCanceled marks the refusal of an ack for a canceled job, which does not end its lease.
func appendCanceled(b []byte, err error) []byte {
	if errors.Is(err, queentype.ErrJobCanceled) {
		return append(b, `,"canceled":true`...)
	}
	return b
}
