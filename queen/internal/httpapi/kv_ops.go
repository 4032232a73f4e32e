package httpapi

import (
	"math"
	"slices"
	"strings"

	"queenmq/queen/queentype"
)

// kvOpMembers lists the fields that each operation accepts besides op and ns.
var kvOpMembers = map[string][]string{
	"get":         {"key"},
	"getMany":     {"keys"},
	"getPrefix":   {"prefix", "after", "limit", "keysOnly"},
	"put":         {"key", "value", "ttlSeconds", "forever", "expect", "required"},
	"putIfAbsent": {"key", "value", "ttlSeconds", "forever", "expect", "required"},
	"once":        {"key", "value", "ttlSeconds", "forever"},
	"delete":      {"key", "expect", "required"},
	"check":       {"key", "expect", "required"},
	"incr":        {"key", "delta", "min", "max", "ttlSeconds", "forever", "required"},
}

// kvMembersAll lists the fields of all operations.
var kvMembersAll = []string{
	"op", "ns", "key", "keys", "prefix", "after", "limit", "keysOnly", "value", "ttlSeconds", "forever", "expect",
	"required", "delta", "min", "max",
}

// kvOps reads an array of operations. alone is false inside a transaction, where a "once" is
// required: if its key exists, the transaction rolls back.
func (r *reader) kvOps(ops *[]kvOp, alone bool) error {
	return r.array(func(i int) error {
		if i == queentype.KVOpsMax {
			return tooManyItems(i, "key-value operations")
		}
		var o kvOp
		if err := r.kvOp(&o, kvMembersAll, true); err != nil {
			return err
		}
		if o.asked == "once" && !alone {
			o.Required = true
		}
		*ops = append(*ops, o)
		return nil
	})
}

// kvOp reads one operation, accepting only the fields in known. named is true if the namespace and
// key come from the body instead of the path.
func (r *reader) kvOp(o *kvOp, known []string, named bool) error {
	var seen []string
	err := r.object(func(name []byte) error {
		n := string(name)
		switch {
		case slices.Contains(seen, n):
			return repeated()
		case !slices.Contains(known, n):
			return unknownName(r)
		}
		seen = append(seen, n)
		return r.kvMember(o, n)
	})
	if err != nil {
		return err
	}
	if o.asked == "" {
		return refuse("", "op is missing")
	}
	members := kvOpMembers[o.asked]
	for _, n := range seen {
		if n != "op" && n != "ns" && !slices.Contains(members, n) {
			return under(n, refuse("", "is not allowed with %s", o.asked))
		}
	}
	for _, n := range []string{"ns", "key", "keys", "prefix", "value"} {
		if (n == "ns" || slices.Contains(members, n)) && (named || n == "value") && o.asked != "once" && !slices.Contains(seen, n) {
			return refuse("", "%s is missing", n)
		}
	}
	switch {
	case o.asked == "once" && o.Value == nil:
		o.Value = []byte("true")
	case o.asked == "incr" && o.Delta == "":
		o.Delta = "1"
	}
	return nil
}

func (r *reader) kvMember(o *kvOp, name string) (err error) {
	text := func(into *string) {
		var v []byte
		v, err = r.identifier()
		*into = string(v)
	}
	number := func(into *string) {
		if c := r.next(); c != '-' && c-'0' > 9 {
			err = r.mistyped("a number")
			return
		}
		var v []byte
		v, err = r.raw()
		*into = string(v)
	}
	switch name {
	case "op":
		text(&o.asked)
		if err == nil {
			ops := []string{"get", "getMany", "getPrefix", "put", "putIfAbsent", "once", "delete", "check", "incr"}
			o.asked, err = keyword(o.asked, ops...)
			if err != nil {
				err = refuse("", "must be one of %s", strings.Join(ops, ", "))
			}
		}
		o.Op = queentype.KVKind(o.asked)
		if o.asked == "once" {
			o.Op = queentype.KVPutIfAbsent
		}
	case "ns":
		text(&o.NS)
	case "key":
		text(&o.Key)
	case "keys":
		err = r.array(func(i int) error {
			if i == queentype.KVOpsMax {
				return refuse("", "more than %d keys; split the request", i)
			}
			v, err := r.identifier()
			o.Keys = append(o.Keys, string(v))
			return err
		})
	case "prefix":
		text(&o.Prefix)
	case "after":
		text(&o.After)
	case "limit":
		var n int64
		n, err = r.integer(1, math.MaxInt32)
		o.Limit = int(n)
	case "keysOnly":
		o.KeysOnly, err = r.boolean()
	case "value":
		o.Value, err = r.raw()
	case "ttlSeconds":
		o.TTLSeconds, err = r.amount(inSeconds, 1, queentype.KVTTLMax)
	case "forever":
		o.Forever, err = r.boolean()
		if err == nil && !o.Forever {
			err = refuse("", "must be true; use ttlSeconds for a key that expires")
		}
	case "expect":
		var n int64
		n, err = r.integer(0, math.MaxInt64)
		o.Expect = &n
	case "required":
		o.Required, err = r.boolean()
	case "delta":
		number(&o.Delta)
	case "min":
		number(&o.Min)
	case "max":
		number(&o.Max)
	}
	return err
}
