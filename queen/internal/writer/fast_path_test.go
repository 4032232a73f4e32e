package writer_test

import (
	"fmt"
	"testing"

	"queenmq/queen"
	"queenmq/queen/internal/enginetest"
	"queenmq/store/storetest"
)

func TestAppendsTakeTheFastPathUnlessAnotherBrokerWrites(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, storetest.Isolated(t))
	// Each row records the function that stored it.
	if _, err := storetest.Pool(t, e.DB).Exec(t.Context(), `
		ALTER TABLE log_txns ADD COLUMN stored_by text DEFAULT substring(current_query() FROM 'FROM (append_\w+)')`); err != nil {
		t.Fatal(err)
	}
	want := func(what, function string) {
		t.Helper()
		if got := enginetest.Query[string](t, e.DB, `SELECT stored_by FROM log_txns ORDER BY created_at DESC LIMIT 1`); got != function {
			t.Errorf("%s was stored by %s, want %s", what, got, function)
		}
	}
	enginetest.CreateTopic(t, e, "t", 1)
	for sequence, function := range []string{"append_fast_1", "append_one_1"} {
		enginetest.AppendBatch(t, e, enginetest.At("t", 0), enginetest.IdempotentBatch(t, 7, 0, int32(sequence), 1))
		want("an idempotent batch", function)
	}
	for _, id := range []string{"a", "b", "01900000-0000-7000-8000-000000000002"} {
		enginetest.PushOne(t, e, "q", id)
	}
	want("a new id", "append_one_1")

	enginetest.PushOne(t, enginetest.Open(t, storetest.Open(t, e.DB)), "q", "c")
	if got := enginetest.PushOne(t, e, "q", "c"); got.Status != queen.Duplicate {
		t.Errorf("the other broker's id is %v, want a duplicate", got.Status)
	}
	enginetest.PushOne(t, e, "q", "d")
	want("a push soon after a skipped one", "append_3")
	for i := 0; enginetest.Query[string](t, e.DB, `SELECT stored_by FROM log_txns ORDER BY created_at DESC LIMIT 1`) != "append_one_1"; i++ {
		if enginetest.PushOne(t, e, "q", fmt.Sprint(i)); i == 1000 {
			t.Fatal("pushes never return to the fast path")
		}
	}
}
