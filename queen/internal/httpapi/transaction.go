package httpapi

import (
	"net/http"
	"slices"
	"strings"

	"github.com/google/uuid"

	"queenmq/queen/access"
	"queenmq/queen/queentype"
)

// txBody is a parsed transaction request.
type txBody struct {
	tx     queentype.Transaction
	kv     []kvOp
	leases []uuid.UUID
	seen   []string
	count  int // messages and acks
}

// transaction serves POST /api/v1/transaction {"operations":[{"type":"push"|"ack", …}], "kv":[…],
// "timers":[…], "requiredLeases":[…]}. It applies all parts atomically. A rollback has
// success false and the reason, with status 200 unless that is in transactionRefusals. If requiredLeases
// has exactly one lease, acks without a leaseId use it.
func (s *Server) transaction(x *exchange) (response, error) {
	r, err := x.jsonBody()
	if err != nil {
		return response{}, err
	}
	var t txBody
	err = r.object(func(name []byte) error {
		n := string(name)
		if slices.Contains(t.seen, n) {
			return repeated()
		}
		t.seen = append(t.seen, n)
		switch n {
		case "operations":
			return r.array(func(int) error { return x.readOperation(r, &t) })
		case "kv":
			return r.kvOps(&t.kv, false)
		case "timers":
			return r.timerOps(&t.tx.Timers)
		case "requiredLeases":
			return r.array(func(int) error {
				v, err := r.str()
				if err == nil {
					t.leases = append(t.leases, leaseOf(string(v)))
				}
				return err
			})
		}
		return unknownName(r)
	})
	if err == nil {
		err = r.end()
	}
	if err == nil {
		err = t.lend()
	}
	if err != nil {
		return response{}, err
	}
	// A refused ack could outlast its lease, so only a transaction with messages counts.
	if len(t.tx.Timers) > 0 || slices.ContainsFunc(t.tx.Operations, func(o queentype.Operation) bool { return len(o.Push) > 0 }) {
		if err := x.checkQuota(access.ProducerByteRate); err != nil {
			return response{}, err
		}
		x.meter.Charge(len(x.body))
	}
	t.tx.KV = engineOps(t.kv)
	ctx, cancel := x.context()
	defer cancel()
	got, err := x.guard().Transact(ctx, t.tx)
	if err != nil {
		return response{}, err
	}
	if refusal, refused := transactionRefusals[got.Reason]; refused {
		b := t.appendRollback(nil, &got)
		b = appendString(append(b[:len(b)-1], `,"code":`...), problemOf(got.Err).word)
		b = appendString(append(b, `,"requestId":`...), x.id)
		return response{status: refusal, body: append(b, '}')}, nil
	}
	if got.Reason != "" {
		return ok(t.appendRollback(nil, &got)), nil
	}
	return ok(t.appendCommit(nil, &got)), nil
}

// transactionRefusals has the status of each rollback that no earlier attempt or other worker can have caused.
var transactionRefusals = map[queentype.Rollback]int{
	queentype.RollbackBadRequest:    http.StatusBadRequest,
	queentype.RollbackTooLarge:      http.StatusRequestEntityTooLarge,
	queentype.RollbackQueueNotFound: http.StatusNotFound,
}

// leaseOf parses a lease id. A malformed or nil id becomes uuid.Max, which matches no
// lease. uuid.Nil would instead mean that no lease was given.
func leaseOf(text string) uuid.UUID {
	if id, err := uuid.Parse(text); err == nil && id != uuid.Nil {
		return id
	}
	return uuid.Max
}

// readOperation reads one operation in two passes, because "type" may follow the other fields.
func (x *exchange) readOperation(r *reader, t *txBody) error {
	text, err := r.raw()
	if err != nil {
		return err
	}
	kind := ""
	peek := r.nested(text)
	if err := peek.object(func(name []byte) error {
		if string(name) != "type" {
			_, err := peek.raw()
			return err
		}
		if kind != "" {
			return repeated()
		}
		v, err := peek.str()
		kind = strings.ToLower(string(v))
		return err
	}); err != nil {
		return err
	}
	in := r.nested(text)
	switch kind {
	case "push":
		return x.readPushOperation(in, t)
	case "ack":
		return x.readAckOperation(in, t)
	case "":
		return refuse("", "type is missing; use push or ack")
	}
	return under("type", refuse("", "must be push or ack"))
}

// counted counts one message or ack against the transaction's limit, and charges it to the body
// budget.
func (x *exchange) counted(t *txBody) error {
	if t.count == queentype.TransactionPushesMax {
		return tooManyItems(t.count, "messages and acks")
	}
	if t.count%itemsPerTake == 0 {
		if err := x.take(itemsPerTake * itemBytes); err != nil {
			return err
		}
	}
	t.count++
	return nil
}

// readPushOperation reads {"type":"push", "items":[…]}, or the same with the fields of a single
// item in place of "items".
func (x *exchange) readPushOperation(r *reader, t *txBody) error {
	var o queentype.Operation
	one := itemReader{r: r}
	many := false
	item := func() (queentype.Message, error) {
		d := itemReader{r: r}
		if n := len(o.Push); n > 0 {
			d.last = &o.Push[n-1]
		}
		err := r.object(d.member)
		if err == nil && d.bad == nil {
			d.bad = d.missing()
		}
		if err == nil && d.bad != nil {
			err = d.bad
		}
		return d.msg, err
	}
	err := r.object(func(name []byte) error {
		switch string(name) {
		case "type":
			_, err := r.raw()
			return err
		case "items":
			if many {
				return repeated()
			}
			many = true
			return r.array(func(int) error {
				if err := x.counted(t); err != nil {
					return err
				}
				m, err := item()
				o.Push = append(o.Push, m)
				return err
			})
		}
		return one.member(name)
	})
	switch {
	case err != nil:
		return err
	case many && (one.seen != 0 || one.bad != nil):
		return refuse("", "a push takes either items or the fields of a single item")
	case !many && one.bad != nil:
		return one.bad
	case !many && one.missing() != nil:
		return one.missing()
	case !many:
		if err := x.counted(t); err != nil {
			return err
		}
		o.Push = []queentype.Message{one.msg}
	}
	t.tx.Operations = append(t.tx.Operations, o)
	return nil
}

func (x *exchange) readAckOperation(r *reader, t *txBody) error {
	if err := x.counted(t); err != nil {
		return err
	}
	it, err := readAck(r, "type")
	if err != nil {
		return err
	}
	if it.outcome != nil && it.ack.LeaseID == uuid.Nil && it.ack.PartitionID != 0 {
		it.ack.LeaseID = leaseOf("") // the leaseId was malformed, so the ack must fail
	}
	t.tx.Operations = append(t.tx.Operations, queentype.Operation{Ack: &it.ack})
	return nil
}

// lend assigns the required lease, if there is exactly one, to the acks without a lease. It rejects
// a required lease that no ack uses.
func (t *txBody) lend() error {
	single := len(t.leases) > 0 && !slices.ContainsFunc(t.leases, func(l uuid.UUID) bool { return l != t.leases[0] })
	used := map[uuid.UUID]bool{}
	for _, o := range t.tx.Operations {
		if o.Ack == nil {
			continue
		}
		if o.Ack.LeaseID == uuid.Nil && single {
			o.Ack.LeaseID = t.leases[0]
		}
		used[o.Ack.LeaseID] = true
	}
	for i, l := range t.leases {
		if !used[l] {
			return under("requiredLeases", refuse("", "lease %d in the list is not used by any ack of the transaction", i+1))
		}
	}
	return nil
}

// appendCommit appends the response for a committed transaction. The results are in request order:
// messages and acks first, then key-value operations, then timers.
func (t *txBody) appendCommit(b []byte, got *queentype.Transacted) []byte {
	b = append(b, `{"success":true,"results":[`...)
	var same sameText
	at, pushed := 0, 0
	next := func() {
		b = appendComma(b, at)
		at++
	}
	for i := range t.tx.Operations {
		o := &t.tx.Operations[i]
		if o.Ack != nil {
			next()
			b = append(b, `{"index":`...)
			b = appendInt(b, int64(at-1))
			b = append(b, `,"type":"ack","success":true,`...)
			b = append(appendBytes(b, "transactionId", "Base64", o.Ack.TransactionID), '}')
		}
		for k := range o.Push {
			next()
			p := &got.Pushed[pushed]
			pushed++
			b = same.appendPushed(b, at-1, &o.Push[k], p)
			b = append(b[:len(b)-1], `,"type":"push","success":true`...)
			if p.Status == queentype.Duplicate {
				b = append(b, `,"duplicate":true`...)
			}
			b = append(b, '}')
		}
	}
	for i := range t.kv {
		next()
		b = append(b, `{"index":`...)
		b = appendInt(b, int64(at-1))
		b = append(b, `,"type":"kv",`...)
		b = append(appendKV(b, &t.kv[i], &got.KV[i]), '}')
	}
	for i := range t.tx.Timers {
		next()
		b = append(b, `{"index":`...)
		b = appendInt(b, int64(at-1))
		b = append(b, `,"type":"timer",`...)
		b = append(appendTimer(b, &t.tx.Timers[i], &got.Timers[i]), '}')
	}
	return append(b, "]}"...)
}

// appendRollback appends the response for a transaction that rolled back.
func (t *txBody) appendRollback(b []byte, got *queentype.Transacted) []byte {
	b = append(b, `{"success":false,"reason":`...)
	b = appendString(b, string(got.Reason))
	if got.Failed >= 0 {
		b = append(b, `,"failedIndex":`...)
		b = appendInt(b, int64(got.Failed))
	}
	if got.Lost != nil {
		b = appendLost(b, got.Lost)
	}
	// Clients display only this text, so it starts with the reason.
	b = append(b, `,"error":`...)
	b = appendString(b, string(got.Reason)+": "+got.Err.Error())
	b = appendCanceled(b, got.Err)
	if got.Reason == queentype.RollbackDuplicate {
		b = append(b, `,"duplicates":[`...)
		var same sameText
		at, pushed, first := 0, 0, true
		for i := range t.tx.Operations {
			o := &t.tx.Operations[i]
			if o.Ack != nil {
				at++
			}
			for k := range o.Push {
				if p := &got.Pushed[pushed]; p.Status == queentype.Duplicate {
					if !first {
						b = append(b, ',')
					}
					first = false
					b = same.appendPushed(b, at, &o.Push[k], p)
				}
				at++
				pushed++
			}
		}
		b = append(b, ']')
	}
	return append(b, '}')
}
