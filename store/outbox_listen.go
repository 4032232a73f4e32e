package store

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// mutedCheck is the interval at which a listener that has turned the notifications off asks whether to turn them on.
const mutedCheck = 100 * time.Millisecond

// ListenForPushes calls pushed after a transaction has committed rows of the outbox. It misses some commits, and any
// role can cause a call. While busy reports true, it keeps the application's commits from notifying.
// It returns when ctx ends, wanted reports false, the connection fails or the pool cannot spare it.
func (db *DB) ListenForPushes(ctx context.Context, wanted, busy func() bool, pushed func()) error {
	muted := false
	return db.listen(ctx, "listen to pushes from SQL", outboxListenSQL.text, wanted, func(l *listener) error {
		wasBusy, timeout := busy(), listenCheck
		if wasBusy {
			timeout = mutedCheck
		}
		if wasBusy != muted {
			change := outboxMuteSQL
			if muted {
				change = outboxUnmuteSQL
			}
			changed, err := l.exec(ctx, change.text)
			if err != nil {
				return err
			}
			muted = wasBusy && changed > 0
		}
		return l.receive(ctx, timeout, func(*pgconn.Notification) bool {
			pushed()
			return busy() == wasBusy
		})
	})
}
