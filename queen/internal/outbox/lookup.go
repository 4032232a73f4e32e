package outbox

import (
	"context"
	"errors"
	"fmt"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/delay"
)

// awaitMax limits AwaitID, which normally takes one poll of the outbox.
const awaitMax = 10 * time.Second

type pendingID struct {
	Queue    string
	ID       []byte
	From, To int64
}

// ErrPending marks the error of AwaitID for a message that was not published in time.
var ErrPending = errors.New("still waits in the outbox")

// AwaitID returns once the committed rows that may have an id have left the outbox. A search of the log then finds
// what an application has pushed before.
func (svc *Service) AwaitID(ctx context.Context, queue string, id []byte) error {
	if err := queentype.ValidateName("queue", queue); err != nil {
		return err
	}
	query, deadline := pendingID{Queue: queue, ID: id, To: 1<<63 - 1}, time.Now().Add(awaitMax)
	for pause := pollMin; ; pause = min(2*pause, pollIdleMax) {
		rows, err := store.Query[int64](ctx, svc.cfg.DB, store.OutboxFindSQL, store.Args{
			{"queue", query.Queue}, {"id", query.ID}, {"from", query.From}, {"to", query.To},
		})
		if len(rows) == 0 {
			return dbcall.Wrap("read the outbox", err)
		}
		query.From, query.To = rows[0], rows[0]
		delay.Sleep(ctx, pause)
		if ctx.Err() != nil || time.Now().After(deadline) {
			return fmt.Errorf("%w: the message %.80q was pushed from SQL, and %w; retry", queentype.ErrUnavailable, id, ErrPending)
		}
	}
}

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
