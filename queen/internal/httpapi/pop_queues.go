package httpapi

import (
	"slices"
	"time"

	"queenmq/queen/queentype"
)

// readPopQueues parses the list "queues" of a pop. p has the entries' defaults.
func (x *exchange) readPopQueues(r *reader, p *popParams) (queues []queentype.PopQueue, err error) {
	switch {
	case x.names.queue != "":
		return nil, refuse("", "cannot be combined with a queue in the path; send it to /api/v1/pop")
	case p.namespace != "" || p.task != "" || p.autopilot:
		return nil, refuse("", "cannot be combined with namespace, task or autopilot")
	}
	err = r.array(func(i int) error {
		if i == queentype.PopQueuesMax {
			return tooManyItems(i, "queues")
		}
		q, err := readPopQueue(r, *p)
		queues = append(queues, q)
		return err
	})
	if err == nil && len(queues) == 0 {
		err = refuse("", "is empty; name at least one queue")
	}
	return queues, err
}

// readPopQueue parses a name, or an object whose fields replace the parameters in p.
func readPopQueue(r *reader, p popParams) (q queentype.PopQueue, err error) {
	var seen []string
	switch r.next() {
	case '"':
		q.Queue, err = r.optional()
	case '{':
		err = r.object(func(name []byte) error {
			if slices.Contains(seen, string(name)) {
				return repeated()
			}
			seen = append(seen, string(name))
			return p.readField(r, string(name), &q.Queue)
		})
	default:
		err = r.mistyped("a queue's name or an object")
	}
	if err == nil && q.Queue == "" {
		err = refuse("", "must name a queue")
	}
	if err == nil {
		err = p.check()
	}
	q.Group, q.Order, q.Batch, q.Partitions, q.Lease = groupOf(p.group), p.order, p.batch, p.partitions, p.lease
	return q, err
}

// readField parses a field of an entry of "queues". null leaves the parameter of that name in force.
func (p *popParams) readField(r *reader, name string, queue *string) (err error) {
	if !slices.Contains([]string{"queue", "consumerGroup", "order", "batch", "partitions", "leaseSeconds"}, name) {
		return unknownName(r)
	}
	null := r.skipNull()
	if null {
		return nil
	}
	var n int64
	switch c := &p.s.cfg; name {
	case "queue":
		*queue, err = r.optional()
	case "consumerGroup":
		p.group, err = r.optional()
	case "order":
		p.order, err = r.keyword(queentype.Orders()...)
	case "batch":
		n, err = r.integer(1, int64(c.PopBatchMax))
		p.batch = int(n)
	case "partitions":
		n, err = r.integer(1, int64(c.PopBatchMax))
		p.partitions = int(n)
	case "leaseSeconds":
		n, err = r.amount(inSeconds, 1, int64(c.LeaseMax.Seconds()))
		p.lease = time.Duration(n) * time.Second
	}
	return err
}

// appendMissing tells a worker which of the queues that its pop names do not exist.
func (s *Server) appendMissing(b []byte, x *exchange, r *queentype.PopRequest, got []queentype.Popped) []byte {
	var names []string
	if r.Queue != "" && len(got) == 0 {
		names = append(names, r.Queue)
	}
	for _, q := range r.Queues {
		names = append(names, q.Queue)
	}
	if names == nil {
		return b
	}
	if missing := s.engine.MissingQueues(x.req.Context(), names); missing != nil {
		b = append(append(b, `,"missing":`...), encode(missing)...)
	}
	return b
}
