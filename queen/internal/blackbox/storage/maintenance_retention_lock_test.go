//go:build long

package storage_test

import (
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// completedLog returns a queue with deleteCompleted whose two messages all its groups have completed.
func completedLog(t *testing.T) enginetest.StoredLog {
	l := enginetest.OpenStoredLog(t, enginetest.OpenNamed(t))
	l.Must(enginetest.ErrorOf(l.Configure(t.Context(), "q", queentype.OptionsPatch{DeleteCompleted: new(true)})))
	enginetest.PushTo(t, l.Broker, "q", "p", 2)
	for group, ordered := range map[string]bool{"": true, "ordered": true, "unordered": false} {
		l.Want(len(enginetest.PopBatch(t, l.Broker, queentype.PopRequest{Queue: "q", Group: group, Ordered: &ordered, Batch: 2, AutoAck: true}).Messages), 2)
	}
	return l
}

func TestRetentionLeavesAQueueAloneWhileAChangeThatNeedsItsMessagesCommits(t *testing.T) {
	t.Parallel()
	const partition = `ARRAY(SELECT id FROM log_partitions)`
	commit := func(group string) string {
		return `SELECT offsets_commit('` + group + `', 0, 0, 0, ` + partition + `, '{0}', '{-1}', '{""}', true, NULL)`
	}
	for name, change := range map[string]string{
		"a seek":                  `SELECT group_seek('new', NULL, NULL, ` + partition + `, '{0}', '{-1}', '{""}', NULL)`,
		"a new group":             `SELECT subscriptions_add(ARRAY(SELECT id FROM queues), 'new', NULL, NULL, NULL, NULL, NULL, NULL)`,
		"a first Kafka commit":    commit("new"),
		"a backward Kafka commit": commit("ordered"),
		"a share reset":           `SELECT share_reset('unordered', ` + partition + `, '{0}')`,
		"deleted offsets":         `SELECT group_delete(gen_random_uuid(), 'ordered', 0, 0, 0, NULL, NULL, false, 0, 10, NULL, NULL, false)`,
		"an option":               `UPDATE queues SET delete_completed = false`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l, ctx := completedLog(t), t.Context()
			tx, err := l.Pool.Begin(ctx)
			l.Must(err)
			defer func() { _ = tx.Rollback(ctx) }()
			l.Must(enginetest.ErrorOf(tx.Exec(ctx, storetest.SQL(change))))
			l.Must(l.Retention.RetainOnce(ctx), tx.Commit(ctx), l.Retention.RetainOnce(ctx))
			l.Want(l.Count("log_segments"), 2)
		})
	}
}

func TestASeekThatRetentionOvertakesReturnsTheNewStart(t *testing.T) {
	t.Parallel()
	l, ctx := completedLog(t), t.Context()
	tx, err := storetest.Pool(t, l.DB).Begin(ctx)
	l.Must(err)
	defer func() { _ = tx.Rollback(ctx) }()
	l.Must(enginetest.ErrorOf(tx.Exec(ctx, storetest.SQL(`SELECT retention_raise(ARRAY[id], 10) FROM log_partitions`))))
	var got []queentype.Sought
	done := make(chan error, 1)
	go func() {
		var err error
		got, err = l.Seek(ctx, "ordered", "q", "", queentype.SeekTo{Start: true})
		done <- err
	}()
	l.UntilBlocked(t)
	l.Must(tx.Commit(ctx), <-done)
	l.Want(got[0].Offset, 2)
}
