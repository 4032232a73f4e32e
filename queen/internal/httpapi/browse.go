package httpapi

import (
	"math"

	"queenmq/queen/admin"
	"queenmq/queen/api"
)

// browseMax limits the messages of one page.
const browseMax = 1000

// browse serves GET /api/v1/messages?queue=&partition=&consumerGroup=&status=&from=
// &fromPartition=&fromOffset=&offset=&limit=. It lists stored messages by partition and offset,
// without leasing them. A page may hold fewer than limit messages. "next" holds the parameters to
// override in the request for the next page.
func (s *Server) browse(x *exchange) (response, error) {
	q, err := readBrowseQuery(x.req.URL.RawQuery)
	if err != nil {
		return response{}, err
	}
	q.BytesMax, q.Room = s.cfg.FetchBytesMax, &x.responseMemory
	ctx, cancel := x.context()
	defer cancel()
	page, err := x.caller.Browse(ctx, q)
	if err != nil {
		return response{}, err
	}
	b := x.pageBuffer(`{"messages":[`)
	for i := range page.Messages {
		b = s.appendBrowsed(appendComma(b, i), q.Queue, &page.Messages[i])
	}
	var next *api.MessageCursor
	for number, offset := range page.Next {
		next = &api.MessageCursor{FromPartition: number, FromOffset: offset, Skip: page.Skip}
	}
	return ok(append(append(append(b, `],"next":`...), encode(next)...), '}')), nil
}

func readBrowseQuery(query string) (q admin.BrowseQuery, err error) {
	fromPartition, fromOffset, skip := -1, -1, 0
	err = eachParam(query, func(name, v string) (err error) {
		switch name {
		case "queue":
			q.Queue = v
		case "partition":
			q.Partition = v
		case "consumerGroup":
			q.Group = groupOf(v)
		case "status":
			q.Status, err = keyword(v, admin.StatusPending, admin.StatusProcessing, admin.StatusCompleted)
		case "limit":
			q.Limit, err = number(v, 1, browseMax)
		case "offset":
			skip, err = number(v, 0, math.MaxInt)
		case "fromPartition":
			fromPartition, err = number(v, 0, math.MaxInt32)
		case "fromOffset":
			fromOffset, err = number(v, 0, math.MaxInt)
		case "from":
			q.Since, err = timeOf(v)
		default:
			err = noSuchParam()
		}
		return err
	})
	q.Skip, q.FromPartition = int64(skip), max(fromPartition, 0)
	switch {
	case err != nil:
	case q.Queue == "":
		err = badRequest("invalid_request", "queue is missing")
	case q.Partition != "":
		q.MinOffset = int64(fromOffset)
	case fromPartition >= 0:
		q.From = map[int]int64{fromPartition: int64(fromOffset)}
	case fromOffset >= 0:
		err = badRequest("invalid_request", "fromOffset: requires partition or fromPartition")
	}
	return q, err
}

// appendBrowsed appends an api.BrowsedMessage. It is written by hand to keep the payload unchanged.
func (s *Server) appendBrowsed(b []byte, queue string, m *admin.BrowsedMessage) []byte {
	b = s.beginMessage(b, queue, &m.StoredMessage)
	b = appendString(append(b, `,"partition":`...), m.Partition)
	b = appendPartitionID(append(b, `,"partitionId":`...), m.PartitionID)
	b = appendString(append(b, `,"status":`...), m.Status)
	b = appendBytes(append(b, ','), "key", "Base64", m.Key)
	return append(appendHeaders(append(b, ','), m.Headers), '}')
}
