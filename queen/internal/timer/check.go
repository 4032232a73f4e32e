package timer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"queenmq/queen/internal/record"
	"queenmq/queen/internal/writer"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Forecast holds, by index of the operation, what a timer's queue would do with its message now.
type Forecast map[int]prediction

type prediction struct {
	id             []byte // may come from the queue's dedup source; nil if the message has none
	duplicateUntil time.Time
}

// Check tests the messages of scheduled timers against the storage limit, and their queues as they are now.
// call is the value ToStore returned for ops, to which Check adds the first times of cron expressions, and StoredUntil.
// If a queue rejects a message, failed is the operation's index.
func (svc *Scheduler) Check(ctx context.Context, ops []queentype.TimerOp, call []store.TimerOp) (f Forecast, failed int, err error) {
	var msgs []queentype.Message
	var at []int
	for i, c := range call {
		if !ops[i].Cancel {
			size := len(c.Key) + len(c.ID) + len(c.Payload) + len(c.RecordKey) + len(c.Author) + record.HeadersSize(ops[i].Headers)
			if err := svc.cfg.Storage.Admit(ctx, c.Queue, size, nil); err != nil && !svc.isDeclared(ctx, &c) {
				return nil, i, err
			}
			svc.cfg.Storage.Count(size) // a timer counts twice, because its message needs space in the log
			msgs, at = append(msgs, messageOf(&store.DueTimer{
				Queue: c.Queue, Partition: c.Partition, ID: c.ID, IDHi: c.IDHi, IDLo: c.IDLo, Payload: c.Payload, RecordKey: c.RecordKey, Headers: c.Headers,
				Repeat: c.Repeat,
			})), append(at, i)
		}
	}
	if len(msgs) == 0 {
		return nil, 0, nil
	}
	routes, err := svc.preview(ctx, msgs)
	if err != nil {
		return nil, 0, err
	}
	var withID []*writer.Route
	for k, i := range at {
		if err := routes[k].Err; err != nil {
			return nil, i, fmt.Errorf("%w (timer %q)", explain(err, &msgs[k]), ops[i].Key)
		}
		if ops[i].ID != nil || msgs[k].ID == nil && routes[k].Message().ID != nil {
			withID = append(withID, &routes[k])
		}
	}
	until, err := svc.writer.DuplicateUntil(ctx, withID)
	if err != nil {
		return nil, 0, err
	}
	f = Forecast{}
	for k, i := range at {
		f[i] = prediction{id: routes[k].Message().ID, duplicateUntil: until[&routes[k]]}
		call[i].StoredUntil = f[i].duplicateUntil
		if err := checkFixedID(&ops[i], call[i].Repeat, &routes[k].Partition.Queue.Desc.Load().Options); err != nil {
			return nil, i, err
		}
	}
	return f, 0, svc.proposeTimes(ctx, ops, call)
}

// preview routes messages without creating anything. It confirms rejections with fresh options,
// which another broker may just have changed.
func (svc *Scheduler) preview(ctx context.Context, msgs []queentype.Message) ([]writer.Route, error) {
	routes := svc.writer.Route(ctx, msgs, writer.RoutePreview)
	reloaded := map[string]bool{}
	for i := range routes {
		if queue := msgs[i].Queue; writer.IsRejection(routes[i].Err) && !reloaded[queue] {
			reloaded[queue] = true
			if err := svc.catalog.ReloadNamed(ctx, queue); err != nil {
				return nil, err
			}
		}
	}
	if len(reloaded) > 0 {
		routes = svc.writer.Route(ctx, msgs, writer.RoutePreview)
	}
	return routes, nil
}

// explain adds to the rejection of a keyless message that timerKey is no remedy.
func explain(err error, m *queentype.Message) error {
	if errors.Is(err, queentype.ErrInvalidRecord) && m.Key == nil && m.Headers == nil {
		return fmt.Errorf("%w; give the timer a record key, because its timer key is not part of the message", err)
	}
	return err
}

// describe converts stored timers, and previews their routes. A timer that its queue would reject shows why, even before it is due.
func (svc *Scheduler) describe(ctx context.Context, queue string, rows ...store.TimerRow) (timers []queentype.PendingTimer, routes []writer.Route) {
	var msgs []queentype.Message
	for _, r := range rows {
		timers, msgs = append(timers, pendingTimer(&r)), append(msgs, messageOf(&store.DueTimer{
			Queue: queue, Partition: r.Partition, ID: r.ID, IDHi: r.IDHi, IDLo: r.IDLo, Payload: r.Payload, RecordKey: r.RecordKey, Headers: r.Headers,
			Repeat: r.Repeat,
		}))
	}
	routes = svc.writer.Route(ctx, msgs, writer.RoutePreview)
	for i := range routes {
		if err := routes[i].Err; writer.IsRejection(err) {
			timers[i].LastError = explain(err, &msgs[i]).Error()
		}
	}
	return timers, routes
}

// authorize returns, for each timer, why its author may not write to its queue now. missing has the queues that do not exist.
func (svc *Scheduler) authorize(ctx context.Context, due []store.DueTimer, missing map[string]bool) (denials []error, err error) {
	denials = make([]error, len(due))
	if !slices.ContainsFunc(due, func(t store.DueTimer) bool { return t.Author != nil }) {
		return denials, nil
	}
	rights, err := svc.authors.Rights(ctx, svc.db)
	if err != nil {
		return nil, err
	}
	for i, t := range due {
		if t.Author != nil {
			denials[i] = rights.RequireWrite(t.Author, t.Queue, missing[t.Queue])
		}
	}
	return denials, nil
}
