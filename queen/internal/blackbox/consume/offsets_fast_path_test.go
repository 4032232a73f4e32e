//go:build long

package consume_test

import (
	"errors"
	"fmt"
	"sync"
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/storetest"
)

func TestGroupsShareCommitsButNotFailures(t *testing.T) {
	t.Parallel()
	e := openCoordinated(t)
	if err := e.commit("failing", store.Fence{}, 0); err != nil {
		t.Fatal(err)
	}
	if _, err := storetest.Pool(t, e.DB).Exec(t.Context(), `
		ALTER TABLE cursors ADD CHECK (group_name <> 'failing') NOT VALID;
		CREATE TABLE commits (id bigint DEFAULT txid_current());
		CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO commits DEFAULT VALUES; RETURN NULL; END $$;
		CREATE TRIGGER note AFTER UPDATE ON cursors FOR EACH ROW EXECUTE FUNCTION note()`); err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	run := func(group string, fence store.Fence, want error) {
		wg.Go(func() {
			for n := range int64(50) {
				if err := e.commit(group, fence, n%10); !errors.Is(err, want) {
					t.Errorf("commit of %s: %v, want %v", group, err, want)
					return
				}
			}
		})
	}
	for i := range 8 {
		run(fmt.Sprint("g", i), store.Fence{}, nil)
	}
	run("failing", store.Fence{}, queentype.ErrUnavailable)
	run("fenced", store.Fence{Slot: 1, Epoch: 99}, queentype.ErrNotCoordinator)
	wg.Wait()
	if n := enginetest.Query[int](t, e.DB, `SELECT count(*) FROM cursors WHERE next_offset = 9`); n != 8 {
		t.Errorf("%d groups have their last offset, want 8", n)
	}
	if enginetest.Query[bool](t, e.DB, `SELECT count(DISTINCT id) = count(*) FROM commits`) {
		t.Error("no two groups shared a commit")
	}
}
