//go:build release

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
)

func TestSchemaImportFromQueen(t *testing.T) {
	t.Parallel()
	old, s := schemaSession(t), schemaSession(t)
	line := "schema import http://" + old.http + "/registry"
	old.register("z/inner", avroRecord("Z", "n:int"))
	old.register("middle --reference Z=z/inner", avroRecord("M", "z:Z"))
	old.register("a --reference M=middle", avroRecord("A", "m:M"))
	old.register("n", `"int"`)
	old.register("n", `"long"`)
	old.ok("schema delete n 1 --yes", "")
	old.ok("schema config set --level none", "")
	old.ok("schema config set a --policy lenient --mode readonly", "")

	s.register("trial", `"string"`)
	s.expect(line, "", 1, `"a" version 1: it refers to.*"z/inner" version 1: the id 1 stands for another.*nothing was changed`)
	s.ok("schema delete trial --permanent --yes", "")
	s.expect(line, "", 1, "--reuse-deleted-ids")
	s.ok(line+" --reuse-deleted-ids --dry-run", `"imported":5,"unchanged":0,"configs":2`)
	s.ok("schema list --deleted", `\[\]`)
	s.expect(line+" --subjects a,typo", "", 1, `matches "typo"`)
	s.ok(line+" --reuse-deleted-ids --subjects a", `"imported":3.*stays BACKWARD here.*mode READONLY is not copied`)
	s.interruptSecondWrite(line)
	s.ok(line, `"imported":1,"unchanged":4,"configs":1.*becomes NONE`)
	for _, show := range []string{"show a", "show z/inner", "list n --deleted", "list --deleted", "config show"} {
		_, want, _ := runQueen(old.args("schema " + show)...)
		if _, got, _ := runQueen(s.args("schema " + show)...); got != want {
			t.Errorf("%s: got %s, want %s", show, got, want)
		}
	}
	s.ok("schema config show a -o table", `global +NONE\n.*subject +LENIENT\nmode +default`)

	s.ok("schema config set --level backward", "")
	s.ok(line, `"configs":0.*stays BACKWARD here, but is NONE`)
	s.ok("schema config set --mode readonly", "")
	s.expect(line+" --overwrite-configs", "", 1, "conflict: the global config cannot change")
	s.ok("schema config reset --only mode", "")
	s.ok(line+" --overwrite-configs", `"configs":1`)

	// Both sides add version 2.
	s.register("z/inner", avroRecord("Z", "here:int"))
	old.register("z/inner", avroRecord("Z", "there:int"))
	old.register("z/inner", avroRecord("Z", "later:int"))
	s.expect(line, "", 1, "add --renumber")
	s.ok(line+" --renumber", `"imported":2`)
	s.ok("schema show --id 6", "there")
	s.ok("schema list z/inner --deleted -o table", `\n2 +\d{9,} +AVRO +- .*\n3 +7 +AVRO +- .*\n4 +6 +AVRO +yes`)
	s.ok(line, `"imported":0`)
	old.register("user --reference Z=z/inner:2", avroRecord("U", "z:Z"))
	s.expect(line+" --renumber", "", 1, `"user" version 1: it refers to "z/inner" version 2, which has another id`)
}

func (s cliSession) interruptSecondWrite(line string) {
	ctx, interrupt := context.WithCancel(s.Context())
	defer interrupt()
	var writes atomic.Int32
	broker := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: s.http})
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(body))
		if bytes.Contains(body, []byte(`"dryRun":false`)) && writes.Add(1) == 2 {
			interrupt()
			return
		}
		broker.ServeHTTP(w, r)
	}))
	defer proxy.Close()
	var log strings.Builder
	code := run(ctx, strings.Fields(line+" --url "+proxy.URL), nil, io.Discard, &log)
	if code != 1 || !strings.Contains(log.String(), "interrupted with 1 of") {
		s.Errorf("code %d, stderr %q", code, &log)
	}
}

// foreignRegistry serves version 1 of each subject. It has pages of 10, no GET /schemas and no modes, does
// not mark the soft-deleted subject "gone", and fails its first requests.
func foreignRegistry(subjects map[string]string) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /subjects", func(w http.ResponseWriter, r *http.Request) {
		offset, _ := strconv.Atoi(r.FormValue("offset"))
		_ = json.NewEncoder(w).Encode(slices.Sorted(maps.Keys(subjects))[offset:min(offset+10, len(subjects))])
	})
	mux.HandleFunc("GET /subjects/{name}/versions/{number}", func(w http.ResponseWriter, r *http.Request) {
		if name := r.PathValue("name"); subjects[name] == "" || name == "gone" && r.FormValue("deleted") != "true" {
			http.Error(w, `{"error_code":40401}`, http.StatusNotFound)
		} else {
			fmt.Fprintf(w, `{"version":1,%s}`, subjects[name])
		}
	})
	for path, body := range map[string]string{
		"/subjects/{name}/versions": "[1]",
		"/config/rich":              `{"compatibility":"NONE","alias":"other","validateFields":false,"defaultRuleSet":{"domainRules":[]}}`,
	} {
		mux.HandleFunc("GET "+path, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, body) })
	}
	var requests atomic.Int32
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Retry-After", "0")
		if _, password, _ := r.BasicAuth(); password != "right" {
			http.Error(w, `{"error_code":401,"message":"`+password+`"}`, http.StatusUnauthorized)
		} else if status := map[int32]int{1: http.StatusTooManyRequests, 2: http.StatusBadGateway}[requests.Add(1)]; status != 0 {
			w.WriteHeader(status)
		} else {
			mux.ServeHTTP(w, r)
		}
	})
}

func TestSchemaImportFromAnotherRegistry(t *testing.T) {
	t.Parallel()
	const guid = "0a1b2c3d-0000-3000-8000-000000000001"
	refersTo := func(id int, subject string) string {
		return fmt.Sprintf(`"id":%d,"schema":%q,"references":[{"name":"R","subject":%q,"version":-1}]`, id, avroRecord("U", "r:R"), subject)
	}
	subjects := map[string]string{
		"gone":       `"id":1,"schema":"\"int\""`,
		"rich":       fmt.Sprintf(`"id":2,"guid":%q,"schema":%q,"metadata":{"properties":{"owner":"ann"}},"ruleSet":{"futureRules":[{"name":"r"}]}`, guid, avroRecord("R")),
		"latest":     refersTo(3, ":.:rich"),
		"hidden":     "",
		":.test:s":   `"id":1,"schema":"\"null\""`,
		"x-cycle":    refersTo(4, "x-cycle"),
		"x-dangling": refersTo(5, "absent"),
		"x-guid":     `"id":6,"schema":"\"long\"","guid":"` + guid + `"`,
		"x-id":       `"id":1,"schema":"\"long\""`,
		"x-invalid":  `"id":7,"schema":"{"`,
		"x-name\x1b": `"id":8,"schema":"\"long\""`,
	}
	for i := range 19 {
		subjects[fmt.Sprint("same", i)] = `"id":9,"schemaType":"JSON","schema":"{}"`
	}
	source := httptest.NewTLSServer(foreignRegistry(subjects))
	defer source.Close()
	s, line := schemaSession(t), "schema import "+source.URL
	s.expect(line, "", 1, "set --from-ca")
	line += " --from-ca " + writeTemp(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: source.Certificate().Raw}))) + " --from-user ann"
	s.expect(line, "", 2, "--from-user needs a password; set QUEEN_FROM_PASSWORD or --from-password-file")
	s.expect(line+" --from-password-file "+writeTemp(t, "wrong"), "", 1, "source: 401 Unauthorized; nothing")
	line += " --from-password-file " + writeTemp(t, "right")

	s.expect(line+" -o table", "", 1, `form a cycle.*source does not have.*its GUID.*its id 1 for another.*x-name\\x1b.*nothing was changed`)
	s.ok("schema list --deleted", `\[\]`)
	s.ok(line+" --exclude-subjects x-*", `"imported":22.*checks for 1 of.*no contexts.*does not return it.*"alias" is not copied.*"defaultRuleSet" is not copied[^\n]*\n$`)
	s.ok("schema show gone --deleted", `"id":1,.*"deleted":true`)
	s.ok("schema show --id "+guid, `"id":2,.*"owner":"ann".*futureRules`)
	s.ok("schema show latest", `"subject":"rich","version":1`)
	s.ok("schema config show rich", "NONE")
	s.ok(line+" --exclude-subjects x-*", `"imported":0,"unchanged":22,"configs":0`)
	s.ok(line+" --subjects x-invalid", `"imported":1.*copied as it is.*Invalid schema`)
	s.ok("schema show --id 7", `"schema":"{"`)
}

func TestSchemaImportLeavesIDsToAnEmptySource(t *testing.T) {
	t.Parallel()
	s := schemaSession(t)
	s.ok("schema import http://"+s.http+"/registry", `"imported":0`)
	s.register("n", `"int"`)
	s.ok("schema show n", `"id":\d{9}`)
}

func TestSchemaImportSparesWhatApplicationsStillUse(t *testing.T) {
	t.Parallel()
	old, s := schemaSession(t), schemaSession(t)
	line := "schema import http://" + old.http + "/registry"
	old.register("moved", `"int"`)
	for _, subject := range []string{"again", "needed", "withdrawn"} {
		old.register(subject, avroRecord("R", "n:int"))
		old.register(subject, avroRecord("R", "n:long"))
	}
	s.ok(line, `"imported":7`)
	s.register("again", avroRecord("R", "n:double"))
	old.ok("schema delete --yes again 2", "")
	old.register("again", avroRecord("R", "n:long"))
	s.register("user --reference R=needed", avroRecord("U", "r:R"))
	for _, what := range []string{"moved", "needed 2", "withdrawn 2"} {
		old.ok("schema delete --yes "+what, "")
	}
	s.ok(line+" --dry-run", "soft-deletes it here too")
	s.ok("schema show withdrawn", `"version":2`)
	s.ok(line, "may have moved.*refers to.*soft-deletes it here too")
	s.ok("schema show again 2", "long")
	for subject, version := range map[string]string{"moved": "1", "needed": "2", "withdrawn": "1"} {
		s.ok("schema show "+subject, `"version":`+version)
	}
}
