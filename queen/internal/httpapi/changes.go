package httpapi

import (
	"net/http"
	"strconv"
	"time"

	"queenmq/queen/queentype"
)

// changed serves POST /api/v1/partitions/changed {"entries":[{"queue", "since"?, "after"?,
// "limit"?}]}. It lists the partitions written at or after "since", by partition number.
//
// The response covers every write up to "safeTime", which the client uses as its next "since". To
// get the next page, the client passes the response's "next" as "after". Errors have Kafka-style
// names.
func (s *Server) changed(x *exchange) (response, error) {
	r, err := x.jsonBody()
	if err != nil {
		return response{}, err
	}
	var qs []queentype.ChangesQuery
	seen := false
	err = r.object(func(name []byte) error {
		if string(name) != "entries" {
			return unknownName(r)
		}
		if seen {
			return repeated()
		}
		seen = true
		return r.array(func(i int) error {
			if i == s.cfg.FetchEntriesMax {
				return &problem{status: http.StatusBadRequest, word: "too_many_items", text: "more than " + strconv.Itoa(i) + " entries; split the request"}
			}
			q, err := readChange(r)
			qs = append(qs, q)
			return err
		})
	})
	if err == nil {
		err = r.end()
	}
	if err == nil && !seen {
		err = badRequest("invalid_request", "entries is missing")
	}
	if err != nil {
		return response{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	safe, got, err := x.guard().Changed(ctx, qs)
	if err != nil {
		return response{}, err
	}
	b := []byte(`{"safeTime":`)
	b = appendMicros(b, safe)
	b = append(b, `,"entries":[`...)
	for i := range got {
		b = appendComma(b, i)
		b = appendChanges(b, qs[i].Queue, &got[i])
	}
	return ok(append(b, "]}"...)), nil
}

func readChange(r *reader) (queentype.ChangesQuery, error) {
	q := queentype.ChangesQuery{Limit: 1000}
	seen := make(map[string]bool)
	err := r.object(func(member []byte) error {
		name := string(member)
		if seen[name] {
			return repeated()
		}
		seen[name] = true
		var v string
		var n int64
		var err error
		switch name {
		case "queue":
			var text []byte
			text, err = r.str()
			q.Queue = string(text)
		case "since":
			v, err = r.optionalIdentifier()
			if v != "" {
				q.Since, err = timeOf(v)
			}
		case "after":
			v, err = r.optional()
			if v != "" {
				q.From, err = strconv.Atoi(v)
				if err != nil || q.From < 0 {
					err = refuse("", "is not a page cursor; use the next value of the previous response")
				}
			}
		case "limit":
			n, err = r.integer(1, queentype.ChangesMax)
			q.Limit = int(n)
		default:
			err = unknownName(r)
		}
		return err
	})
	if err == nil && !seen["queue"] {
		err = refuse("", "queue is missing")
	}
	return q, err
}

func appendChanges(b []byte, queue string, c *queentype.Changes) []byte {
	b = append(b, `{"queue":`...)
	b = appendString(b, queue)
	b = append(b, `,"partitions":[`...)
	for i := range c.Partitions {
		p := &c.Partitions[i]
		b = appendComma(b, i)
		b = append(b, `{"name":`...)
		b = appendString(b, p.Name)
		b = append(b, `,"id":`...)
		b = appendPartitionID(b, p.ID)
		b = append(b, `,"lastOffset":`...)
		b = appendMark(b, p.LastOffset)
		b = append(b, `,"logStart":`...)
		b = appendInt(b, p.LogStart)
		b = append(b, `,"lastWriteAt":`...)
		if p.LastWriteAt.IsZero() {
			b = append(b, "null"...)
		} else {
			b = appendMicros(b, p.LastWriteAt)
		}
		b = append(b, '}')
	}
	b = append(b, `],"next":`...)
	if c.More == 0 {
		b = append(b, "null"...)
	} else {
		b = appendString(b, strconv.Itoa(c.More))
	}
	b = append(b, `,"error":`...)
	if c.Err == nil {
		b = append(b, "null"...)
	} else {
		b = appendString(b, fetchName(c.Err))
		b = append(b, `,"message":`...)
		b = appendString(b, textOf(c.Err))
	}
	return append(b, '}')
}

// appendMicros appends a time with PostgreSQL's microsecond precision, so that a client that sends
// it back as "since" misses no write. The fixed width makes these times sort correctly as text.
func appendMicros(b []byte, t time.Time) []byte {
	b = append(b, '"')
	b = t.UTC().AppendFormat(b, "2006-01-02T15:04:05.000000Z")
	return append(b, '"')
}
