package write_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestAnUpgradeEnforcesNoHashOnExistingTopics(t *testing.T) {
	t.Parallel()
	l := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	l.StartTasks("outbox")
	for name, byKey := range map[string]bool{"keyed": true, "plain": false} {
		enginetest.CreateTopic(t, l.Broker, name, 2)
		l.Must(enginetest.ErrorOf(l.Configure(t.Context(), name, queentype.OptionsPatch{Merge: true, Order: new(queentype.OrderOf(false, byKey))})))
	}
	files, err := filepath.Glob("../../../../store/schema/*_key_hash.sql")
	l.Must(err)
	migration, err := os.ReadFile(files[0])
	l.Must(err)
	l.Exec(string(migration))
	l.Want(enginetest.Query[[]string](t, l.DB, `SELECT array_agg(name) FROM queues WHERE configs ->> 'queen.key.hash' = 'any'`), []string{"keyed"})
	for _, partition := range []string{"0", "1"} {
		l.Must(l.Catalog.ReloadNamed(t.Context(), "keyed"))
		l.Must(l.Push(t.Context(), []queentype.Message{{Queue: "keyed", Partition: partition, Key: []byte("k"), Value: []byte("1")}})[0].Err)
		l.Exec(`SELECT push('keyed', '1', partition_name => $1, key => 'k')`, partition)
	}

	l.Exec(`UPDATE queues SET configs = configs - 'queen.key.hash'`)
	l.Exec(`SELECT push('keyed', '1', key => 'k'), push('keyed', '1', partition_name => '0'), push('plain', '1', partition_name => '0', key => 'k')`)
	_, err = l.Pool.Exec(t.Context(), `SELECT push('keyed', '1', partition_name => '0', key => 'k')`)
	l.Want(strings.Contains(fmt.Sprint(err), "in the partition of its hash"), true)
}

func TestAnUpgradeKeepsTheOccurrencesOfATimerWithAFixedID(t *testing.T) {
	t.Parallel()
	l := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	for name, id := range map[string][]byte{"fixed": []byte("x"), "minted": nil} {
		l.Must(enginetest.ErrorOf(l.CreateQueue(t.Context(), queentype.NewQueue{Name: name, Partitions: 1, Options: queentype.TopicOptions()})))
		enginetest.Schedule(t, l.Broker, queentype.TimerOp{Queue: name, Key: "k", ID: id, Payload: []byte("1"), Every: 2 * time.Hour})
	}
	migration, err := os.ReadFile("../../../../store/schema/0099_keep_timer_occurrences.sql")
	l.Must(err)
	l.Exec(string(migration))
	for name, want := range map[string]queentype.PushStatus{"fixed": queentype.Queued, "minted": queentype.Duplicate} {
		l.Must(l.Catalog.ReloadNamed(t.Context(), name))
		enginetest.PushOne(t, l.Broker, name, "x")
		l.Want(enginetest.PushOne(t, l.Broker, name, "x").Status, want)
	}
}
