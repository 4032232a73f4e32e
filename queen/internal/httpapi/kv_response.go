package httpapi

import (
	"encoding/json"
	"time"

	"queenmq/queen/queentype"
)

// appendLost appends the details of a required operation whose condition failed.
func appendLost(b []byte, lost *queentype.KVResult) []byte {
	b = append(b, `,"kvReason":`...)
	b = appendString(b, lost.Reason)
	b = append(b, `,"version":`...)
	b = appendInt(b, lost.Version)
	if lost.Value != nil {
		b = append(b, `,"value":`...)
		b = append(b, lost.Value...)
	}
	return b
}

// appendKV appends the fields of an operation's result.
func appendKV(b []byte, o *kvOp, r *queentype.KVResult) []byte {
	b = append(b, `"op":`...)
	b = appendString(b, o.asked)
	b = append(b, `,"ns":`...)
	b = appendString(b, o.NS)
	switch o.Op {
	case queentype.KVGetMany, queentype.KVGetPrefix:
		b = append(b, `,"rows":[`...)
		for i := range r.Rows {
			b = appendComma(b, i)
			b = append(b, `{"key":`...)
			b = appendString(b, r.Rows[i].Key)
			b = append(appendKVRow(b, &r.Rows[i]), '}')
		}
		b = append(b, ']')
		if o.Op == queentype.KVGetMany {
			missing, _ := json.Marshal(append([]string{}, r.Missing...))
			b = append(b, `,"missing":`...)
			b = append(b, missing...)
		}
		b = append(b, `,"truncated":`...)
		b = appendBool(b, r.Truncated)
		if r.NextAfter != "" {
			b = append(b, `,"nextAfter":`...)
			b = appendString(b, r.NextAfter)
		}
		return b
	}
	b = append(b, `,"key":`...)
	b = appendString(b, o.Key)
	if o.Op == queentype.KVGet {
		b = append(b, `,"found":`...)
		b = appendBool(b, r.Applied)
	} else {
		b = append(b, `,"applied":`...)
		b = appendBool(b, r.Applied)
		if o.Op == queentype.KVPutIfAbsent {
			b = append(b, `,"won":`...)
			b = appendBool(b, r.Applied)
		}
		if !r.Applied {
			b = append(b, `,"reason":`...)
			b = appendString(b, r.Reason)
		}
	}
	if r.Truncated {
		b = append(b, `,"truncated":true`...)
	}
	return appendKVRow(b, &r.KVRow)
}

// appendKVRow appends a key's value, version and times, or nothing if the key does not exist.
func appendKVRow(b []byte, r *queentype.KVRow) []byte {
	if r.Version == 0 {
		return b
	}
	if r.Value != nil {
		b = append(b, `,"value":`...)
		b = append(b, r.Value...)
	}
	b = append(b, `,"version":`...)
	b = appendInt(b, r.Version)
	b = append(b, `,"expiresAt":`...)
	b = appendMoment(b, r.ExpiresAt)
	b = append(b, `,"updatedAt":`...)
	return appendMoment(b, r.UpdatedAt)
}

// appendMoment appends a time, or null for the zero time.
func appendMoment(b []byte, t time.Time) []byte {
	if t.IsZero() {
		return append(b, "null"...)
	}
	return appendTime(b, t)
}
