package outbox

import (
	"context"
	"fmt"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

type rejection struct {
	Reason   string
	Row      int64   // of the view outbox_failed
	TimerKey *string // nil unless it is a timer
}

// Rejection explains why a queue has not stored the message of an id that was accepted earlier, from SQL or as a timer.
// That happens if the queue's options change meanwhile. It returns "" if the queue has rejected no such message.
func (svc *Service) Rejection(ctx context.Context, queue string, id []byte) (string, error) {
	found, err := store.Query[rejection](ctx, svc.cfg.DB, store.IDRejectedSQL, store.Args{{"queue", queue}, {"id", id}})
	if len(found) == 0 {
		return "", dbcall.Wrap("find a rejected message", err)
	}
	r := found[0]
	if r.TimerKey != nil {
		return fmt.Sprintf("its timer is due, but the message was rejected (%s); it is retried until the queue accepts it (to see it, run: %s)",
			r.Reason, queentype.Command("timer show", []string{queue, *r.TimerKey}, nil)), nil
	}
	return fmt.Sprintf("it was pushed from SQL, but the queue rejected it (%s); change the queue's options and call the SQL function outbox_retry(%d), or outbox_discard(%[2]d)",
		r.Reason, r.Row), nil
}
