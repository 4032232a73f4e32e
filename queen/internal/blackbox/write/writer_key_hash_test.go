package write_test

import (
	"os"
	"path/filepath"
	"testing"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/store/storetest"
)

func TestAnUpgradeEnforcesNoHashOnExistingTopics(t *testing.T) {
	t.Parallel()
	l := enginetest.OpenStoredLog(t, storetest.Isolated(t))
	for name, byKey := range map[string]bool{"keyed": true, "plain": false} {
		enginetest.CreateTopic(t, l.Broker, name, 2)
		l.Must(enginetest.ErrorOf(l.Configure(t.Context(), name, queen.OptionsPatch{Merge: true, KeyOrder: &byKey})))
	}
	files, err := filepath.Glob("../../../../store/schema/*_key_hash.sql")
	l.Must(err)
	migration, err := os.ReadFile(files[0])
	l.Must(err)
	l.Exec(string(migration))
	l.Want(enginetest.Query[[]string](t, l.DB, `SELECT array_agg(name) FROM queues WHERE configs ->> 'queen.key.hash' = 'any'`), []string{"keyed"})
	for _, partition := range []string{"0", "1"} {
		l.Must(l.Catalog.ReloadNamed(t.Context(), "keyed"))
		l.Must(l.Push(t.Context(), []queen.Message{{Queue: "keyed", Partition: partition, Key: []byte("k"), Value: []byte("1")}})[0].Err)
	}
}
