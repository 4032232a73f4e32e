package httpapi

import (
	"math"
	"net/url"

	"queenmq/queen/queentype"
)

// kvOp is a key-value operation parsed from a request.
type kvOp struct {
	queentype.KVOp
	asked string // the "op" of the request; "once" runs as putIfAbsent
}

// kv serves POST /api/v1/kv {"operations":[…]}, or the bare array. The operations are applied
// atomically and in order. An operation whose condition fails reports that in its own result. If it
// was marked required, nothing is applied, and the response is 200 with success false.
func (s *Server) kv(x *exchange) (response, error) {
	r, err := x.jsonBody()
	if err != nil {
		return response{}, err
	}
	var ops []kvOp
	read := func() error {
		ops = []kvOp{}
		return r.kvOps(&ops, true)
	}
	if r.next() == '[' {
		err = read()
	} else {
		err = r.object(func(name []byte) error {
			switch {
			case string(name) != "operations":
				return unknownName(r)
			case ops != nil:
				return repeated()
			}
			return read()
		})
	}
	if err == nil {
		err = r.end()
	}
	if err != nil {
		return response{}, err
	}
	if ops == nil {
		return response{}, badRequest("invalid_request", `body: "operations" is missing`)
	}
	got := queentype.KVAnswer{Lost: -1}
	if len(ops) > 0 {
		ctx, cancel := x.context()
		defer cancel()
		for i := range ops {
			if ops[i].Op == queentype.KVGetPrefix {
				ops[i].Room = &x.responseMemory
			}
		}
		got, err = x.guard().KV(ctx, engineOps(ops))
		if err != nil {
			return response{}, err
		}
	}
	var b []byte
	if got.Lost < 0 {
		b = append(b, `{"success":true`...)
	} else {
		lost := &got.Results[got.Lost]
		b = append(b, `{"success":false,"reason":"kv_precondition","failedIndex":`...)
		b = appendInt(b, int64(got.Lost))
		b = appendLost(b, lost)
		b = append(b, `,"error":`...)
		b = appendString(b, "kv_precondition: the required condition on "+lost.Key+" does not hold ("+lost.Reason+")")
	}
	b = append(b, `,"results":[`...)
	for i := range got.Results {
		b = appendComma(b, i)
		b = append(b, `{"index":`...)
		b = appendInt(b, int64(i))
		b = append(b, ',')
		b = append(appendKV(b, &ops[i], &got.Results[i]), '}')
	}
	return ok(append(b, "]}"...)), nil
}

func engineOps(ops []kvOp) []queentype.KVOp {
	out := make([]queentype.KVOp, len(ops))
	for i := range ops {
		out[i] = ops[i].KVOp
	}
	return out
}

// getKV serves GET /api/v1/kv/{ns}/{key}. The key is the rest of the path, including slashes. A
// missing key is a 200 with found false.
func (s *Server) getKV(x *exchange) (response, error) {
	return s.oneKV(x, &kvOp{KVOp: queentype.KVOp{Op: queentype.KVGet}, asked: "get"})
}

// putKV serves PUT /api/v1/kv/{ns}/{key} {"value", "ttlSeconds" | "forever", "expect"?}.
func (s *Server) putKV(x *exchange) (response, error) {
	o := &kvOp{KVOp: queentype.KVOp{Op: queentype.KVPut}, asked: "put"}
	if err := x.kvMembers(o, "value", "ttlSeconds", "forever", "expect"); err != nil {
		return response{}, err
	}
	return s.oneKV(x, o)
}

// deleteKV serves DELETE /api/v1/kv/{ns}/{key}?expect=.
func (s *Server) deleteKV(x *exchange) (response, error) {
	o := &kvOp{KVOp: queentype.KVOp{Op: queentype.KVDelete}, asked: "delete"}
	values, err := url.ParseQuery(x.req.URL.RawQuery)
	if err != nil {
		return response{}, badRequest("bad_query", "the query string has invalid percent-encoding or an unescaped semicolon")
	}
	for name, v := range values {
		switch {
		case name != "expect":
			return response{}, under(show([]byte(name)), refuse("unknown_parameter", notKnown))
		case len(v) > 1:
			return response{}, under(name, repeated())
		}
		r := &reader{src: []byte(v[0]), depthMax: 1}
		n, err := r.integer(0, math.MaxInt64)
		if err == nil {
			err = r.end()
		}
		if err != nil {
			return response{}, under(name, refuse("", "must be a whole number, 0 or greater"))
		}
		o.Expect = &n
	}
	return s.oneKV(x, o)
}

// postKV serves POST /api/v1/kv/{ns}/{key} {"op", …}: one operation on the key.
func (s *Server) postKV(x *exchange) (response, error) {
	o := &kvOp{}
	if err := x.kvMembers(o, "op", "value", "ttlSeconds", "forever", "expect", "delta", "min", "max"); err != nil {
		return response{}, err
	}
	if o.Op == queentype.KVGetMany || o.Op == queentype.KVGetPrefix {
		return response{}, under("op", refuse("", "%s is not a single-key operation; POST it to /api/v1/kv", o.Op))
	}
	return s.oneKV(x, o)
}

func (x *exchange) kvMembers(o *kvOp, known ...string) error {
	r, err := x.jsonBody()
	if err != nil {
		return err
	}
	if err := r.kvOp(o, known, false); err != nil {
		return err
	}
	return r.end()
}

func (s *Server) oneKV(x *exchange, o *kvOp) (response, error) {
	o.NS, o.Key = x.names.ns, x.names.key
	ctx, cancel := x.context()
	defer cancel()
	got, err := x.guard().KV(ctx, []queentype.KVOp{o.KVOp})
	if err != nil {
		return response{}, err
	}
	return ok(append(appendKV([]byte{'{'}, o, &got.Results[0]), '}')), nil
}
