package httpapi

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"

	"queenmq/queen/queentype"
)

// push serves POST /api/v1/push {"items":[…]}. It responds 201 with one result per item, in request
// order. If any item fails, the response is an error with the same results under "items". A failed
// item does not affect the others.
func (s *Server) push(x *exchange) (response, error) {
	items, err := x.readPush()
	if err != nil {
		return response{}, err
	}
	outcomes := s.pushAll(x, items)
	b := slices.Grow(x.memory().response[:0], 16+len(outcomes)*224)
	b = append(b, '[')
	counts := [...]struct {
		status queentype.PushStatus
		n      int
	}{{status: queentype.Queued}, {status: queentype.Duplicate}, {status: queentype.Failed}}
	var same sameText
	for i := range outcomes {
		b = appendComma(b, i)
		for k := range counts {
			if counts[k].status == outcomes[i].Status {
				counts[k].n++
			}
		}
		b = same.appendPushed(b, i, &items.msgs[i], &outcomes[i])
	}
	b = append(b, ']')
	x.memory().response = b
	for _, c := range counts {
		if c.n > 0 {
			s.metrics.items.WithLabelValues(string(c.status)).Add(float64(c.n))
		}
	}
	if p := pushProblem(outcomes); p != nil {
		p.items = b
		return response{}, p
	}
	return response{status: http.StatusCreated, body: b}, nil
}

// pushAll sends the valid items to the engine and returns a result for every item, in request
// order.
func (s *Server) pushAll(x *exchange, items *pushItems) []queentype.Pushed {
	ctx, cancel := x.context()
	defer cancel()
	defer func() { x.unread = ctx.Err() == nil }()
	if len(items.refused) == 0 {
		if len(items.msgs) == 0 {
			return nil
		}
		return x.guard().Push(ctx, items.msgs)
	}
	good := make([]queentype.Message, 0, len(items.msgs)-len(items.refused))
	outcomes := make([]queentype.Pushed, len(items.msgs))
	at := make([]int, 0, cap(good))
	for i := range items.msgs {
		if bad := items.refused[i]; bad != nil {
			outcomes[i] = queentype.Pushed{Status: queentype.Failed, Offset: -1, Err: bad}
			continue
		}
		good, at = append(good, items.msgs[i]), append(at, i)
	}
	if len(good) > 0 {
		for k, o := range x.guard().Push(ctx, good) {
			outcomes[at[k]] = o
		}
	}
	return outcomes
}

// pushProblem returns the error response for a push in which an item failed, or nil.
//
// If every item has a client error, or every item a server error, the response has that kind of status. Otherwise it has
// 422: clients repeat a request after a 5xx status, which would store an item without a checked id again.
func pushProblem(outcomes []queentype.Pushed) *problem {
	var first *problem
	at, failed, serverErrors, sameStatus := 0, 0, 0, true
	for i := range outcomes {
		if outcomes[i].Status != queentype.Failed {
			continue
		}
		p := problemOf(outcomes[i].Err)
		if first == nil {
			first, at = p, i
		}
		failed, sameStatus = failed+1, sameStatus && p.status == first.status
		if p.status >= http.StatusInternalServerError {
			serverErrors++
		}
	}
	switch {
	case failed == 0:
		return nil
	case serverErrors == len(outcomes):
		p := &problem{status: first.status, word: first.word, cause: first.cause, text: first.text}
		if !sameStatus {
			p.status = http.StatusServiceUnavailable
		}
		return p
	case serverErrors == 0 && failed == len(outcomes):
		p := &problem{status: first.status, word: first.word, text: itemText(at, outcomes[at].Err)}
		if !sameStatus {
			p.status = http.StatusBadRequest
		}
		return p
	}
	return &problem{
		status: http.StatusUnprocessableEntity, word: "items_failed",
		text: fmt.Sprintf("%d of %d items failed; the first is %s", failed, len(outcomes), itemText(at, outcomes[at].Err)),
	}
}

// sameText caches the encoded queue, partition and status of the previous result, because
// consecutive items usually share them.
type sameText struct {
	queue, partition string
	status           queentype.PushStatus
	text             []byte
}

func (t *sameText) of(queue, partition string, status queentype.PushStatus) []byte {
	if t.text != nil && t.queue == queue && t.partition == partition && t.status == status {
		return t.text
	}
	b := append(t.text[:0], `,"queueName":`...)
	b = appendString(b, queue)
	if partition != "" {
		b = append(b, `,"partition":`...)
		b = appendString(b, partition)
	}
	b = append(b, `,"status":`...)
	b = appendString(b, string(status))
	b = append(b, `,"offset":`...)
	*t = sameText{queue, partition, status, b}
	return b
}

func (t *sameText) appendPushed(b []byte, index int, m *queentype.Message, o *queentype.Pushed) []byte {
	b = append(b, `{"index":`...)
	b = appendInt(b, int64(index))
	failed := o.Status == queentype.Failed
	id := o.TransactionID
	b = append(b, `,"message_id":`...)
	if failed {
		id = m.ID
		b = append(b, "null"...)
	} else {
		b = appendUUID(b, o.MessageID)
	}
	b = append(b, ',')
	b = appendBytes(b, "transaction_id", "_base64", id)
	b = append(b, t.of(m.Queue, o.Partition, o.Status)...)
	if failed {
		b = append(b, "null"...)
	} else {
		b = appendInt(b, o.Offset)
	}
	if failed {
		b = append(b, `,"error":`...)
		b = appendString(b, itemText(index, o.Err))
		b = append(b, `,"code":`...)
		b = appendString(b, problemOf(o.Err).word)
	}
	if o.Unchecked {
		b = append(b, `,"warning":"dedup_off"`...)
	}
	return append(b, '}')
}

// itemText returns the error message for one item, prefixed with its path in the request.
func itemText(index int, err error) string {
	item := "items[" + strconv.Itoa(index) + "]"
	var bad *bodyError
	if errors.As(err, &bad) {
		in := *bad
		return under(item, &in).Error()
	}
	return item + ": " + problemOf(err).text
}
