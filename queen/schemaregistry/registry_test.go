package schemaregistry

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"

	"queenmq/queen/internal/registry/format"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// open returns a Registry that waits long enough for a busy machine.
func open(t testing.TB, cfg Config) *Registry {
	r := must(Open(cfg))
	r.timeout = time.Minute
	t.Cleanup(r.Close)
	return r
}

// fake is a registry and its client.
type fake struct {
	*Registry
	server *srfake.Registry
	lastID int
}

func newFake(t testing.TB) *fake {
	server := srfake.New()
	t.Cleanup(server.Close)
	return &fake{Registry: open(t, Config{URL: server.URL()}), server: server}
}

// add registers version 1 of a subject. References name subjects.
func (f *fake) add(subject string, kind sr.SchemaType, text string, references ...string) (id int) {
	s := sr.Schema{Type: kind, Schema: text}
	for _, name := range references {
		s.References = append(s.References, sr.SchemaReference{Name: name, Subject: name, Version: 1})
	}
	f.lastID++
	f.server.SeedSchema(subject, 1, f.lastID, s)
	return f.lastID
}

// serve returns the client of a registry that misbehaves, and the number of its requests.
func serve(t *testing.T, handler http.HandlerFunc) (*Registry, *atomic.Int32) {
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		handler(w, r)
	}))
	t.Cleanup(server.Close)
	return open(t, Config{URL: server.URL}), &requests
}

func respond(w http.ResponseWriter, s sr.Schema) { _ = json.NewEncoder(w).Encode(s) }

func framed(id int, payload string) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), payload...)
}

func wantJSON(t *testing.T, d Decoded, want string) {
	t.Helper()
	if d.Err != nil || string(d.JSON) != want {
		t.Errorf("error %v\n got %s\nwant %s", d.Err, d.JSON, want)
	}
}

func wantError(t *testing.T, d Decoded, want string) {
	t.Helper()
	if d.SchemaID == 0 || d.JSON != nil || d.Err == nil || !strings.Contains(d.Err.Error(), want) {
		t.Errorf("schema %d, JSON %.100s, error %v; want an error with %q", d.SchemaID, d.JSON, d.Err, want)
	}
}

func TestOnlyTheWireFormatHasASchemaID(t *testing.T) {
	t.Parallel()
	var none *Registry
	for _, data := range []string{"", "text", "\x00\x00\x00\x07", "\x01\x00\x00\x00\x07", "\x00\x00\x00\x00\x00\x00\x00\x2a", "\x00\xff\x00\x00\x07"} {
		if d := none.Decode(t.Context(), []byte(data)); d.SchemaID != 0 || d.Err != nil {
			t.Errorf("%q: %+v", data, d)
		}
	}
	if d := none.Decode(t.Context(), framed(7, "")); d.SchemaID != 7 || !errors.Is(d.Err, errNoRegistry) {
		t.Errorf("without a registry: %+v", d)
	}
}

func TestJSONIsRewrittenOnOneLine(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	id := f.add("s", sr.TypeJSON, `{"type":"object"}`)
	decode := func(text string) Decoded { return f.Decode(t.Context(), framed(id, text)) }
	wantJSON(t, decode(`{"z": "M\u00fcller\n\u001b\"\\",`+"\n"+`"a": [12345678901234567890.10, true, null, {}, []]}`),
		`{"z":"Müller\n\u001b\"\\","a":[12345678901234567890.10,true,null,{},[]]}`)
	wantError(t, decode(`{} x`), "not JSON")
	wantError(t, decode(strings.Repeat("[", 101)+strings.Repeat("]", 101)), "100 levels")
	wantError(t, decode("1"+strings.Repeat(" ", bytesMax)), "too large")
}

func TestSchemasAndFailuresAreRequestedOnce(t *testing.T) {
	t.Parallel()
	r, requests := serve(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/schemas/ids/1":
			respond(w, sr.Schema{Schema: `"int"`})
		case "/schemas/ids/2":
			w.WriteHeader(http.StatusInternalServerError)
		case "/schemas/ids/3":
			fmt.Fprint(w, "<html>")
		case "/schemas/ids/4":
			respond(w, sr.Schema{Schema: `"integer"`})
		case "/schemas/ids/5":
			http.Redirect(w, r, "/schemas/ids/1", http.StatusFound)
		case "/schemas/ids/6":
			http.Error(w, `{"error_code": 40403}`, http.StatusNotFound)
		default:
			http.Error(w, `{"error_code": 404}`, http.StatusNotFound)
		}
	})
	for range 2 {
		for i, want := range []string{"status 500", "is not an Avro, Protobuf or JSON schema", "Avro schema is invalid", "/schemas/ids/1 (status 302)", "does not have this schema", "check the path"} {
			wantError(t, r.Decode(t.Context(), framed(i+2, "\x02")), want)
		}
		wantJSON(t, r.Decode(t.Context(), framed(1, "\x02")), "1")
		r.cache.holdFailures(time.Hour)
	}
	if n := requests.Load(); n != 7 {
		t.Errorf("%d requests for 7 schemas", n)
	}
}

// holdFailures makes the cached failures expire after d.
func (c *cache) holdFailures(d time.Duration) {
	c.outage.until = time.Now().Add(d)
	if c.outage.value == nil {
		c.outage.until = time.Time{}
	}
	for id, failure := range c.failures {
		c.failures[id] = expiring[error]{failure.value, time.Now().Add(d)}
	}
}

func TestAHungRegistryIsWaitedForOnce(t *testing.T) {
	t.Parallel()
	var hung atomic.Bool
	r, _ := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if hung.Load() {
			<-r.Context().Done()
		}
		respond(w, sr.Schema{Schema: `"int"`})
	})
	wantJSON(t, r.Decode(t.Context(), framed(1, "\x02")), "1")
	r.cache.schemas[format.SchemaID{Number: 1}] = expiring[*schema]{value: r.cache.schemas[format.SchemaID{Number: 1}].value}

	hung.Store(true)
	r.timeout = time.Millisecond
	wantError(t, r.Decode(t.Context(), framed(2, "\x02")), "did not respond within 1ms")
	r.cache.holdFailures(time.Hour)
	r.timeout = time.Minute
	wantError(t, r.Decode(t.Context(), framed(3, "\x02")), "did not respond within 1ms")
	wantJSON(t, r.Decode(t.Context(), framed(1, "\x02")), "1") // although it has expired

	hung.Store(false)
	r.cache.holdFailures(0)
	wantJSON(t, r.Decode(t.Context(), framed(2, "\x02")), "1")
}

func TestAnEndedContextUsesTheCacheAndLeavesNoFailure(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	data := framed(f.add("s", sr.TypeAvro, `"int"`), "\x02")
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	wantError(t, f.Decode(ended, data), "no time left")
	wantJSON(t, f.Decode(t.Context(), data), "1")
	wantJSON(t, f.Decode(ended, data), "1")
}

func TestTheCacheIsBounded(t *testing.T) {
	t.Parallel()
	var c cache
	now := time.Now()
	c.put(format.SchemaID{Number: 1}, &schema{}, nil, now)
	for id := 2; id < 3*cachedMax; id++ {
		c.put(format.SchemaID{Number: id}, nil, errShort, now)
	}
	if s, current, _ := c.get(format.SchemaID{Number: 1}, now); s == nil || !current || len(c.failures) > cachedMax {
		t.Errorf("%d failures, and the schema is %v", len(c.failures), s)
	}
	if _, current, _ := c.get(format.SchemaID{Number: 3*cachedMax - 1}, now.Add(failureTTL)); current {
		t.Error("a failure does not expire")
	}
	for size, want := range map[int]int{1: cachedMax, cachedBytesMax / 4: 4} {
		var c cache
		for id := range 4 * cachedMax {
			c.put(format.SchemaID{Number: id / 2}, &schema{textBytes: size}, nil, now)
		}
		if len(c.schemas) != want || c.textBytes != want*size {
			t.Errorf("%d schemas of %d bytes, counted as %d bytes", len(c.schemas), size, c.textBytes)
		}
	}
}

func TestReferencesAndSchemasAreBounded(t *testing.T) {
	t.Parallel()
	referTo := func(text, subject string) sr.Schema {
		return sr.Schema{Schema: text, References: []sr.SchemaReference{{Name: "a", Subject: subject, Version: 1}}}
	}
	for _, c := range []struct {
		want   string
		schema func(request int) sr.Schema
	}{
		{"form a cycle", func(n int) sr.Schema { return referTo(`"int"`, fmt.Sprint(n%3)) }},
		{"more than 100 references", func(n int) sr.Schema { return referTo(`"int"`, fmt.Sprint(n)) }},
		{"larger than 2 MiB", func(n int) sr.Schema { return referTo(strings.Repeat(" ", 1<<20), fmt.Sprint(n)) }},
		{"larger than 2 MiB", func(int) sr.Schema { return sr.Schema{Schema: `"int"`, SchemaMetadata: hugeMetadata()} }},
	} {
		var n atomic.Int32
		r, _ := serve(t, func(w http.ResponseWriter, _ *http.Request) { respond(w, c.schema(int(n.Add(1)))) })
		wantError(t, r.Decode(t.Context(), framed(1, "\x02")), c.want)
	}
}

func hugeMetadata() *sr.SchemaMetadata {
	return &sr.SchemaMetadata{Sensitive: []string{strings.Repeat("x", 2*format.BytesMax)}}
}

func writeFile(t *testing.T, path string, content []byte) string {
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestLoginOverTLSWithAPrivateCA(t *testing.T) {
	t.Parallel()
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		got := r.Header.Get("Authorization")
		if got != "Bearer SECRET/1" && got != "Basic "+base64.StdEncoding.EncodeToString([]byte("ann:SECRET/1")) {
			http.Error(w, "SECRET is wrong: "+got, http.StatusUnauthorized)
			return
		}
		respond(w, sr.Schema{Schema: `"int"`})
	}))
	defer server.Close()
	dir, url := t.TempDir(), server.URL
	ca := writeFile(t, filepath.Join(dir, "ca"), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	secret := writeFile(t, filepath.Join(dir, "secret"), []byte("SECRET/1\n"))
	withUser := func(user string) string { return strings.Replace(url, "//", "//"+user+"@", 1) }
	for cfg, want := range map[Config]string{
		{URL: url, CA: ca, User: "ann", Password: "SECRET/1"}: "",
		{URL: url, CA: ca, User: "ann", PasswordFile: secret}: "",
		{URL: url, CA: ca, TokenFile: secret}:                 "",
		{URL: withUser("ann:SECRET%2F1"), CA: ca}:             "",
		{URL: withUser("ann:SECRET"), CA: ca}:                 "status 401",
		{URL: withUser("SECRET:SECRET")}:                      "certificate",
	} {
		d := open(t, cfg).Decode(t.Context(), framed(1, "\x02"))
		if want == "" {
			wantJSON(t, d, "1")
			continue
		}
		wantError(t, d, want)
		if strings.Contains(fmt.Sprint(d.Err), "SECRET") {
			t.Errorf("the error has a secret: %v", d.Err)
		}
	}

	r := open(t, Config{URL: url, CA: ca, TokenFile: secret})
	writeFile(t, secret, []byte("replaced"))
	wantError(t, r.Decode(t.Context(), framed(1, "\x02")), "status 401")
}

func TestBadSettingsAreRefusedWithoutTheirSecrets(t *testing.T) {
	t.Parallel()
	const url = "https://127.0.0.1:1"
	missing := filepath.Join(t.TempDir(), "missing")
	for cfg, want := range map[Config]string{
		{URL: "ftp://ann:SECRET@127.0.0.1"}:                  "must be one URL",
		{URL: "http://127.0.0.1:1/SECRET@127.0.0.1"}:         "percent-encode",
		{URL: "http://ann:SECRET@127.0.0.1", User: "b"}:      "keep one",
		{URL: url, User: "ann", TokenFile: missing}:          "keep one",
		{URL: url, User: "ann"}:                              "needs a password",
		{URL: url, PasswordFile: missing}:                    "needs --schema-registry-user",
		{URL: url, TokenFile: missing}:                       "--schema-registry-token-file",
		{URL: url, CA: missing}:                              "--schema-registry-ca",
		{URL: "http://ann:SECRET@127.0.0.1:1", CA: "ca.pem"}: "needs an https URL",
	} {
		if _, err := Open(cfg); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("%+v: %v, want %q", cfg, err, want)
		}
	}
}

func TestReferencesMayLeadToTwoVersions(t *testing.T) {
	t.Parallel()
	record := func(name, fields string) string {
		return `{"type":"record","name":"` + name + `","fields":[` + fields + `]}`
	}
	const x, c = `{"name":"x","type":"int"}`, `{"name":"c","type":"C"}`
	for _, test := range []struct {
		kind            sr.SchemaType
		c1, c2, a, b, m string
		want            map[string]string
	}{
		{
			sr.TypeAvro, record("C", x), record("C", x+`,{"name":"y","type":"int","default":0}`), record("A", c), record("B", c), record("M", `{"name":"a","type":"A"}`),
			map[string]string{longs(1): `{"a":{"c":{"x":1}}}`, longs(1, 2): `{"a":{"c":{"x":1,"y":2}}}`},
		},
		{
			sr.TypeProtobuf, `message C {}`, `message C {} message D {}`, `import "C"; message A { optional D d = 1; }`, `import "C";`,
			`import "A"; import "B"; message M { optional A a = 1; }`,
			map[string]string{firstMessage + sized(1, sized(1, "")): `{"a":{"d":{}}}`},
		},
	} {
		f := newFake(t)
		f.server.SeedSchema("C", 1, 101, sr.Schema{Type: test.kind, Schema: test.c1})
		f.server.SeedSchema("C", 2, 102, sr.Schema{Type: test.kind, Schema: test.c2})
		f.server.SeedSchema("A", 1, 103, sr.Schema{Type: test.kind, Schema: test.a, References: []sr.SchemaReference{{Name: "C", Subject: "C", Version: 2}}})
		f.add("B", test.kind, test.b, "C")
		id := f.add("M", test.kind, test.m, "A", "B")
		for data, want := range test.want {
			wantJSON(t, f.Decode(t.Context(), framed(id, data)), want)
		}
	}
}
