package store_test

import (
	"reflect"
	"testing"

	"github.com/google/uuid"

	"queenmq/store/storetest"
)

func TestAllQueuesAgreesWithLookups(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	pool := storetest.Pool(t, db)
	names := []string{"a", "b", "c", "large", "sparse"}
	for _, name := range names[:3] {
		createQueue(t, db, name, 2)
	}
	exec(t, pool, `UPDATE queues SET retry_limit = 9, configs = '{"k":"v"}', retention_groups = '{g}', former_counts = '{1}' WHERE name IN ('a', 'c')`)
	exec(t, pool, `INSERT INTO queues (name, fixed, partitions) VALUES ('large', false, 1000), ('sparse', false, 7)`)
	exec(t, pool, `INSERT INTO log_partitions (queue_id, number, name) SELECT id, 1500, 'p' FROM queues WHERE name = 'large'`)
	exec(t, pool, `INSERT INTO partition_floors SELECT id, f, 1, 0 FROM queues, generate_series(2, 4) f WHERE name = 'sparse'`)

	all, err := db.AllQueues(t.Context())
	if err != nil || len(all) != len(names) || all[3].Partitions != 1501 || all[4].FreeNumbers != 3 {
		t.Fatalf("AllQueues = %+v, %v", all, err)
	}
	for i, name := range names {
		want, err := db.Queues(t.Context(), []string{name}, nil)
		if err != nil || !reflect.DeepEqual(all[i], want[0]) {
			t.Errorf("listed %+v, looked up %+v, %v", all[i], want, err)
		}
		counts, err := db.QueueCounts(t.Context(), []uuid.UUID{all[i].TopicID})
		if err != nil || len(counts) != 1 || counts[0].Partitions != all[i].Partitions || counts[0].FreeNumbers != all[i].FreeNumbers {
			t.Errorf("the counts of %s are %+v, %v", name, counts, err)
		}
		all[i].Configs["k"] = "changed" // must not reach a later queue with the same settings
	}
}
