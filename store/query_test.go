package store_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"queenmq/store"
	"queenmq/store/storetest"
)

const readHeader = "-- Engine: read on the read pool, to test a query.\n"

func TestQueryMatchesParametersAndColumnsByName(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	type args struct {
		Name    string
		QueueID int64
	}
	type row struct {
		QueueID int64 `json:"id"`
		Name    string
	}
	in, want := args{"a", 7}, []row{{7, "a"}}
	for _, text := range []string{
		`SELECT @name::text AS name, @queue_id::bigint AS queue_id`,
		`SELECT jsonb_build_object('id', @queue_id::bigint, 'name', @name::text)`,
	} {
		if got, err := store.QueryOf[args, row](readHeader+text)(t.Context(), db, in); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %v, %v; want %v", text, got, err, want)
		}
	}
	if got, err := store.QueryOf[struct{}, struct{}](readHeader+`VALUES (1, 2), (3, 4)`)(t.Context(), db, struct{}{}); err != nil || len(got) != 2 {
		t.Errorf("got %d rows without columns, %v; want 2", len(got), err)
	}
}

func TestTheKindOfAQueryDecidesItsGuarantees(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	for kind, want := range map[string]struct {
		standby bool
		lost    error
	}{
		"read":  {false, store.ErrUnavailable},
		"poll":  {false, store.ErrOutcomeUnknown},
		"write": {true, store.ErrOutcomeUnknown},
	} {
		header := "-- Engine: " + kind + " on the admin pool, to test a query.\n"
		sent, err := store.QueryOf[struct{}, string](header+`SELECT current_query()`)(t.Context(), db, struct{}{})
		if err != nil || strings.Contains(sent[0], "standby_wait") != want.standby {
			t.Errorf("a %s was sent as %q, %v", kind, sent, err)
		}
		_, err = store.QueryOf[struct{}, struct{}](header+`SELECT pg_terminate_backend(pg_backend_pid()), pg_sleep(60)`)(t.Context(), db, struct{}{})
		if !errors.Is(err, want.lost) || !strings.HasPrefix(err.Error(), "test a query: ") {
			t.Errorf("a %s that lost its connection: got %v, want %v", kind, err, want.lost)
		}
	}
}

func TestAQueryThatDoesNotFitPanicsAtStartup(t *testing.T) {
	t.Parallel()
	for want, declare := range map[string]func(){
		`no line "-- Engine`:        func() { store.Query[struct{}, bool]("standby_wait") },
		"no statement named":        func() { store.Query[struct{}, bool]("unknown") },
		"with the fields [a]":       func() { store.QueryOf[struct{ A, B int }, int](readHeader + "SELECT @a") },
		"needs a struct":            func() { store.QueryOf[int, int](readHeader + "SELECT @a") },
		"no exported field for @a ": func() { store.QueryOf[struct{ B int }, int](readHeader + "SELECT @a") },
	} {
		t.Run(want, func(t *testing.T) {
			defer func() {
				if got, _ := recover().(string); !strings.Contains(got, want) {
					t.Errorf("the panic is %q", got)
				}
			}()
			declare()
		})
	}
}
