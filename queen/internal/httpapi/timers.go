package httpapi

import (
	"errors"
	"net/url"
	"slices"
	"time"

	"queenmq/queen/internal/timer"
	"queenmq/queen/parse"
	"queenmq/queen/queentype"
)

// timers serves POST /api/v1/timers {"operations":[…]}, or the bare array. It schedules and cancels
// the timers atomically.
func (s *Server) timers(x *exchange) (response, error) {
	r, err := x.jsonBody()
	if err != nil {
		return response{}, err
	}
	var ops []queentype.TimerOp
	saw := false
	if r.next() == '[' {
		saw = true
		err = r.timerOps(&ops)
	} else {
		err = r.object(func(name []byte) error {
			switch {
			case string(name) != "operations":
				return unknownName(r)
			case saw:
				return repeated()
			}
			saw = true
			return r.timerOps(&ops)
		})
	}
	if err == nil {
		err = r.end()
	}
	if err != nil {
		return response{}, err
	}
	if !saw {
		return response{}, badRequest("invalid_request", `body: "operations" is missing`)
	}
	var got []queentype.TimerResult
	if len(ops) > 0 {
		ctx, cancel := x.context()
		defer cancel()
		got, err = x.guard().Timers(ctx, ops)
		if err != nil {
			return response{}, err
		}
	}
	b := []byte(`{"success":true,"results":[`)
	for i := range got {
		b = appendComma(b, i)
		b = append(b, `{"index":`...)
		b = appendInt(b, int64(i))
		b = append(b, ',')
		b = append(appendTimer(b, &ops[i], &got[i]), '}')
	}
	return ok(append(b, "]}"...)), nil
}

// timerOps reads an array of operations.
func (r *reader) timerOps(ops *[]queentype.TimerOp) error {
	return r.array(func(i int) error {
		if i == queentype.TimerOpsMax {
			return tooManyItems(i, "timers")
		}
		o, err := r.timerOp()
		*ops = append(*ops, o)
		return err
	})
}

// timerMembers lists the fields of a schedule operation. A cancel accepts only the first five.
var timerMembers = []string{
	"op", "queue", "timerKey", "txn", "transactionId", "partition", "payload", "data", "delayMs", "deliverAt", "payloadZstd",
	"key", "keyBase64", "headers", "tombstone", "cron", "timeZone", "every",
}

func (r *reader) timerOp() (o queentype.TimerOp, err error) {
	var seen []string
	op := ""
	err = r.object(func(name []byte) error {
		n := string(name)
		switch {
		case slices.Contains(seen, n):
			return repeated()
		case !slices.Contains(timerMembers, n):
			return timerHints.unknownField(r, name)
		}
		seen = append(seen, n)
		if countOf(seen, "txn", "transactionId") > 1 {
			return refuse("", "conflicts with an earlier field; set txn or transactionId only once")
		}
		return r.timerMember(&o, &op, n)
	})
	if err != nil {
		return o, err
	}
	switch op {
	case "schedule", "reschedule":
		if countOf(seen, "delayMs", "deliverAt") > 1 {
			return o, under("deliverAt", refuse("", "cannot be combined with delayMs"))
		}
		if countOf(seen, "delayMs", "deliverAt", "cron", "every") > 1 {
			return o, refuse("", "a timer takes only one of delayMs, deliverAt, cron and every")
		}
		if countOf(seen, "payload", "data", "tombstone") != 1 {
			return o, refuse("", "a timer requires exactly one of payload (base64), data (JSON) and tombstone")
		}
		if countOf(seen, "key", "keyBase64") > 1 {
			return o, under("keyBase64", refuse("", "cannot be combined with key"))
		}
	case "cancel":
		o.Cancel = true
		for _, n := range seen {
			if !slices.Contains(timerMembers[:5], n) {
				return o, under(n, refuse("", "is not allowed with cancel"))
			}
		}
	default:
		return o, refuse("", "op is missing")
	}
	for _, n := range timerMembers[1:3] {
		if !slices.Contains(seen, n) {
			return o, refuse("", "%s is missing", n)
		}
	}
	if !o.Cancel && countOf(seen, "delayMs", "deliverAt", "cron", "every") == 0 {
		return o, refuse("", "delayMs or deliverAt is missing; for a timer that repeats, set cron or every")
	}
	return o, nil
}

// countOf returns how many of the names are in seen.
func countOf(seen []string, names ...string) int {
	return len(slices.DeleteFunc(names, func(name string) bool { return !slices.Contains(seen, name) }))
}

func (r *reader) timerMember(o *queentype.TimerOp, op *string, name string) error {
	var v []byte
	var err error
	switch name {
	case "op":
		*op, err = r.keyword("schedule", "reschedule", "cancel")
	case "queue":
		v, err = r.str()
		o.Queue = string(v)
	case "timerKey":
		v, err = r.identifier()
		o.Key = string(v)
	case "txn", "transactionId":
		null := r.skipNull()
		if !null {
			o.ID, err = r.identifier()
			if err == nil && (len(o.ID) == 0 || len(o.ID) > idBytesMax) {
				err = refuse("invalid_transaction_id", "must be 1 to %d bytes long; omit it to have an id generated", idBytesMax)
			}
		}
	case "partition":
		null := r.skipNull()
		if !null {
			v, err = r.identifier()
			o.Partition = string(v)
			if err == nil && o.Partition == "" {
				err = refuse("invalid_name", "is empty; omit it to use %q", queentype.DefaultPartition)
			}
		}
	case "payload":
		o.Payload, err = r.base64()
		if bad, is := errors.AsType[*bodyError](err); is && !bad.fatal { // a push takes JSON in this field
			bad.what += "; a timer takes base64 in payload, and JSON in data"
		}
	case "data":
		o.Payload, err = r.raw()
	case "key", "keyBase64", "headers", "tombstone":
		item := itemReader{r: r, msg: queentype.Message{Key: o.RecordKey, Headers: o.Headers}}
		err = item.read([]byte(name))
		o.RecordKey, o.Headers = item.msg.Key, item.msg.Headers
	case "delayMs":
		var n int64
		n, err = r.amount(inMillis, -queentype.TimerHorizon.Milliseconds(), queentype.TimerHorizon.Milliseconds())
		o.Delay = time.Duration(n) * time.Millisecond
	case "deliverAt":
		o.DeliverAt, err = r.timestamp()
		if err == nil && time.Until(o.DeliverAt) > queentype.TimerHorizon {
			err = refuse("", "is more than 100 years from now")
		}
	case "cron":
		o.Cron, err = r.filledText(`"30 9 * * MON-FRI"`)
	case "timeZone":
		o.TimeZone, err = r.filledText(`"Europe/Berlin"`)
	case "every":
		o.Every, err = r.interval()
	case "payloadZstd":
		var yes bool
		yes, err = r.boolean()
		if err == nil && yes {
			err = refuse("not_served", "is not supported; send the payload uncompressed")
		}
	}
	return err
}

// filledText reads a string that must not be empty, because the engine would take that for a missing field.
func (r *reader) filledText(example string) (string, error) {
	v, err := r.str()
	if err == nil && len(v) == 0 {
		err = refuse("", "is empty; omit it, or set a value such as %s", example)
	}
	return string(v), err
}

// interval reads a duration with a unit. It refuses zero, which the engine would take for a missing field.
func (r *reader) interval() (time.Duration, error) {
	if r.next() != '"' {
		return 0, r.mistyped(`a string with a unit, such as "30s"`)
	}
	v, err := r.str()
	if err != nil {
		return 0, err
	}
	every, err := parse.Duration(string(v))
	if err == nil && every == 0 {
		return 0, refuse("", "is 0, but must be at least %v", timer.EveryMin)
	}
	return every, invalidValue(err)
}

// appendRepeat appends the field repeat, unless the timer fires once.
func appendRepeat(b []byte, r *queentype.TimerRepeat) []byte {
	if r == nil {
		return b
	}
	if r.Cron == "" {
		b = appendString(append(b, `,"repeat":{"every":`...), r.Every.String())
	} else {
		b = appendString(append(b, `,"repeat":{"cron":`...), r.Cron)
		b = appendString(append(b, `,"timeZone":`...), r.TimeZone)
	}
	b = append(b, `,"next":[`...)
	for i, at := range r.Next {
		b = appendTime(appendComma(b, i), at)
	}
	return append(b, "]}"...)
}

// appendTimer appends the fields of an operation's result.
func appendTimer(b []byte, o *queentype.TimerOp, r *queentype.TimerResult) []byte {
	b = append(b, `"ok":`...)
	b = appendBool(b, r.Status != queentype.TimerAbsent)
	b = append(b, `,"status":`...)
	b = appendString(b, string(r.Status))
	b = append(b, `,"queue":`...)
	b = appendString(b, o.Queue)
	b = append(b, `,"timerKey":`...)
	b = appendString(b, o.Key)
	b = append(b, ',')
	b = appendBytes(b, "txn", "Base64", r.ID)
	if !o.Cancel {
		b = append(b, `,"messageId":`...)
		b = appendUUID(b, r.MessageID)
	}
	if r.Duplicate {
		b = append(b, `,"warning":"duplicate"`...)
	}
	b = append(b, `,"deliverAt":`...)
	return appendRepeat(appendMoment(b, r.DeliverAt), r.Repeat)
}

// deleteTimer serves DELETE /api/v1/timers/{queue}/{timerKey}?txn=. It responds 200 even if no such
// timer is pending. The key is the rest of the path. txn is only echoed in the response.
func (s *Server) deleteTimer(x *exchange) (response, error) {
	o := queentype.TimerOp{Cancel: true, Queue: x.names.queue, Key: x.names.key}
	values, err := url.ParseQuery(x.req.URL.RawQuery)
	if err != nil {
		return response{}, badRequest("bad_query", "the query string has invalid percent-encoding or an unescaped semicolon")
	}
	for name, v := range values {
		switch {
		case name != "txn":
			return response{}, under(show([]byte(name)), refuse("unknown_parameter", notKnown))
		case len(v) > 1:
			return response{}, under(name, repeated())
		}
		o.ID = []byte(v[0])
	}
	ctx, cancel := x.context()
	defer cancel()
	got, err := x.caller.CancelTimer(ctx, o.Queue, o.Key)
	if err != nil {
		return response{}, err
	}
	got.ID = o.ID
	return ok(append(appendTimer([]byte{'{'}, &o, &got), '}')), nil
}

// getTimer serves GET /api/v1/timers/{queue}/{timerKey}. If no such timer is pending, it responds
// 200 with found false.
func (s *Server) getTimer(x *exchange) (response, error) {
	ctx, cancel := x.context()
	defer cancel()
	t, found, err := x.caller.Timer(ctx, x.names.queue, x.names.key)
	if err != nil {
		return response{}, err
	}
	if !found {
		return ok([]byte(`{"found":false}`)), nil
	}
	b := []byte(`{"found":true,"queue":`)
	b = appendString(b, x.names.queue)
	b = appendPending(append(b, ','), &t)
	b = append(b, `,"payload":`...)
	b = appendBase64(b, t.Payload)
	if t.Payload == nil {
		b = append(b, `,"tombstone":true`...)
	}
	if t.RecordKey != nil {
		b = appendBytes(append(b, ','), "key", "Base64", t.RecordKey)
	}
	if t.Headers != nil {
		b = appendHeaders(append(b, ','), t.Headers)
	}
	if t.Duplicate {
		b = append(b, `,"warning":"duplicate"`...)
	}
	return ok(append(b, `,"encrypted":false}`...)), nil
}

func appendPending(b []byte, t *queentype.PendingTimer) []byte {
	b = append(b, `"timerKey":`...)
	b = appendString(b, t.Key)
	b = append(b, `,"partition":`...)
	if t.Partition == "" {
		b = append(b, "null"...)
	} else {
		b = appendString(b, t.Partition)
	}
	b = append(b, ',')
	b = appendBytes(b, "txn", "Base64", t.ID)
	b = append(b, `,"messageId":`...)
	b = appendUUID(b, t.MessageID)
	b = append(b, `,"deliverAt":`...)
	b = appendRepeat(appendMoment(b, t.DeliverAt), t.Repeat)
	b = append(b, `,"attempts":`...)
	b = appendInt(b, int64(t.Attempts))
	b = append(b, `,"lastError":`...)
	if t.LastError == "" {
		return append(b, "null"...)
	}
	return appendString(b, t.LastError)
}

// listTimers serves GET /api/v1/timers/{queue}?after=&limit=&failing=, in key order.
func (s *Server) listTimers(x *exchange) (response, error) {
	after, limit, failing := "", 0, false
	err := eachParam(x.req.URL.RawQuery, func(name, v string) (err error) {
		switch name {
		case "after":
			after = v
		case "limit":
			limit, err = number(v, 1, 1<<31-1)
		case "failing":
			failing, err = truth(v)
		default:
			err = noSuchParam()
		}
		return err
	})
	if err != nil {
		return response{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	page, more, err := x.caller.ListTimers(ctx, x.names.queue, after, limit, failing, &x.responseMemory)
	if err != nil {
		return response{}, err
	}
	b := x.pageBuffer(`{"queue":`)
	b = appendString(b, x.names.queue)
	b = append(b, `,"rows":[`...)
	for i := range page {
		b = appendComma(b, i)
		b = append(appendPending(append(b, '{'), &page[i]), '}')
	}
	b = append(b, `],"truncated":`...)
	b = appendBool(b, more)
	if more {
		b = append(b, `,"nextAfter":`...)
		b = appendString(b, page[len(page)-1].Key)
	}
	return ok(append(b, '}')), nil
}
