package console

import (
	"errors"
	"net/http"
	"slices"

	"queenmq/queen/admin"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// formatTimerCount marks a count that stopped at its limit.
func formatTimerCount(n int) string {
	if n >= queentype.TimerCountMax {
		return formatNumber(n) + "+"
	}
	return formatNumber(n)
}

func (c *Console) timerTopics(r *request) error {
	names, err := r.caller.TimerQueues(r.ctx)
	if err != nil {
		return err
	}
	page := paginate(r, "page", slices.DeleteFunc(names, func(name string) bool { return !r.searched(name) }))
	counts, err := r.caller.CountTimers(r.ctx, page.Rows...)
	if err != nil {
		return err
	}
	return r.render("timer_topics", fields{"Topics": list[store.TimerCount]{counts, page.Pager}})
}

// ReadsTimers reports whether the user may list the timers of a topic.
func (r *request) ReadsTimers(topic string) bool { return r.caller.Can(admin.ReadQueue, topic, "") }

// listTimers also serves a name that has timers but is no topic yet.
func (c *Console) listTimers(r *request) error {
	name := r.Get("topic")
	timers, more, err := r.caller.ListTimers(r.ctx, name, r.Get("after"), pageSize, r.Has("failing"), nil)
	if err != nil {
		return err
	}
	counts, err := r.caller.CountTimers(r.ctx, name)
	if err != nil {
		return err
	}
	page := fields{"Topic": nil, "Timers": timers, "Count": store.TimerCount{}, "Next": ""}
	if len(counts) > 0 {
		page["Count"] = counts[0]
	}
	if more {
		page["Next"] = r.Here("after", timers[len(timers)-1].Key)
	}
	if topic, err := c.topic(r); err == nil {
		page["Topic"] = topic
	} else if !errors.Is(err, queentype.ErrUnknownQueue) {
		return err
	}
	return r.render("timers", page)
}

func (r *request) pendingTimer() (queentype.PendingTimer, error) {
	return lookUpAsShown(r.Get("timer"), errNoTimer, func(key string) (queentype.PendingTimer, error) {
		t, found, err := r.caller.Timer(r.ctx, r.Get("topic"), key)
		if err == nil && !found {
			err = errNoTimer
		}
		return t, err
	})
}

var errNoTimer = &statusError{http.StatusNotFound, "there is no pending timer with this key: it has fired, was cancelled or never existed"}

func (c *Console) timerPage(r *request) error {
	t, err := r.pendingTimer()
	if err != nil {
		return err
	}
	view := r.viewMessage(r.Get("topic"), queentype.StoredMessage{Partition: t.Partition, TransactionID: t.ID, Key: t.RecordKey, Value: t.Payload, Headers: t.Headers})
	view.Scheduled, view.Download = true, link("/topic/value", "topic", r.Get("topic"), "timer", t.Key)
	mayCancel := r.caller.Can(r.caller.CancelTimerAction(r.Get("topic"), t.Key), r.Get("topic"), "")
	return r.render("timer", fields{"Timer": t, "Message": view, "MayCancel": mayCancel})
}

func (c *Console) cancelTimer(r *request) error {
	topic, key := r.Get("topic"), r.Get("timer")
	if err := r.caller.Require(r.caller.CancelTimerAction(topic, key), topic, ""); err != nil {
		return err
	}
	back := link("/timers")
	if r.ReadsTimers(topic) {
		back = link("/topic/timers", "topic", topic)
	}
	if ok, err := r.confirmed(confirmation{
		Title: "Cancel the timer " + excerpt([]byte(key), previewBytes) + "?", Details: []string{"Topic " + topic},
		Button: "Cancel timer", Decline: "Keep timer", Back: back,
		Text: "Its message will not be sent. If it repeats, that ends too. This cannot be undone.",
	}); !ok {
		return err
	}
	result, err := r.caller.CancelTimer(r.ctx, topic, key)
	if err != nil {
		return err
	}
	if result.Status == queentype.TimerAbsent {
		return errNoTimer
	}
	return r.done(back, "Cancelled the timer %s.", excerpt([]byte(key), previewBytes))
}

// showTimersInstead responds to a request for an unknown topic that has pending timers with their page.
func (r *request) showTimersInstead(err error) error {
	topic := r.Get("topic")
	err = r.caller.ExplainUnknown(r.ctx, err, topic)
	if errors.Is(err, admin.ErrOnlyTimers) && r.http.Method == http.MethodGet && r.ReadsTimers(topic) {
		return r.redirect(link("/topic/timers", "topic", topic))
	}
	return err
}
