//go:build long

package rest_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"queenmq/queen/internal/registry"
	"queenmq/store/storetest"
)

func TestListOfSchemasTakesFewQueries(t *testing.T) {
	t.Parallel()
	const subjects = registry.EntriesPerCall + 20
	var calls atomic.Int64 // that name one of the subjects
	db := storetest.Intercept(t, storetest.Isolated(t), func(request []byte) bool {
		if strings.Contains(string(request), "listed-") {
			calls.Add(1)
		}
		return true
	})
	s := newSiteOn(t, db.Config())
	var all []string
	for i := range subjects {
		s.run(fmt.Sprintf(`POST /subjects/listed-%03d/versions {$A} => …`, i))
		all = append(all, fmt.Sprintf("listed-%03d 1 %d", i, len(texts["A"])))
	}
	large := record("C", `{"name":"a","type":"int","doc":"`+strings.Repeat("x", 30_000)+`"}`) // is read singly
	s.run(fmt.Sprintf(`POST /subjects/listed-%03d/versions {"schema":%q} => …`, subjects-1, large))
	all = append(all, fmt.Sprintf("listed-%03d 2 %d", subjects-1, len(large)))

	for query, want := range map[string][]string{
		"":                            all,
		"?offset=99&limit=3":          all[99:102],
		"?latestOnly=true&offset=119": all[120:],
	} {
		calls.Store(0)
		var versions []struct {
			Subject, Schema string
			Version         int
		}
		err := json.Unmarshal([]byte(s.run("GET /schemas"+query+" => …")), &versions)
		var got []string
		for _, v := range versions {
			got = append(got, fmt.Sprint(v.Subject, " ", v.Version, " ", len(v.Schema)))
		}
		if err != nil || fmt.Sprint(got) != fmt.Sprint(want) || calls.Load() > 10 {
			t.Errorf("/schemas%s took %d queries, and has %.200v: %v", query, calls.Load(), got, err)
		}
	}
}
