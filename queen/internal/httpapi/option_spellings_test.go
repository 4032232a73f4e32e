package httpapi

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

func TestEachSpellingOfAnOptionKeepsItsEffect(t *testing.T) {
	t.Parallel()
	s := serverOn(openEngine(t), Config{})
	const (
		merge, replace, jobs = `"mode":"merge"`, `"mode":"replace"`, `,"preset":"jobs"`

		byKey     = `"order":"key"`
		partition = `"ordered":true,"onLastFailure"`
		none      = `"ordered":false,"onLastFailure"`
		key       = `"ordered":false,"order":"key"`
		disagree  = `disagree`

		noQueue, noAfter = `"deadLetterQueue":false`, `"dlqAfterMaxRetries":false`
		skips            = noQueue + "," + noAfter
	)
	for i, c := range []struct {
		stored, mode, options string
		want                  string // the parts of the response, separated by spaces
	}{
		{``, merge, `"ordered":false`, none},
		{``, merge, `"order":"none"`, none},
		{``, merge, byKey, key},
		{``, merge + jobs, ``, none},
		{``, merge + jobs, `"ordered":true`, partition},
		{``, merge, `"order":"key","ordered":false`, key},
		{``, merge, `"ordered":false,"order":"key"`, key},
		{``, merge, `"ordered":false,"order":"none"`, none},
		{``, merge, `"order":"key","ordered":true`, disagree},
		{``, merge, `"ordered":true,"order":"none"`, disagree},
		{``, merge, `"order":"partition","ordered":false`, disagree},
		{byKey, merge, `"leaseTime":5`, key},
		{byKey, merge, `"ordered":null`, key},
		{byKey, merge, `"order":null,"ordered":false`, none},
		{byKey, merge, `"ordered":false`, none},
		{byKey, merge, `"ordered":true`, partition},
		{byKey, merge, `"ordered":true,"order":"partition"`, partition},
		{byKey, merge + jobs, ``, key},
		{byKey, merge + jobs, `"ordered":false`, none},
		{byKey, merge + jobs, `"order":"none"`, none},
		{byKey, replace, ``, partition + ` "reset":["ordered","order","onLastFailure"]`},
		{byKey, replace, `"ordered":false`, none + ` "reset":["onLastFailure"]`},
		{byKey, replace, byKey, key + ` "reset":[]`},
		{byKey, replace + jobs, ``, none + ` "reset":["order","onLastFailure"]`},
		{byKey, `"mode":"declare"` + jobs, ``, `queue_exists`},
		{byKey, `"mode":"declare"`, `"ordered":false`, `queue_conflict`},

		{``, merge, noQueue, noQueue + `,"dlqAfterMaxRetries":true dlqAfterMaxRetries=false`},
		{``, merge, noAfter, `"deadLetterQueue":true,` + noAfter + ` deadLetterQueue=false`},
		{``, merge, skips, skips},
		{noQueue, merge, noAfter, skips},
		{noAfter, merge, noQueue, skips},
		{skips, merge, `"deadLetterQueue":true`, `"deadLetterQueue":true,` + noAfter},
		{noQueue, replace, noAfter, `"deadLetterQueue":true,` + noAfter + ` "reset":["deadLetterQueue"]`},

		{``, merge, `"retentionSeconds":2`, `"retentionSeconds":2,"retentionMs":2000,`},
		{``, merge, `"retentionSeconds":2147483648`, `options.retentionSeconds:`},
		{``, merge, `"retentionSeconds":-1`, `options.retentionSeconds:`},
		{`"retentionSeconds":"1h"`, merge, ``, `"retentionSeconds":3600,"retentionMs":3600000,`},
		{`"retentionSeconds":2`, merge, `"retentionSeconds":0`, `"retentionSeconds":0,"retentionMs":-1,`},
		{`"retentionSeconds":2`, replace, ``, `"retentionSeconds":0,"retentionMs":-1, "reset":["retentionSeconds"]`},
	} {
		configure := func(mode, options string) string {
			return do(s, http.MethodPost, "/api/v1/configure", fmt.Sprintf(`{"queue":"q%d",%s,"options":{%s}}`, i, mode, options)).Body.String()
		}
		if response := configure(merge, c.stored); !strings.Contains(response, `"configured":true`) {
			t.Fatal(response)
		}
		response := configure(c.mode, c.options)
		for part := range strings.FieldsSeq(c.want) {
			if !strings.Contains(response, part) {
				t.Errorf("%s {%s} after {%s}: the response lacks %s: %s", c.mode, c.options, c.stored, part, response)
			}
		}
	}
}
