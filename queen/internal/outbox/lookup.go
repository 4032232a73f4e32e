package outbox

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/delay"
)

// awaitMax limits AwaitID, which normally takes one poll of the outbox.
const awaitMax = 10 * time.Second

// ErrPending marks the error of AwaitID for a message that was not published in time.
var ErrPending = errors.New("still waits in the outbox")

// AwaitID returns once the committed rows that may have an id have left the outbox. A search of the log then finds
// what an application has pushed before.
func (svc *Service) AwaitID(ctx context.Context, queue string, id []byte) error {
	if err := queentype.ValidateName("queue", queue); err != nil {
		return err
	}
	from, to, deadline := int64(0), int64(math.MaxInt64), time.Now().Add(awaitMax)
	for pause := pollMin; ; pause = min(2*pause, pollIdleMax) {
		row, err := svc.cfg.DB.FindInOutbox(ctx, queue, id, from, to)
		if errors.Is(err, store.ErrNotFound) {
			return nil
		}
		if err != nil {
			return dbcall.Wrap("read the outbox", err)
		}
		from, to = row, row
		delay.Sleep(ctx, pause)
		if ctx.Err() != nil || time.Now().After(deadline) {
			return fmt.Errorf("%w: the message %.80q was pushed from SQL, and %w; retry", queentype.ErrUnavailable, id, ErrPending)
		}
	}
}

// Rejection explains why a queue has not stored the message of an id that was accepted earlier, from SQL or as a timer.
// That happens if the queue's options change meanwhile. It returns "" if the queue has rejected no such message.
func (svc *Service) Rejection(ctx context.Context, queue string, id []byte) (string, error) {
	r, err := svc.cfg.DB.FindRejection(ctx, queue, id)
	if errors.Is(err, store.ErrNotFound) {
		return "", nil
	}
	if err != nil {
		return "", dbcall.Wrap("find a rejected message", err)
	}
	if r.TimerKey != nil {
		return fmt.Sprintf("its timer is due, but the message was rejected (%s); it is retried until the queue accepts it (to see it, run: %s)",
			r.Reason, queentype.Command("timer show", []string{queue, *r.TimerKey}, nil)), nil
	}
	return fmt.Sprintf("it was pushed from SQL, but the queue rejected it (%s); change the queue's options and call the SQL function outbox_retry(%d), or outbox_discard(%[2]d)",
		r.Reason, r.Row), nil
}
