package store_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"queenmq/store"
	"queenmq/store/storetest"
)

func TestQueryMatchesParametersAndColumnsByName(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	type row struct {
		QueueID int64 `json:"id"`
		Name    string
	}
	in, want := store.Args{{"queue_id", 7}, {"name", "a"}}, []row{{7, "a"}}
	for _, text := range []string{
		`SELECT @name::text AS name, @queue_id::bigint AS queue_id`,
		`SELECT jsonb_build_object('id', @queue_id::bigint, 'name', @name::text)`,
	} {
		if got, err := store.Query[row](t.Context(), db, store.StatementOf(store.KindRead, text), in); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %v, %v; want %v", text, got, err, want)
		}
	}
	if got, err := store.Query[struct{}](t.Context(), db, store.StatementOf(store.KindRead, `VALUES (1, 2), (3, 4)`), nil); err != nil || len(got) != 2 {
		t.Errorf("got %d rows without columns, %v; want 2", len(got), err)
	}
}

func TestTheKindOfAQueryDecidesItsGuarantees(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	for kind, want := range map[string]struct {
		kind           store.Kind
		standby, local bool
		lost           error
	}{
		"read":          {store.KindRead, false, false, store.ErrUnavailable},
		"optional read": {store.KindOptional, false, false, store.ErrUnavailable},
		"poll":          {store.KindPoll, false, false, store.ErrOutcomeUnknown},
		"write":         {store.KindWrite, true, false, store.ErrOutcomeUnknown},
		"local write":   {store.KindLocal, false, true, store.ErrOutcomeUnknown},
	} {
		sent, err := store.Query[string](t.Context(), db, store.StatementOf(want.kind, `SELECT current_query()`), nil)
		if err != nil || strings.Contains(sent[0], "standby_wait") != want.standby || strings.Contains(sent[0], "'local'") != want.local {
			t.Errorf("a %s was sent as %q, %v", kind, sent, err)
		}
		_, err = store.Query[struct{}](t.Context(), db, store.StatementOf(want.kind, `SELECT pg_terminate_backend(pg_backend_pid()), pg_sleep(60)`), nil)
		if !errors.Is(err, want.lost) || !strings.HasPrefix(err.Error(), "test a query: ") {
			t.Errorf("a %s that lost its connection: got %v, want %v", kind, err, want.lost)
		}
	}
}
