package httpapi

import (
	"strconv"

	"queenmq/queen/queentype"
)

// appendValue appends a message value as exactly one of three fields: name with the unchanged value
// if it is JSON, name+"Base64" if it is not, or "tombstone" if it is nil.
func appendValue(b []byte, name string, v []byte, depthMax int) []byte {
	switch {
	case v == nil:
		return append(b, `"tombstone":true`...)
	case isJSON(v, depthMax):
		b = append(b, '"')
		b = append(b, name...)
		b = append(b, `":`...)
		return append(b, v...)
	default:
		b = append(b, '"')
		b = append(b, name...)
		b = append(b, `Base64":`...)
		return appendBase64(b, v)
	}
}

// appendHeaders appends headers as an array of key-value objects, or null if there are none. It
// preserves their order, repeated keys and null values.
func appendHeaders(b []byte, headers []queentype.Header) []byte {
	if len(headers) == 0 {
		return append(b, `"headers":null`...)
	}
	b = append(b, `"headers":[`...)
	for i, h := range headers {
		b = appendComma(b, i)
		b = append(b, '{')
		b = appendBytes(b, "key", "Base64", []byte(h.Key))
		b = append(b, ',')
		b = appendBytes(b, "value", "Base64", h.Value)
		b = append(b, '}')
	}
	return append(b, ']')
}

// appendPartitionID appends a partition id as a string. Clients treat it as opaque, and some would
// round a large number to a float.
func appendPartitionID(b []byte, id int64) []byte {
	b = append(b, '"')
	b = strconv.AppendInt(b, id, 10)
	return append(b, '"')
}
