package httpapi

import (
	"cmp"
	"context"
	"errors"
	"math"
	"net/http"
	"strconv"
	"unicode/utf8"

	"queenmq/queen"
	"queenmq/queen/access"
	"queenmq/queen/api"
)

// dlqPage is the default limit of a dead letter listing or replay.
const dlqPage = 100

// dlqParams holds the query parameters of the dead letter routes.
type dlqParams struct {
	q       queen.DeadQuery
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
		p.q.Limit, err = number(v, 1, queen.DeadLettersMax)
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
func (s *Server) listDLQ(x *exchange) (answer, error) {
	p := dlqParams{paged: true, q: queen.DeadQuery{Limit: dlqPage}}
	if err := p.read(x); err != nil {
		return answer{}, err
	}
	if err := x.guard().requireBoth(access.Read, p.q.Queue, p.q.Group); err != nil {
		return answer{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	letters, total, err := s.engine.DeadLetters(ctx, p.q)
	if err != nil {
		return answer{}, err
	}
	b := []byte(`{"messages":[`)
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
func (s *Server) purgeDLQ(x *exchange) (answer, error) {
	var p dlqParams
	if err := p.read(x); err != nil {
		return answer{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	n, err := x.guard().PurgeDeadLetters(ctx, p.q)
	if err != nil {
		return answer{}, err
	}
	return okJSON(api.DeadLettersDeleted{Success: true, Deleted: n}), nil
}

// replayDLQ serves POST /api/v1/dlq/replay {"queue", "partition"?, "consumerGroup"?, "ids"?,
// "limit"?, "force"?}. It appends the matching dead letters to their partitions under new ids,
// oldest first, and deletes them. Repeating the request continues with the remaining ones.
func (s *Server) replayDLQ(x *exchange) (answer, error) {
	r, err := x.jsonBody()
	if err != nil {
		return answer{}, err
	}
	q := queen.DeadQuery{Limit: dlqPage}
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
			if v, err = r.optional(); v != "" {
				q.Group = ptr(groupOf(v))
			}
		case "limit":
			var n int64
			n, err = r.integer(1, queen.DeadLettersMax)
			q.Limit = int(n)
		case "force":
			q.Force, err = r.boolean()
		case "ids":
			q.IDs = []int64{}
			err = r.array(func(i int) error {
				if i == queen.DeadLettersMax {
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
		return answer{}, err
	}
	if err := cmp.Or(x.guard().requireQueue(access.Read, q.Queue), x.guard().requireQueue(access.Write, q.Queue)); err != nil {
		return answer{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	return s.replay(ctx, q)
}

func (s *Server) replay(ctx context.Context, q queen.DeadQuery) (answer, error) {
	got, err := s.engine.ReplayDeadLetters(ctx, q)
	if err != nil {
		return answer{}, err
	}
	replay := api.Replay{Results: convert(got, apiReplayResult)}
	for _, r := range replay.Results {
		if r.Success {
			replay.Replayed++
		}
	}
	replay.Success = replay.Replayed == len(got)
	return okJSON(replay), nil
}

func apiReplayResult(g *queen.Replayed) api.ReplayResult {
	if g.Err != nil {
		p := problemOf(g.Err)
		return api.ReplayResult{DeadLetterID: g.Letter.ID, Error: p.text, Code: p.word}
	}
	r := api.ReplayResult{DeadLetterID: g.Letter.ID, Success: true, Partition: g.Pushed.Partition}
	if id := g.Pushed.TransactionID; utf8.Valid(id) {
		r.TransactionID = ptr(string(id))
	} else {
		r.TransactionIDBase64 = id
	}
	if g.Pushed.Offset >= 0 { // else an earlier attempt replayed it
		r.MessageID, r.Offset = g.Pushed.MessageID.String(), &g.Pushed.Offset
	}
	return r
}

// appendLetter appends an api.DeadLetter. It is written by hand to keep the payload unchanged.
func (s *Server) appendLetter(b []byte, l *queen.DeadLetter) []byte {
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
	place := append([]byte(nil), `,"partition":`...)
	place = appendString(place, m.Partition)
	place = append(place, `,"partitionId":`...)
	place = append(appendPartitionID(place, m.PartitionID), more...)
	if l.Lost {
		b = append(b, `{"lost":true,"offset":`...)
		b = appendInt(b, m.Offset)
		b = append(b, `,"queue":`...)
		b = append(appendString(b, l.Queue), place...)
		return append(b, '}')
	}
	return s.appendMessage(b, l.Queue, place, m)
}

// message returns the partition id and transaction id from the path. A malformed partition id
// becomes -1, which matches nothing.
func (x *exchange) message() (partition int64, id []byte) {
	partition, err := strconv.ParseInt(x.names.partition, 10, 64)
	if err != nil {
		partition = -1
	}
	return partition, []byte(x.names.message)
}

// getMessage serves GET /api/v1/messages/{partition}/{message}. It finds a message by partition id
// and transactionId, for as long as that id is stored. If the engine finds it as a dead letter, the
// response includes the failure details.
func (s *Server) getMessage(x *exchange) (answer, error) {
	partition, id := x.message()
	ctx, cancel := x.context()
	defer cancel()
	if err := x.requireMessage(ctx, access.Read); err != nil {
		return answer{}, err
	}
	queue, m, dead, err := s.engine.FindMessage(ctx, partition, id)
	if err != nil {
		return answer{}, err
	}
	if dead != nil {
		return ok(s.appendLetter(nil, dead)), nil
	}
	place := append([]byte(nil), `,"partition":`...)
	place = appendString(place, m.Partition)
	place = append(place, `,"partitionId":`...)
	return ok(s.appendMessage(nil, queue, appendPartitionID(place, m.PartitionID), &m)), nil
}

// letters returns a query for the dead letters of the message in the path. If the message exists
// but has no dead letter, it returns a 409 with the text inLog.
func (s *Server) letters(ctx context.Context, x *exchange, inLog string) (queen.DeadQuery, error) {
	partition, id := x.message()
	queue, m, dead, err := s.engine.FindMessage(ctx, partition, id)
	if errors.Is(err, queen.ErrUnresolvable) {
		err = cmp.Or(s.awaitStandby(ctx), err) // an earlier attempt may have removed the dead letter
	}
	if err != nil {
		return queen.DeadQuery{}, err
	}
	q := queen.DeadQuery{Queue: queue, Partition: m.Partition, TransactionID: id}
	if dead == nil {
		// The message is still in the log, but a group may have dead-lettered it as well.
		_, n, err := s.engine.DeadLetters(ctx, q)
		if err == nil && n == 0 {
			err = cmp.Or[error](s.awaitStandby(ctx), &problem{status: http.StatusConflict, word: "not_a_dead_letter", text: inLog})
		}
		if err != nil {
			return q, err
		}
	}
	return q, nil
}

// deleteMessage serves DELETE /api/v1/messages/{partition}/{message}. It deletes the message's dead
// letters. A single message cannot be deleted from the log, so a message without dead letters gets
// a 409.
func (s *Server) deleteMessage(x *exchange) (answer, error) {
	ctx, cancel := x.context()
	defer cancel()
	if err := x.requireMessage(ctx, access.Delete); err != nil {
		return answer{}, err
	}
	q, err := s.letters(ctx, x, "only dead letters can be deleted individually; to skip this message, ack it")
	if err != nil {
		return answer{}, err
	}
	n, err := x.guard().PurgeDeadLetters(ctx, q)
	if err != nil {
		return answer{}, err
	}
	return okJSON(api.DeadLettersDeleted{Success: true, Deleted: n}), nil
}

// retryMessage serves POST /api/v1/messages/{partition}/{message}/retry. It replays the message's
// dead letters. A message without dead letters gets a 409.
func (s *Server) retryMessage(x *exchange) (answer, error) {
	force, err := readForce(x)
	if err != nil {
		return answer{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	if err := x.requireMessage(ctx, access.Read, access.Write); err != nil {
		return answer{}, err
	}
	q, err := s.letters(ctx, x, "the message is not a dead letter; to redeliver it, ack it with status retry or seek the group")
	if err != nil {
		return answer{}, err
	}
	q.Force = force
	return s.replay(ctx, q)
}

// readForce reads the optional body {"force"?}.
func readForce(x *exchange) (force bool, err error) {
	if len(x.body) == 0 {
		return false, nil
	}
	r, err := x.jsonBody()
	if err != nil {
		return false, err
	}
	seen := false
	if err := r.object(func(name []byte) (err error) {
		switch {
		case string(name) != "force":
			return unknownName(r)
		case seen:
			return repeated()
		}
		seen = true
		force, err = r.boolean()
		return err
	}); err != nil {
		return false, err
	}
	return force, r.end()
}

// awaitStandby waits until earlier reads are replicated, if the engine supports that.
func (s *Server) awaitStandby(ctx context.Context) error {
	if e, ok := s.engine.(interface{ AwaitStandby(context.Context) error }); ok {
		return e.AwaitStandby(ctx)
	}
	return nil
}
