//go:build soak

package soak

import (
	"context"
	"errors"
	"time"
)

// probe is the operation against which latencies are measured.
const probe = "probe commit"

func (l *load) startSQL() {
	l.outbox(l.workedQueue("outbox", "", 1, map[string]any{}))
	l.probe()
	l.ageRows()
}

// outbox pushes and schedules in SQL transactions, and rolls every fifth back.
func (l *load) outbox(group *pending) {
	l.writers.every(500*time.Millisecond, "outbox", func(ctx context.Context, i int) error {
		tx, err := l.db.Begin(ctx)
		if err != nil {
			return err
		}
		pushed, scheduled, end := message{Void: true}, message{Void: true}, tx.Rollback
		if i%5 != 0 {
			pushed, scheduled, end = l.newMessage(200, group), l.newMessage(200, group), tx.Commit
		}
		_, err = tx.Exec(ctx, `SELECT queen.push($1, $2::text, transaction_id => $3::text), queen.schedule($1, $3::text, $4::text, now() + interval '2 s')`,
			group.group, string(pushed.bytes()), pushed.id(), string(scheduled.bytes()))
		return errors.Join(err, end(ctx))
	})
}

// probe measures a commit that does not involve Queen.
func (l *load) probe() {
	_, err := l.db.Exec(l.t.Context(), `CREATE TABLE IF NOT EXISTS public.soak_probe AS SELECT 0 AS n`)
	must(l.t, err)
	l.writers.every(250*time.Millisecond, probe, func(ctx context.Context, _ int) error {
		return l.timed(probe, func() error {
			_, err := l.db.Exec(ctx, `UPDATE public.soak_probe SET n = n + 1`)
			return err
		})
	})
}

// ageRows stands in for the expiries that are longer than the warm-up and have no flag. It makes
// rows that have not been used for the retention time look expired. The brokers must then delete them,
// or their tables grow and the soak fails.
func (l *load) ageRows() {
	l.writers.every(30*time.Second, "age rows", func(ctx context.Context, _ int) (err error) {
		for _, sql := range []string{
			`UPDATE queen.producers SET updated_at = updated_at - interval '1 day'
			  WHERE updated_at BETWEEN now() - interval '1 day' AND now() - $1::interval`,
			`UPDATE queen.transactional_ids SET used_at = used_at - interval '7 days'
			  WHERE used_at BETWEEN now() - interval '7 days' AND now() - $1::interval`,
			`UPDATE queen.deleted_subscriptions SET expires_at = now() WHERE expires_at > now() AND deleted_at < now() - $1::interval`,
		} {
			_, failed := l.db.Exec(ctx, sql, retention)
			err = errors.Join(err, failed)
		}
		return err
	})
}
