//go:build long

package schemaregistry

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"queenmq/queen/internal/registry/format"
)

// numbered repeats a format with n numbers, which are valid numbers of Protobuf fields.
func numbered(n int, format string) string {
	var text strings.Builder
	for i := range n {
		fmt.Fprintf(&text, format, 20_000+i)
	}
	return text.String()
}

func TestSchemasWithTooManyPartsAreRefused(t *testing.T) {
	t.Parallel()
	const tokens, definitions = "more than 300000 tokens", "more than 50000 types, fields"
	encoded := func(file string) string { return base64.StdEncoding.EncodeToString([]byte(file)) }
	for name, c := range map[string]struct {
		kind       sr.SchemaType
		text, want string
	}{
		"messages":            {sr.TypeProtobuf, numbered(120_000, "message M%d{}"), tokens},
		"comments":            {sr.TypeProtobuf, strings.Repeat("//\n", format.TokensMax+1), tokens},
		"ranges":              {sr.TypeProtobuf, "message M { reserved 1" + numbered(format.DefinitionsMax, ",%d") + "; }", definitions},
		"descriptor":          {sr.TypeProtobuf, encoded(strings.Repeat(sized(4, ""), format.DefinitionsMax+1)), definitions},
		"a larger descriptor": {sr.TypeProtobuf, encoded(sized(9, strings.Repeat(sized(1, ""), 750_000))), "too large to parse"},
		"JSON values":         {sr.TypeAvro, `{"type": "int", "doc": [{}` + strings.Repeat(",{}", format.TokensMax/2) + "]}", tokens},
		"symbols":             {sr.TypeAvro, `{"type": "enum", "name": "E", "symbols": ["A"` + numbered(format.DefinitionsMax, `,"A%d"`) + "]}", definitions},
	} {
		if _, err := compile(&sources{root: sr.Schema{Type: c.kind, Schema: c.text}}); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}

	f, half := newFake(t), strings.Repeat("//\n", format.TokensMax/2)
	f.add("other.proto", sr.TypeProtobuf, half)
	id := f.add("s", sr.TypeProtobuf, `import "other.proto";`+half, "other.proto")
	wantError(t, f.Decode(t.Context(), framed(id, firstMessage)), tokens)
}

func TestProtobufImportsThatMultiplyLookupsAreRefused(t *testing.T) {
	t.Parallel()
	// Each file imports all earlier ones.
	compileWith := func(files int, modifier, text string) error {
		s, imports := new(sources), ""
		for i := range files {
			s.references = append(s.references, reference{fmt.Sprint(i), fmt.Sprintf("%s message M%d {}", imports, i)})
			imports += fmt.Sprintf(`import %s "%d";`, modifier, i)
		}
		s.root = sr.Schema{Type: sr.TypeProtobuf, Schema: imports + text}
		_, err := compile(s)
		return err
	}
	const small = "message R { optional M0 m = 1; }"
	if err := errors.Join(compileWith(format.ReferencesMax, "", small), compileWith(8, "public", small)); err != nil {
		t.Error(err)
	}
	wide := "package a" + strings.Repeat(".a", 99) + "; message R {" + numbered(1000, "optional M99 f%d = %[1]d;") + "}"
	for _, err := range []error{compileWith(23, "public", small), compileWith(format.ReferencesMax, "public", small), compileWith(format.ReferencesMax, "", wide)} {
		if err == nil || !strings.Contains(err.Error(), "lookups of type names") {
			t.Errorf("%v, want a refusal", err)
		}
	}
	cycle := &sources{root: sr.Schema{Type: sr.TypeProtobuf, Schema: `import "a";`}, references: []reference{{"a", `import public "b";`}, {"b", `import public "a";`}}}
	if _, err := compile(cycle); err == nil || !strings.Contains(err.Error(), "cycle") {
		t.Errorf("%v, want an error that names the cycle", err)
	}
}

func TestProtobufCompilingIsLinear(t *testing.T) { // not parallel, because it counts allocations
	for name, text := range map[string]func(n int) string{
		"maps": func(n int) string { return "message M {" + numbered(n, "map<int32, M> f%d = %[1]d;") + "}" },
		"extensions": func(n int) string {
			return "message M { extensions 1" + numbered(n, ",%d") + "; } extend M {" + numbered(n, "optional M f%d = %[1]d;") + "}"
		},
		"options of ranges": func(n int) string {
			return "message M { extensions 1" + numbered(n, ",%d") + " [verification = DECLARATION" + numbered(n, ", declaration = {number: %d}") + "]; }"
		},
	} {
		allocated := func(n int) uint64 {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			must(compile(&sources{root: sr.Schema{Type: sr.TypeProtobuf, Schema: text(n)}}))
			runtime.ReadMemStats(&after)
			return after.TotalAlloc - before.TotalAlloc
		}
		if few, all := allocated(200), allocated(2000); all > 15*few {
			t.Errorf("%d bytes allocated for 2,000 %s, and %d for 200", all, name, few)
		}
	}
}

func TestProtobufValuesThatRepeatWorkAreRefused(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	id := f.add("s", sr.TypeProtobuf, `edition = "2023"; import "google/protobuf/struct.proto"; message M {
		M group = 2 [features.message_encoding = DELIMITED];
		google.protobuf.Value value = 3;
		oneof choice {`+numbered(1000, "int32 f%d = %[1]d;")+`} }`)
	decode := func(data string) Decoded { return f.Decode(t.Context(), framed(id, firstMessage+data)) }
	alternation := number(20_000, 1) + number(20_001, 2)
	wantJSON(t, decode(alternation), `{"f20001":2}`)
	wantError(t, decode(strings.Repeat(alternation, 125_000)), "too large")

	wantError(t, decode(strings.Repeat("\x13", 90)+sized(1, strings.Repeat("x", 1<<20))+strings.Repeat("\x14", 90)), "too large")

	invalid := sized(6, sized(1, sized(3, strings.Repeat("x", 1<<19)))+sized(1, "")) // a list with a Value that has no kind
	for range 20 {
		invalid = sized(6, sized(1, invalid))
	}
	wantError(t, decode(sized(3, invalid)), "too large")
}

func TestConcurrentCallsLoadASchemaOnce(t *testing.T) {
	t.Parallel()
	asked, release := make(chan struct{}), make(chan struct{})
	first := sync.OnceFunc(func() { close(asked) })
	r, requests := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		first()
		<-release
		respond(w, sr.Schema{Schema: `"int"`})
	})
	var running sync.WaitGroup
	for range 20 {
		running.Go(func() { wantJSON(t, r.Decode(t.Context(), framed(1, "\x02")), "1") })
	}
	<-asked
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	wantError(t, r.Decode(ended, framed(1, "\x02")), "no time left")
	close(release)
	running.Wait()
	if n := requests.Load(); n != 1 {
		t.Errorf("%d requests for one schema", n)
	}
}

func TestACancelledLoadDoesNotFailOtherCalls(t *testing.T) {
	t.Parallel()
	asked := make(chan struct{})
	var once sync.Once
	r, _ := serve(t, func(w http.ResponseWriter, r *http.Request) {
		once.Do(func() {
			close(asked)
			<-r.Context().Done()
		})
		respond(w, sr.Schema{Schema: `"int"`})
	})
	var running sync.WaitGroup
	ctx, cancel := context.WithCancel(t.Context())
	running.Go(func() { r.Decode(ctx, framed(1, "\x02")) })
	<-asked
	running.Go(func() { wantJSON(t, r.Decode(t.Context(), framed(1, "\x02")), "1") })
	cancel()
	running.Wait()
}

func TestALargeSchemaDelaysOnlyOtherLargeOnes(t *testing.T) {
	t.Parallel()
	f := newFake(t)
	large := f.add("large", sr.TypeAvro, `{"type": "int", "doc": "`+strings.Repeat("x", largeSchemaBytes)+`"}`)
	f.compilingLarge <- struct{}{}
	wantJSON(t, f.Decode(t.Context(), framed(f.add("small", sr.TypeAvro, `"int"`), "\x02")), "1")
	wantJSON(t, f.Decode(t.Context(), framed(f.add("json", sr.TypeJSON, "{}"), "1")), "1")
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	wantError(t, f.Decode(ctx, framed(large, "\x02")), "no time left")
	<-f.compilingLarge
	wantJSON(t, f.Decode(t.Context(), framed(large, "\x02")), "1")
}

func TestACompilationOutlastsItsCaller(t *testing.T) {
	t.Parallel()
	r, requests := serve(t, func(w http.ResponseWriter, _ *http.Request) { respond(w, sr.Schema{Schema: `"int"`}) })
	ctx, cancel := context.WithCancel(t.Context())
	release := make(chan struct{})
	r.compile = func(s *sources) (*schema, error) {
		cancel()
		<-release
		return compile(s)
	}
	wantError(t, r.Decode(ctx, framed(1, "\x02")), "still being compiled")
	close(release)
	wantJSON(t, r.Decode(t.Context(), framed(1, "\x02")), "1")
	if n := requests.Load(); n != 1 {
		t.Errorf("%d requests for one schema", n)
	}
}

// The linker would search the enum for each default.
func TestProtobufDefaultsAreNotLinked(t *testing.T) {
	t.Parallel()
	if _, err := compile(&sources{root: sr.Schema{Type: sr.TypeProtobuf, Schema: "enum E { A = 0; } message M { optional E e = 1 [default = ABSENT]; }"}}); err != nil {
		t.Error(err)
	}
}

func TestDenseSchemasCountMoreThanTheirTextInTheCache(t *testing.T) {
	t.Parallel()
	for kind, text := range map[sr.SchemaType]string{
		sr.TypeProtobuf: numbered(1000, "message M%d{}"),
		sr.TypeAvro:     `["null"` + numbered(1000, `,{"type":"fixed","name":"F%d","size":1}`) + "]",
	} {
		if s := must(compile(&sources{root: sr.Schema{Type: kind, Schema: text}, textBytes: len(text)})); s.textBytes < 1000*definitionBytes {
			t.Errorf("1,000 %s types count as %d bytes", s.format, s.textBytes)
		}
	}
}
