package httpapi

import (
	"cmp"
	"errors"

	"queenmq/queen/api"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// timerQueuesMax limits the queues with timers in one response, because each is counted.
const timerQueuesMax = 100

// listTimerQueues serves GET /api/v1/timers?search=&limit=&offset=, in name order.
func (s *Server) listTimerQueues(x *exchange) (response, error) {
	page, err := readPage(x.req.URL.RawQuery, "search")
	if err != nil {
		return response{}, err
	}
	page.limit = min(page.limit, timerQueuesMax)
	ctx, cancel := x.context()
	defer cancel()
	names, err := x.caller.TimerQueues(ctx)
	if err != nil {
		return response{}, err
	}
	counts, err := x.caller.CountTimers(ctx, pageOf(&page, names, itself)...)
	if err != nil {
		return response{}, err
	}
	queues := convert(counts, func(c *store.TimerCount) api.TimerQueue { return api.TimerQueue(*c) })
	return okJSON(api.TimerQueueList{Queues: queues, Total: page.total, CountMax: queentype.TimerCountMax}), nil
}

func itself(name *string) string { return *name }

// explainUnknown tells a client whose request names an unknown queue that the queue has timers.
func (x *exchange) explainUnknown(err error) error {
	if !errors.Is(err, queentype.ErrUnknownQueue) {
		return err
	}
	ctx, cancel := x.context()
	defer cancel()
	return x.caller.ExplainUnknown(ctx, err, cmp.Or(x.names.queue, x.req.URL.Query().Get("queue")))
}
