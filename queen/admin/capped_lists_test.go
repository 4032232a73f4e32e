//go:build release

package admin

import (
	"fmt"
	"testing"

	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// describer returns a caller that may describe only the topic and the group of one name.
func describer(e enginetest.StoredLog, name string) Caller {
	ctx, users := e.T.Context(), accesstest.Open(e.T, access.Config{DB: e.DB})
	e.Must(users.EnsureSuperuser(ctx, "root", "a long password"), users.CreateUser(ctx, nil, "u", "a long password", false),
		users.CreateACLs(ctx, nil, []access.ACL{accesstest.Allow("u", access.Describe, access.Topic(name)), accesstest.Allow("u", access.Describe, access.Group(name))}))
	id, err := users.LoginPassword(ctx, "127.0.0.1", "u", "a long password")
	e.Must(err)
	return New(Config{Engine: e.Engine, Access: users}).As(ctx, id)
}

func TestHiddenTimerQueuesDoNotFillTheList(t *testing.T) {
	t.Parallel()
	e := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	e.Exec(`INSERT INTO timers SELECT 'hidden' || n, 'k', NULL, 'id', '1', n, n, '2099-01-01', '2099-01-01' FROM generate_series(1, 100000) n;
		SELECT schedule('mine', 'k', '1', '2099-01-01')`)
	names, err := describer(e, "mine").TimerQueues(t.Context())
	e.Want([]any{names, err}, "[[mine] <nil>]")
	names, err = e.TimerQueues(t.Context(), func(string) bool { return true })
	e.Want([]any{len(names), err}, "[100000 <nil>]")
}

func TestHiddenGroupsDoNotFillTheLaggingList(t *testing.T) {
	t.Parallel()
	e := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	enginetest.PushTo(t, e.Broker, "hidden", "p", 1)
	enginetest.PushTo(t, e.Broker, "mine", "p", 1)
	e.Exec(`INSERT INTO cursors (partition_id, group_name, next_offset, kafka, committed_at)
		SELECT p.id, g, 0, true, now() FROM log_partitions p, (SELECT 'hidden' || generate_series(1, $1::int) UNION SELECT 'mine') x(g)`, queentype.LagPageMax)
	lagging, _, err := describer(e, "mine").Lagging(t.Context(), 0)
	e.Want([]any{len(lagging), err}, "[1 <nil>]")
	e.Want([]any{lagging[0].Queue, lagging[0].Group, lagging[0].Pending}, "[mine mine 1]")
}

func TestWideBacklogsDoNotFillTheLaggingList(t *testing.T) {
	t.Parallel()
	e := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	const partitions, groups = 100, queentype.LagPageMax / 100 // each wide queue would fill the list
	for _, queue := range []string{"wide", "later"} {
		for n := range partitions {
			enginetest.PushTo(t, e.Broker, queue, fmt.Sprint(n), 1)
		}
	}
	enginetest.PushTo(t, e.Broker, "newest", "0", 1)
	e.Exec(`INSERT INTO cursors (partition_id, group_name, next_offset, kafka, committed_at)
		SELECT p.id, 'g' || n, 0, true, now() FROM log_partitions p, generate_series(1, $1::int) n`, groups)
	lagging, _, err := e.Lagging(t.Context(), 0)
	e.Must(err)
	oldest := map[string]int{}
	for _, l := range lagging {
		if l.Partition == "0" {
			oldest[l.Queue]++
		}
	}
	e.Want(oldest, map[string]int{"wide": groups, "later": groups, "newest": groups})
	e.Want([]any{len(lagging), lagging[0].Queue, lagging[len(lagging)-1].Queue}, "[10000 wide newest]")
}
