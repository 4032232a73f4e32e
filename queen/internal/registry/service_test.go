//go:build long

package registry

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"

	"queenmq/store"
	"queenmq/store/storetest"
)

func open(t testing.TB, db *store.DB) Caller {
	return New(db, nil, slog.New(slog.DiscardHandler)).As(t.Context(), nil)
}

// fixed returns a schema that conflicts with those of all other sizes.
func fixed(subject string, size int) Version {
	return Version{Entry: Entry{Subject: subject}, Schema: Schema{Text: fmt.Sprintf(`{"type":"fixed","name":"F","size":%d}`, size)}}
}

func referring(subject, to string) Version {
	return Version{Entry: Entry{Subject: subject}, Schema: Schema{Text: `["F"]`, References: []Reference{{"F", to, 1}}}}
}

func register(t testing.TB, c Caller, req Version) *Version {
	t.Helper()
	v, err := c.Register(t.Context(), req)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func codeOf(err error) int {
	if refusal, ok := errors.AsType[*Error](err); ok {
		return refusal.Code
	} else if err != nil {
		return -1
	}
	return 0
}

func errorOf[T any](_ T, err error) error { return err }

func TestConcurrentRegistrationsHaveOneWinner(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	for round := range 10 {
		var wg sync.WaitGroup
		var contested, apart [6]Entry
		for i := range contested {
			c := open(t, db)
			wg.Go(func() {
				v, err := c.Register(t.Context(), fixed(fmt.Sprint(round), 3*round+i%2))
				if err == nil {
					contested[i] = v.Entry
				} else if codeOf(err) != CodeIncompatible {
					t.Error(err)
				}
				v, err = c.Register(t.Context(), fixed(fmt.Sprint(round, "-", i), 3*round+2))
				if err == nil {
					apart[i] = v.Entry
				}
			})
		}
		wg.Wait()
		for i := range contested {
			if contested[i] != contested[i%2] || contested[0].Number+contested[1].Number != 1 || apart[i].ID != int32(2*round+2) {
				t.Fatalf("two conflicting schemas became %v, and one schema in six subjects %v", contested, apart)
			}
		}
	}
}

// Another broker makes a change after each call of a registration in turn.
func TestARegistrationSeesChangesUpToItsCommit(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	for name, c := range map[string]struct {
		change func(Caller) error
		want   int
	}{
		"a conflicting schema": {func(c Caller) error { return errorOf(c.Register(ctx, fixed("s", 2))) }, CodeIncompatible},
		"the same schema":      {func(c Caller) error { return errorOf(c.Register(ctx, referring("s", "f"))) }, 0},
		"the global mode":      {func(c Caller) error { return c.SetMode(ctx, Global, ModeReadOnly, false) }, CodeNotPermitted},
		"a deleted reference":  {func(c Caller) error { return errorOf(c.Delete(ctx, "f", 1, false)) }, CodeInvalidSchema},
		"the same schema and a conflicting one": {func(c Caller) error {
			other := fixed("s", 2)
			other.ID = 9
			return errors.Join(errorOf(c.Register(ctx, referring("s", "f"))), errorOf(c.Import(ctx, Import{Version: other})))
		}, 0},
	} {
		for at, reached := int32(1), true; reached; at++ {
			reached = false
			t.Run(fmt.Sprint(name, " at ", at), func(t *testing.T) {
				db := storetest.Isolated(t)
				other := open(t, db)
				register(t, other, fixed("f", 1))
				var calls atomic.Int32
				var changed atomic.Bool
				slow := open(t, storetest.Intercept(t, db, func(request []byte) bool {
					isCall := len(request) > 0 && request[0] == 'B' && (bytes.Contains(request, []byte("\x01s")) || bytes.Contains(request, []byte("\x01f")))
					if isCall && calls.Add(1) == at && codeOf(errorOf(other.Versions(ctx, "s", true))) == CodeNoSubject {
						changed.Store(c.change(other) == nil)
					}
					return true
				}))
				v, err := slow.Register(ctx, referring("s", "f"))
				reached = changed.Load()
				if !reached && at <= 4 || reached && codeOf(err) != c.want || err == nil && v.Number != 1 {
					t.Errorf("changed: %v; got %+v, %v", reached, v, err)
				}
			})
		}
	}
}

func TestALostResponseIsRetried(t *testing.T) {
	t.Parallel()
	var lose atomic.Bool
	db := storetest.Isolated(t)
	direct := open(t, db)
	count := func() int {
		entries, _ := direct.Versions(t.Context(), "s", false)
		return len(entries)
	}
	c := open(t, storetest.Intercept(t, db, func([]byte) bool { return !lose.Load() || count() != 1 || !lose.Swap(false) }))
	lose.Store(true)
	if v := register(t, c, fixed("s", 1)); v.ID != 1 || v.Number != 1 || lose.Load() {
		t.Errorf("got %+v", v)
	}
	second := fixed("s", 1)
	second.Metadata = &Metadata{Sensitive: []string{"x"}}
	register(t, c, second)
	lose.Store(true)
	deleted, err := c.Delete(t.Context(), "s", Latest, false)
	if err != nil || deleted[0].Number != 2 || count() != 1 || lose.Load() {
		t.Errorf("deleted %v, and %d versions are left: %v", deleted, count(), err)
	}
}

func TestSubjectsAreListedAcrossCalls(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	_, err := storetest.Pool(t, db).Exec(t.Context(), `
		INSERT INTO registry_subjects SELECT n, gen_random_uuid(), '{}' FROM generate_series(1, 2500) n;
		INSERT INTO registry_versions SELECT subject, 1, 1, revision, false FROM registry_subjects`)
	for prefix, want := range map[string]int{"": 2500, "1": 1111} {
		got := 0
		for _, failed := range open(t, db).Subjects(t.Context(), prefix) {
			got, err = got+1, errors.Join(err, failed)
		}
		if got != want || err != nil {
			t.Errorf("the prefix %q has %d subjects, want %d: %v", prefix, got, want, err)
		}
	}
}

// Stored schemas are found by these hashes, and records name the GUID.
func TestStoredHashesStayTheSame(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	c, req := open(t, db), referring("s", "f")
	req.Metadata, req.RuleSet = &Metadata{Properties: map[string]string{"<": "é"}}, map[string]any{"domainRules": []any{1.5}}
	got := register(t, c, fixed("f", 1)).GUID + " " + register(t, c, req).GUID
	err := storetest.Pool(t, db).QueryRow(t.Context(), `SELECT $1 || ' ' || lookup_key FROM registry_versions WHERE subject = 's'`, got).Scan(&got)
	if want := "4eaec02a-efeb-8aa1-b53f-e02efcada69a f8b30c23-40a8-8238-a42c-94db0a725f16 4f75ad7f-57e8-8d16-8626-56c7f6f097ba"; got != want || err != nil {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestParsingIsCachedWithinALimit(t *testing.T) {
	t.Parallel()
	c, parses := open(t, nil), 0
	for i := range 20 {
		_, err := c.parseOnce(t.Context(), "test", &source{Schema: Schema{Text: fmt.Sprint(i / 2)}}, func() (parseResult, error) {
			parses++
			return parseResult{text: string(make([]byte, cachedBytesMax/4))}, nil
		})
		if n := len(c.parsed.results); err != nil || n > 4 || parses != i/2+1 {
			t.Fatalf("after %d calls and %d parses, the cache holds %d quarters of its limit: %v", i+1, parses, n, err)
		}
	}
}
