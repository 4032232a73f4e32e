//go:build long

package rest_test

import (
	"fmt"
	"strings"
	"testing"

	"queenmq/queen/internal/registry/format"
	"queenmq/queen/internal/registry/rest"
)

func TestBadRequestsNameTheirCause(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.run(`
		GET /subjects/a/b/versions => !404 %2F
		PUT /subjects => !405 GET
		GET /contexts/.eu/subjects => !42205 contexts are not supported
		GET /subjects/:.eu:c/versions => !42208 contexts are not supported
		GET /schemas/ids/1?subject=:.eu:c => !42208 contexts
		GET /subjects?subjectPrefix=:.eu: => !42208 contexts
		POST /exporters {} => !42205 queen schema import
		GET /dek-registry/v1/keks/k => !42205 encryption
		GET /subjects/%00/versions => !42208
		GET /subjects?subjectPrefix=%FF => !42208
		POST /subjects//versions {$A} => !42208
		GET /subjects/c/versions/0 => !42202
		DELETE /subjects/c/versions/4294967296 => !42202
		GET /schemas/ids/x => !40403
		GET /subjects?limit=x => !400 integers
		POST /subjects/c/versions => !400 JSON object
		POST /subjects/c/versions [] => !400 JSON object
		POST /subjects/c/versions {"schema":{"type":"int"}} => !400 field "schema" must be a string
		POST /subjects/c/versions {"type":"int"} => !42201 Empty schema
		POST /subjects/c/versions {"schema":"{"} => !42201 line 1
		POST /subjects/c/versions {$A,"schemaType":"XML"} => !42201 one of AVRO
		POST /subjects/c/versions {$A,ref(\u0000 c 1)} => !42201 control characters
		POST /subjects/c/versions {$A,ref(n \u0000 1)} => !42208
		POST /subjects/c/versions {"schema":"` + "\xe9" + `"} => !400 UTF-8`)
	got, _ := s.send("POST", s.brokers[0].HTTPURL()+"/api/v1/resources/queues/c", `{"partitions":1,"configs":{"confluent.value.schema.validation":"true"}}`)
	if !strings.Contains(got, "does not check records against schemas") {
		t.Errorf("a topic with validation: %s", got)
	}
	s.header.Set("Origin", "https://example.com")
	s.run(`POST /subjects/c/versions {$A} => !40301 another origin
		GET /subjects?deleted=true => []`)
}

func TestLimitsAreNamed(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	for body, want := range map[string]string{
		`{"schema":"` + strings.Repeat("x", rest.BodyBytesMax) + `"}`:  "2 MiB",
		`{"schema":"` + strings.Repeat("x", format.BytesMax+1) + `"}`:  "2 MiB",
		`{"schema":"` + strings.Repeat("[", 100_000) + `"}`:            "levels of nesting",
		`{$A,"references":[` + strings.Repeat("{},", 100) + `{}]}`:     "100 references",
		`{$A,"references":[` + strings.Repeat("{},", 100_000) + `{}]}`: "JSON tokens",
		`{$A,"ruleSet":{"r":"` + strings.Repeat("x", 70_000) + `"}}`:   "64 KiB",
	} {
		s.run("POST /subjects/c/versions " + body + " => !42209 " + want)
	}

	// Each version has 100 references, so a check against all of them is too much work.
	s.run(`POST /subjects/leaf/versions {$Object,"schemaType":"JSON"} => …`)
	var references []string
	for i := range format.ReferencesMax {
		references = append(references, fmt.Sprintf(`{"name":"r%d","subject":"leaf","version":1}`, i))
	}
	wide := `POST /subjects/wide/versions {"schema":"{\"title\":\"%d\"}","schemaType":"JSON","references":[` + strings.Join(references, ",") + `]} => %s`
	s.run(`PUT /config {"compatibility":"NONE"} => …`)
	for i := range 130 {
		s.run(fmt.Sprintf(wide, i, "…"))
	}
	s.run(`PUT /config {"compatibility":"FULL_TRANSITIVE"} => …
		POST /subjects/c/versions {$Ref,"schemaType":"JSON",ref(object.json wide 1)} => !42209 100 references`)
	s.run(fmt.Sprintf(wide, -1, "!42209 cannot be judged"))
}
