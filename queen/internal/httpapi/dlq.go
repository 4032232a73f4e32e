package httpapi

import (
	"math"
	"strconv"
	"unicode/utf8"

	"queenmq/queen/admin"
	"queenmq/queen/api"
	"queenmq/queen/queentype"
)

// dlqPage is the default limit of a dead letter listing or replay.
const dlqPage = 100

// dlqParams holds the query parameters of a list or a purge of dead letters.
type dlqParams struct {
	q       queentype.DeadQuery
	use     queentype.FilterUse
	filter  filterText
	queried bool // the queue parameter was given
	dryRun  bool
	cursor  string
}

// emptyGroup refuses a group that could stand for the default group or for all.
func emptyGroup() error {
	return refuse("", "is empty; name a group, use %s for the default group, or leave it out to select all", noGroup)
}

func (p *dlqParams) set(name, v string) (err error) {
	var n int
	switch purge := p.use == queentype.ToChange; {
	case name == "queue":
		p.q.Queue, p.queried = v, true
	case name == "consumerGroup" && v == "" && purge:
		err = emptyGroup()
	case name == "consumerGroup":
		p.q.Group = ptr(groupOf(v))
	case name == "limit" && !purge:
		p.q.Limit, err = number(v, 1, queentype.DeadLettersMax)
	case name == "offset" && !purge:
		p.q.Skip, err = number(v, 0, math.MaxInt)
	case name == "id" && purge:
		n, err = number(v, 1, math.MaxInt)
		p.q.IDs = []int64{int64(n)}
	case name == "dryRun" && purge:
		p.dryRun, err = truth(v)
	case name == "cursor" && purge && v == "": // a loop that has missed the end would purge all later dead letters
		err = refuse("", "is empty; the purge has ended when a response has no next")
	case name == "cursor" && purge:
		p.cursor = v
	default:
		err = p.filter.set(name, v)
	}
	return err
}

func (p *dlqParams) read(x *exchange) error {
	p.filter = filterText{}
	if err := eachParam(x.req.URL.RawQuery, p.set); err != nil {
		return err
	}
	return p.finish()
}

// finish checks the fields together.
func (p *dlqParams) finish() (err error) {
	switch {
	case !p.queried:
		return badRequest("invalid_request", "queue is missing")
	case p.dryRun && p.cursor != "":
		return queentype.ErrDryRunCursor
	}
	p.q.Filter, err = p.filter.parse(p.use)
	return err
}

// listDLQ serves GET /api/v1/dlq?queue=&partition=&consumerGroup=&error=&from=&to=&limit=&offset=. It
// returns a page of a queue's dead letters, oldest first, and the total count.
func (s *Server) listDLQ(x *exchange) (response, error) {
	p := dlqParams{use: queentype.ToList, q: queentype.DeadQuery{Limit: dlqPage}}
	if err := p.read(x); err != nil {
		return response{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	p.q.Room = &x.responseMemory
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

// purgeDLQ serves DELETE /api/v1/dlq?queue=&partition=&consumerGroup=&error=&from=&to=&id=&dryRun=&cursor=. It deletes all
// matching dead letters, or with a cursor the next page of them.
func (s *Server) purgeDLQ(x *exchange) (_ response, err error) {
	p := dlqParams{use: queentype.ToChange}
	if err := p.read(x); err != nil {
		return response{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	var step queentype.BulkStep
	switch {
	case p.dryRun:
		step, err = x.caller.SelectDeadLetters(ctx, admin.DeleteQueue, p.q)
	case p.cursor != "":
		step, err = x.caller.PurgeDeadLetterPage(ctx, p.q, p.cursor)
	default:
		step.Changed, err = x.caller.PurgeDeadLetters(ctx, p.q)
	}
	return okJSON(api.DeadLettersDeleted{Success: true, Deleted: step.Changed, BulkPosition: bulkPosition(step, p.dryRun)}), err
}

// replayDLQ serves POST /api/v1/dlq/replay {"queue", "partition"?, "consumerGroup"?, "error"?, "from"?, "to"?, "ids"?,
// "limit"?, "dryRun"?, "cursor"?}. It replays the matching dead letters, oldest first, and says how many remain.
func (s *Server) replayDLQ(x *exchange) (response, error) {
	p := dlqParams{use: queentype.ToChange, filter: filterText{}, q: queentype.DeadQuery{Limit: dlqPage}}
	err := x.readBodyFields(p.filter.addTo(fieldReaders{
		"queue":         func(r *reader) error { p.queried = true; return stringInto(&p.q.Queue)(r) },
		"consumerGroup": p.readGroup,
		"ids":           p.readIDs,
		"limit":         p.readLimit,
		"toGroup":       boolInto(new(bool)), // every replay is
		"dryRun":        boolInto(&p.dryRun),
		"cursor":        optionalInto(&p.cursor),
	}))
	if err == nil {
		err = p.finish()
	}
	if err != nil {
		return response{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	p.q.Room = &x.responseMemory
	if p.dryRun {
		step, err := x.caller.SelectDeadLetters(ctx, admin.ReplayDeadLetters, p.q)
		return okJSON(api.Replay{Success: true, Results: []api.ReplayResult{}, Remaining: &step.Matched, BulkPosition: bulkPosition(step, true)}), err
	}
	got, err := x.caller.ReplayDeadLetterPage(ctx, p.q, p.cursor)
	return okJSON(apiReplay(got)), err
}

func (p *dlqParams) readGroup(r *reader) error {
	if r.skipNull() {
		return nil
	}
	v, err := r.str()
	if err == nil && len(v) == 0 {
		return emptyGroup()
	}
	p.q.Group = ptr(groupOf(string(v)))
	return err
}

func (p *dlqParams) readLimit(r *reader) error {
	n, err := r.integer(1, queentype.DeadLettersMax)
	p.q.Limit = int(n)
	return err
}

func (p *dlqParams) readIDs(r *reader) error {
	p.q.IDs = []int64{}
	return r.array(func(i int) error {
		if i == queentype.DeadLettersMax {
			return refuse("", "more than %d ids", i)
		}
		v, err := r.identifier()
		if err != nil {
			return err
		}
		id, err := strconv.ParseInt(string(v), 10, 64)
		if err != nil {
			return refuse("", "is not the id of a dead letter")
		}
		p.q.IDs = append(p.q.IDs, id)
		return nil
	})
}

func apiReplay(got queentype.ReplayPage) api.Replay {
	replay := api.Replay{Results: convert(got.Results, apiReplayResult), BulkPosition: api.BulkPosition{Next: got.Next}}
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
