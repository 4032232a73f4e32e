package httpapi

import (
	"math"
	"strconv"
	"unicode/utf8"

	"queenmq/queen/api"
	"queenmq/queen/queentype"
)

// dlqPage is the default limit of a dead letter listing or replay.
const dlqPage = 100

// dlqParams holds the query parameters of the dead letter routes.
type dlqParams struct {
	q       queentype.DeadQuery
	paged   bool // accept limit and offset instead of id
	queried bool // the queue parameter was given
}

func (p *dlqParams) set(name, v string) (err error) {
	var n int
	switch {
	case name == "queue":
		p.q.Queue, p.queried = v, true
	case name == "partition":
		p.q.Partition = v
	case name == "consumerGroup":
		p.q.Group = ptr(groupOf(v))
	case name == "from":
		p.q.From, err = timeOf(v)
	case name == "to":
		p.q.To, err = timeOf(v)
	case name == "limit" && p.paged:
		p.q.Limit, err = number(v, 1, queentype.DeadLettersMax)
	case name == "offset" && p.paged:
		n, err = number(v, 0, math.MaxInt)
		p.q.Skip = n
	case name == "id" && !p.paged:
		n, err = number(v, 1, math.MaxInt)
		p.q.IDs = []int64{int64(n)}
	default:
		err = noSuchParam()
	}
	return err
}

func (p *dlqParams) read(x *exchange) error {
	if err := eachParam(x.req.URL.RawQuery, p.set); err != nil {
		return err
	}
	if !p.queried {
		return badRequest("invalid_request", "queue is missing")
	}
	return nil
}

// listDLQ serves GET /api/v1/dlq?queue=&partition=&consumerGroup=&from=&to=&limit=&offset=. It
// returns a page of a queue's dead letters, oldest first, and the total count.
func (s *Server) listDLQ(x *exchange) (response, error) {
	p := dlqParams{paged: true, q: queentype.DeadQuery{Limit: dlqPage}}
	if err := p.read(x); err != nil {
		return response{}, err
	}
	ctx, cancel := x.pageContext()
	defer cancel()
	letters, total, err := x.caller.DeadLetters(ctx, p.q)
	if err != nil {
		return response{}, err
	}
	b := x.pageBuffer(`{"messages":[`)
	for i := range letters {
		b = appendComma(b, i)
		b = s.appendLetter(b, &letters[i])
	}
	b = append(b, `],"total":`...)
	b = appendInt(b, int64(total))
	return ok(append(b, '}')), nil
}

// purgeDLQ serves DELETE /api/v1/dlq?queue=&partition=&consumerGroup=&from=&to=&id=. It deletes all
// matching dead letters.
func (s *Server) purgeDLQ(x *exchange) (response, error) {
	var p dlqParams
	if err := p.read(x); err != nil {
		return response{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	n, err := x.caller.PurgeDeadLetters(ctx, p.q)
	if err != nil {
		return response{}, err
	}
	return okJSON(api.DeadLettersDeleted{Success: true, Deleted: n}), nil
}

// replayDLQ serves POST /api/v1/dlq/replay {"queue", "partition"?, "consumerGroup"?, "ids"?,
// "limit"?, "cursor"?}. It replays the matching dead letters, oldest first,
// and says how many remain.
func (s *Server) replayDLQ(x *exchange) (response, error) {
	r, err := x.jsonBody()
	if err != nil {
		return response{}, err
	}
	q := queentype.DeadQuery{Limit: dlqPage}
	var cursor string
	seen := map[string]bool{}
	err = r.object(func(name []byte) (err error) {
		if seen[string(name)] {
			return repeated()
		}
		seen[string(name)] = true
		switch string(name) {
		case "queue":
			var v []byte
			v, err = r.str()
			q.Queue = string(v)
		case "partition":
			q.Partition, err = r.optionalIdentifier()
		case "consumerGroup":
			var v string
			v, err = r.optional()
			if v != "" {
				q.Group = ptr(groupOf(v))
			}
		case "limit":
			var n int64
			n, err = r.integer(1, queentype.DeadLettersMax)
			q.Limit = int(n)
		case "toGroup": // every replay is
			_, err = r.boolean()
		case "cursor":
			cursor, err = r.optional()
		case "ids":
			q.IDs = []int64{}
			err = r.array(func(i int) error {
				if i == queentype.DeadLettersMax {
					return refuse("", "more than %d ids", i)
				}
				v, err := r.identifier()
				if err != nil {
					return err
				}
				id, bad := strconv.ParseInt(string(v), 10, 64)
				if bad != nil {
					return refuse("", "is not the id of a dead letter")
				}
				q.IDs = append(q.IDs, id)
				return nil
			})
		default:
			err = unknownName(r)
		}
		return err
	})
	if err == nil {
		err = r.end()
	}
	if err == nil && !seen["queue"] {
		err = badRequest("invalid_request", "queue is missing")
	}
	if err != nil {
		return response{}, err
	}
	ctx, cancel := x.pageContext()
	defer cancel()
	got, err := x.caller.ReplayDeadLetterPage(ctx, q, cursor)
	return okJSON(apiReplay(got)), err
}

func apiReplay(got queentype.ReplayPage) api.Replay {
	replay := api.Replay{Results: convert(got.Results, apiReplayResult), Next: got.Next}
	if got.Remaining >= 0 {
		replay.Remaining = &got.Remaining
	}
	for _, r := range replay.Results {
		if r.Success {
			replay.Replayed++
		}
	}
	replay.Success = replay.Replayed == len(got.Results)
	return replay
}

func apiReplayResult(g *queentype.Replayed) api.ReplayResult {
	if g.Err != nil {
		p := problemOf(g.Err)
		return api.ReplayResult{DeadLetterID: g.Letter.ID, Error: p.text, Code: p.word}
	}
	m := &g.Letter.Message
	r := api.ReplayResult{DeadLetterID: g.Letter.ID, Success: true, Partition: m.Partition, MessageID: m.ID.String(), Offset: &m.Offset}
	if id := m.TransactionID; utf8.Valid(id) {
		r.TransactionID = ptr(string(id))
	} else {
		r.TransactionIDBase64 = id
	}
	return r
}

// appendLetter appends an api.DeadLetter. It is written by hand to keep the payload unchanged.
func (s *Server) appendLetter(b []byte, l *queentype.DeadLetter) []byte {
	more := append([]byte(`,"deadLetterId":`), '"')
	more = appendInt(more, l.ID)
	more = append(more, `","consumerGroup":`...)
	more = appendString(more, groupName(l.Group))
	more = append(more, `,"errorMessage":`...)
	more = appendString(more, l.Reason)
	more = append(more, `,"retryCount":`...)
	more = appendInt(more, int64(l.Failures))
	more = append(more, `,"failedAt":`...)
	more = appendTime(more, l.DiedAt)
	m := &l.Message
	location := append([]byte(nil), `,"partition":`...)
	location = appendString(location, m.Partition)
	location = append(location, `,"partitionId":`...)
	location = append(appendPartitionID(location, m.PartitionID), more...)
	if l.Lost {
		b = append(b, `{"lost":true,"offset":`...)
		b = appendInt(b, m.Offset)
		b = append(b, `,"queue":`...)
		b = append(appendString(b, l.Queue), location...)
		return append(b, '}')
	}
	return s.appendMessage(b, l.Queue, location, m)
}
