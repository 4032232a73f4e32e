//go:build long

package write_test

import (
	"errors"
	"testing"

	"github.com/google/uuid"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/internal/outbox"
	"queenmq/queen/internal/timer"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

func TestTimersAndOutboxRowsAreDeletedWithTheirQueue(t *testing.T) {
	t.Parallel()
	ctx, db := t.Context(), storetest.Isolated(t)
	e := enginetest.OpenStoredLog(t, db)
	e.StartTasks("timers", "outbox")
	enginetest.PushOne(t, e.Broker, "q", "first")
	e.Exec(`SELECT schedule(q, n, '1', now() + interval '1 day') FROM generate_series(1, 3) n, unnest('{q, other}'::text[]) q;
		INSERT INTO outbox_rejected (id, pushed_at, reason, queue) VALUES (-1, now(), '', 'q'), (-2, now(), '', 'other')`)
	wantInbound := func(queue string, timers, outbox int) {
		t.Helper()
		got, err := e.Inbound(ctx, queue)
		e.Must(err)
		e.Want(got, queentype.Inbound{Timers: timers, Outbox: outbox})
	}

	// A timer that an application holds would be back after a rollback.
	tx := begin(t, e, `SELECT cancel_timer('q', 2)`)
	var id int64
	e.Must(e.Pool.QueryRow(ctx, `SELECT id FROM queues`).Scan(&id))
	if _, err := db.DeleteQueue(ctx, uuid.New(), id); !errors.Is(err, store.ErrInboundLocked) {
		t.Fatalf("got %v while a timer is locked", err)
	}
	e.Must(tx.Rollback(ctx))
	wantInbound("q", 3, 1)

	// Each deleted timer takes so long that the deletion needs several calls, and outbox rows cannot be published meanwhile.
	e.Exec(`CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN PERFORM pg_sleep(0.25); RETURN OLD; END$$;
		CREATE TRIGGER slow BEFORE DELETE ON timers FOR EACH ROW EXECUTE FUNCTION slow();
		ALTER TABLE log_segments ADD CONSTRAINT closed CHECK (false) NOT VALID`)
	e.Exec(`SELECT push('q', '2')`)
	wantInbound("q", 3, 2)
	e.Must(enginetest.ErrorOf(e.DeleteQueue(ctx, queentype.QueueRef{Name: "q"})))
	wantInbound("q", 0, 0)
	wantInbound("other", 3, 1)
	e.Want(e.Count("queues WHERE deleted_at IS NULL"), 0)
}

func TestABatchThatWasReadBeforeTheDeletionCreatesNoQueue(t *testing.T) {
	t.Parallel()
	e := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	e.StartTasks("timers")
	e.Must(timer.Route(t.Context(), e.Scheduler, store.DueTimer{Queue: "timed", Key: "k", ID: []byte("id"), Payload: []byte("1")}),
		outbox.Route(t.Context(), e.Outbox, store.OutboxRow{ID: 1, Queue: "pushed", Payload: []byte("1")}))
	e.Want(e.Count("queues"), 0)
}
