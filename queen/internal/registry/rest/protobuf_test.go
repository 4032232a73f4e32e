package rest_test

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/bufbuild/protocompile"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"queenmq/queen/internal/registry"
	"queenmq/store/storetest"
)

const (
	labels   = `map<string, string> labels = 1; `
	events   = `message Paid { string id = 1; } message Refunded { string id = 1; } `
	entry    = `message LabelsEntry { option map_entry = true; string key = 1; string value = 2; } `
	entryUse = `repeated .Order.LabelsEntry labels = 1; `
)

// columns is Connect's schema for a table. protoc refuses it, because both fields have the JSON name ownerId.
const columns = `syntax = "proto3"; message Value { int32 ownerId = 1; int32 owner_id = 2; }`

func order(members string) string { return `syntax = "proto3"; message Order { ` + members + `}` }

var (
	mapFirst, nestedFirst = order(labels + events), order(events + labels)
	// Java prints these for a generated class of mapFirst, and for a DynamicMessage of either file.
	javaGenerated = order(entryUse + entry + events)
	javaDynamic   = strings.ReplaceAll(order(`repeated LabelsEntry labels = 1; `+events+entry), "LabelsEntry", "labelsEntry")
)

// compile parses a text as Confluent's Go deserializer does. It refuses "option map_entry".
func compile(t testing.TB, text string) protoreflect.FileDescriptor {
	t.Helper()
	sources := &protocompile.SourceResolver{Accessor: protocompile.SourceAccessorFromMap(map[string]string{"o.proto": text})}
	files, err := (&protocompile.Compiler{Resolver: sources}).Compile(t.Context(), "o.proto")
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	return files[0]
}

func descriptorOf(t testing.TB, text string) string {
	binary, _ := proto.Marshal(protodesc.ToFileDescriptorProto(compile(t, text)))
	return base64.StdEncoding.EncodeToString(binary)
}

func protoBody(text string) string {
	return string(registry.Encode(registry.Schema{Type: registry.Protobuf, Text: text}))
}

func (s *site) version(method, path, body string) (v registry.Version) {
	s.Helper()
	got := s.run(fmt.Sprintf("%s %s %s => {…}", method, path, body))
	_ = json.Unmarshal([]byte(got), &v)
	return v
}

func (s *site) serialized(id int32) *descriptorpb.FileDescriptorProto {
	s.Helper()
	binary, _ := base64.StdEncoding.DecodeString(s.version("GET", fmt.Sprint("/schemas/ids/", id, "?format=serialized"), "").Text)
	file := new(descriptorpb.FileDescriptorProto)
	if err := proto.Unmarshal(binary, file); err != nil {
		s.Fatal(err)
	}
	return file
}

// indexesOfPaid returns the index at which each reader expects Order.Paid.
func (s *site) indexesOfPaid(id int32) map[string]int {
	s.Helper()
	text := s.version("GET", fmt.Sprint("/schemas/ids/", id), "").Text
	nested := s.serialized(id).MessageType[0].NestedType
	isPaid := func(m *descriptorpb.DescriptorProto) bool { return m.GetName() == "Paid" }
	return map[string]int{
		"java":       slices.Index(regexp.MustCompile(`message \w+`).FindAllString(text, -1)[1:], "message Paid"),
		"go":         compile(s, text).Messages().Get(0).Messages().ByName("Paid").Index(),
		"python":     slices.IndexFunc(nested, isPaid),
		"javascript": slices.IndexFunc(slices.DeleteFunc(slices.Clone(nested), func(m *descriptorpb.DescriptorProto) bool { return m.GetOptions().GetMapEntry() }), isPaid),
	}
}

// protoProducer is a serializer that sends a schema, and writes Order.Paid with an index from its own code.
type protoProducer struct {
	client, query, text string
	index               int
}

func (s *site) as(p protoProducer, path string) registry.Version {
	s.Helper()
	s.header.Set("Confluent-Client-Version", p.client)
	defer s.header.Del("Confluent-Client-Version")
	return s.version("POST", path+"?"+p.query, protoBody(p.text))
}

//tier:gate
func TestEveryReaderFindsTheMessageThatAProducerWrote(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	producers := map[string]protoProducer{
		"java":            {"", "normalize=false", javaGenerated, 1},
		"java-normalized": {"", "normalize=true", javaGenerated, 0},
		"java-dynamic":    {"", "", javaDynamic, 0},
		"python":          {"python/2.16.0", "", descriptorOf(t, mapFirst), 1},
		"python-normal":   {"python/2.16.0", "normalize=True", descriptorOf(t, mapFirst), 1},
		"javascript":      {"javascript/1.10.0", "", descriptorOf(t, mapFirst), 0},
		"counted-file":    {"", "exact=true&countMapEntries=true", mapFirst, 1},
	}
	firsts := maps.Clone(producers)
	firsts["file"] = protoProducer{text: mapFirst}
	for firstName, first := range firsts {
		subject := "/subjects/" + firstName
		s.run(fmt.Sprintf(`PUT /config/%s {"compatibility":"FULL_TRANSITIVE"} => …`, firstName))
		firstID := s.as(first, subject+"/versions").ID
		before := s.indexesOfPaid(firstID)
		for _, name := range slices.Sorted(maps.Keys(producers)) {
			p := producers[name]
			v := s.as(p, subject+"/versions")
			for reader, index := range s.indexesOfPaid(v.ID) {
				if index != p.index {
					t.Errorf("after %s, %s writes the index %d, and %s expects %d", firstName, name, p.index, reader, index)
				}
			}
			if again, found := s.as(p, subject+"/versions"), s.as(p, subject); again.Entry != v.Entry || found.ID != v.ID {
				t.Errorf("after %s, %s got %v, then %v, and found %v", firstName, name, v.Entry, again.Entry, found.Entry)
			}
		}
		if after := s.indexesOfPaid(firstID); !maps.Equal(before, after) {
			t.Errorf("the indexes of %s changed from %v to %v", firstName, before, after)
		}
	}
	// Go prints the same text for both files, so only the stored versions show its index.
	for subject, want := range map[string]int{"file": 1, "javascript": 1} {
		if got := s.indexesOfPaid(s.as(protoProducer{client: "go/2.15.1", text: mapFirst}, "/subjects/"+subject+"/versions").ID); got["java"] != want || got["go"] != want {
			t.Errorf("Go in %s: %v", subject, got)
		}
	}
}

// protoScript replaces each <NAME> with the body of a Protobuf schema.
func protoScript(t *testing.T, script string) string {
	for name, text := range map[string]string{
		"mapFirst": mapFirst, "nestedFirst": nestedFirst, "generated": javaGenerated, "dynamic": javaDynamic,
		"python": descriptorOf(t, mapFirst), "grown": order(labels + events + "int32 n = 2;"),
		"reprinted":   order(labels + "message LabelsEntryPlaceholder {} " + events),
		"onlyMap":     order(`repeated labelsEntry labels = 1; ` + strings.ReplaceAll(entry, "Labels", "labels")),
		"unprintable": `edition = "2024"; option (unknown) = 1; message Order { ` + entryUse + entry + `}`,
		"group":       `message M { map<bool, bool> m = 1; optional group G = 2 {} message N {} }`,
		"options":     `syntax = "proto3"; import "rules.proto"; import public "google/type/date.proto"; message M { int32 a = 1 [(rule).min = 1]; }`,
		"user":        `syntax = "proto3"; import "m.proto"; message U { M m = 1; }`,
		"broken":      `message M { optional Missing m = 1; }`,
		"columns":     columns,
		"moreColumns": strings.Replace(columns, "}", "string name = 3; }", 1),
		"common1":     `message C {}`, "common2": `message C {} message D {}`,
		"a": `import "c.proto"; message A { optional D d = 1; }`, "b": `import "c.proto"; message B { optional C c = 1; }`,
		"both": `import "a.proto"; import "b.proto"; message M { optional A a = 1; optional B b = 2; }`,
	} {
		script = strings.ReplaceAll(script, "<"+name+">", strings.Trim(protoBody(text), "{}"))
	}
	return script
}

func TestALookupFindsOnlyVersionsWithItsIndexes(t *testing.T) {
	t.Parallel()
	newSite(t).run(protoScript(t, `
		POST /subjects/n/versions {<nestedFirst>} => {…"id":1,…}
		POST /subjects/n?normalize=true {<mapFirst>} => {…"id":1,…}
		POST /subjects/n {<mapFirst>} => {…"id":1,…}
		POST /subjects/n?exact=true {<mapFirst>} => !40403
		POST /subjects/n?normalize=true {<python>} => !40403
		POST /subjects/n/versions?normalize=true {<mapFirst>} => {…"id":1,…}
		PUT /config {"normalize":true} => …
		POST /subjects/n/versions {<mapFirst>} => {…"id":1,…}
		PUT /config/n {"normalize":false} => …
		POST /subjects/n/versions {<mapFirst>} => {…"id":2,…}

		POST /subjects/m/versions {<mapFirst>} => {…"id":2,…}
		POST /subjects/m?normalize=true {<generated>} => {…"id":2,…}
		POST /subjects/m {<dynamic>} => {…"id":2,…}
		POST /subjects/m {<generated>} => !40403 version 1 of "m" has this schema, but
		POST /subjects/m?normalize=true {<python>} => !40403 register its schema once
		POST /subjects/m/versions {<python>} => {…"id":3,…}
		POST /subjects/m {<generated>} => {…"id":3,…}
		POST /subjects/m {<reprinted>} => {…"id":3,…}
		POST /subjects/m {<mapFirst>} => {…"id":2,…}

		POST /subjects/order.proto/versions {<mapFirst>} => {…"id":2,…}
		POST /subjects/order.proto/versions {<python>} => {…"id":2,…}
		POST /subjects/n/versions {<nestedFirst>,ref(order.proto order.proto 1)} => {…"version":3…}
		POST /subjects/n {<nestedFirst>} => {…"id":1,…}
		POST /subjects/only/versions {<onlyMap>} => …
		GET /subjects/only/versions/1/schema => …map<string, string> labels = 1;…
		POST /subjects/u/versions {<unprintable>} => …
		GET /subjects/u/versions/1 => {…<unprintable>}
		POST /subjects/g/versions?countMapEntries=true {<group>} => …
		GET /subjects/g/versions/1/schema => …MEntryPlaceholder…group G…message N…`))
}

func TestAProducerGetsTheRulesOfAnotherNumbering(t *testing.T) {
	t.Parallel()
	newSite(t).run(protoScript(t, `
		POST /subjects/s/versions {<generated>} => {…"version":1…}
		POST /subjects/s/versions {<mapFirst>,"ruleSet":{"domainRules":[{"name":"mask"}]}} => {…"version":2…}
		PUT /mode/s {"mode":"READONLY"} => …
		POST /subjects/s/versions {<generated>} => !42205
		DELETE /mode/s => …
		POST /subjects/s/versions {<generated>} => {…"version":3…}
		POST /subjects/s/versions {<generated>} => {…"version":3…}
		GET /subjects/s/versions/3 => {…LabelsEntryPlaceholder…"mask"…}`))
}

func TestNormalizingGivesAProducerNoIDThatGoMisreads(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.run(protoScript(t, `POST /subjects/s/versions {<mapFirst>} => …`))
	for reader, index := range s.indexesOfPaid(s.as(protoProducer{query: "normalize=true", text: javaGenerated}, "/subjects/s/versions").ID) {
		if index != 0 {
			t.Errorf("Java writes the index 0, and %s expects %d", reader, index)
		}
	}
}

func TestAnImportRefusesAnIDWithOtherIndexes(t *testing.T) {
	t.Parallel()
	newSite(t).run(protoScript(t, `
		POST /subjects/s/versions {<mapFirst>} => {…"id":1,…}
		POST /subjects/s/import {<generated>,"id":1,"version":1,"dryRun":true} => !42205 id 1
		POST /subjects/other/import {<generated>,"id":1,"version":1} => !42205 id 1
		POST /subjects/s/import {<mapFirst>,"id":1,"version":1} => {"changed":false}
		POST /subjects/other/import {<generated>,"id":2,"version":1} => {"changed":true}
		POST /subjects/other/import {<generated>,"id":2,"version":1} => {"changed":false}`))
}

// An import stores what release 0.6.0 stored.
func TestProducersOfOlderIDsKeepRunning(t *testing.T) {
	t.Parallel()
	newSite(t).run(protoScript(t, `
		POST /subjects/spelled/import {<generated>,"id":7} => …
		POST /subjects/spelled/versions {<python>} => {…"id":7,…}
		GET /schemas/ids/7 => {…option map_entry…}
		DELETE /subjects/spelled => …
		DELETE /subjects/spelled?permanent=true => …

		POST /subjects/s/import {<mapFirst>,"id":8} => …
		POST /subjects/s {<python>} => {…"id":8,…}
		PUT /mode/s {"mode":"READONLY"} => …
		POST /subjects/s/versions {<generated>} => {…"id":8,…}
		DELETE /mode/s => …
		POST /subjects/s/versions {<grown>} => {…"version":2…}
		POST /subjects/s/versions {<generated>} => {…"id":8,…}
		DELETE /subjects/s/versions/2 => 2
		POST /subjects/s/versions {<generated>} => {…"version":3…}
		GET /schemas/ids/8 => {…<mapFirst>}`))
}

func TestAnotherNumberingIsNotComparedWithEarlierVersions(t *testing.T) {
	t.Parallel()
	newSite(t).run(protoScript(t, `
		POST /subjects/s/import {<common1>,"id":1} => …
		POST /subjects/s/import {<mapFirst>,"id":2} => …
		PUT /config/s {"compatibility":"BACKWARD_TRANSITIVE"} => …
		POST /subjects/s/versions {<generated>} => {…"version":3}
		POST /subjects/s/versions {<grown>} => !409 against version 1`))
}

func TestImportsMayReferToTwoVersionsOfAFile(t *testing.T) {
	t.Parallel()
	const a, b = `{"name":"a.proto","subject":"a","version":1}`, `{"name":"b.proto","subject":"b","version":1}`
	newSite(t).run(protoScript(t, `
		POST /subjects/c/versions {<common1>} => …
		POST /subjects/c/versions {<common2>} => …
		POST /subjects/a/versions {<a>,ref(c.proto c 2)} => …
		POST /subjects/b/versions {<b>,ref(c.proto c 1)} => …
		POST /subjects/ab/versions {<both>,"references":[`+a+`,`+b+`]} => {…"id":5,…}
		POST /subjects/ba/versions {<both>,"references":[`+b+`,`+a+`]} => {…"id":5,…}
		GET /schemas/ids/5/schema?format=serialized => C…`))
}

func TestAnImportTakesWhatTheSourceAccepted(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.run(protoScript(t, `
		POST /subjects/o/versions {<options>} => !42201 "rules.proto" is not among its references
		POST /subjects/o/import {<options>,"id":1} => {"changed":true}
		POST /subjects/o/versions {<options>} => {…"id":1,…}
		POST /subjects/u/versions {<user>,ref(m.proto o 1)} => …

		POST /subjects/u2/import {<user>,ref(m.proto b 1),"id":3,"dryRun":true,"pending":[{"subject":"b","version":1,<broken>}]} => {"changed":true,"unparsed":"…"}
		POST /subjects/b/import {<broken>,"id":2} => {"changed":true,"unparsed":"…Missing…"}
		POST /subjects/b/import {<broken>,"id":2} => {"changed":false,…}
		GET /schemas/ids/2 => {…<broken>}
		GET /schemas/ids/2?format=serialized => !42201 Missing
		POST /subjects/b/versions {<broken>} => {…"id":2,…}
		POST /subjects/b {<broken>} => {…"id":2,…}
		POST /subjects/other/versions {<broken>} => !42201 Missing
		POST /subjects/b/versions {<mapFirst>} => !409 level NONE
		PUT /config/b {"compatibility":"NONE"} => …
		POST /subjects/b/versions {<mapFirst>} => {…"version":2…}`))
	if file := s.serialized(1); fmt.Sprint(file.Dependency, file.PublicDependency) != "[google/type/date.proto] [0]" {
		t.Errorf("a client cannot resolve the imports of %v", file)
	}
}

func TestFieldsMayShareAJSONName(t *testing.T) {
	t.Parallel()
	newSite(t).run(protoScript(t, `
		POST /subjects/direct/versions {<columns>} => {…"id":1,…}
		POST /subjects/direct/versions {<moreColumns>} => {…"version":2}
		POST /subjects/imported/import {<columns>,"id":7} => {"changed":true}
		GET /schemas/ids/7/schema?format=serialized => C…`))
}

func TestTheModeImportTakesASchemaThatCannotBeParsed(t *testing.T) {
	t.Parallel()
	newSite(t).run(protoScript(t, `
		PUT /mode/s {"mode":"IMPORT"} => …
		POST /subjects/s/versions {<broken>,"id":7,"version":1} => {…"id":7,…}
		GET /schemas/ids/7 => {…<broken>}`))
}

func TestASchemaThatAnEarlierReleaseCouldNotParseKeepsItsID(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.run(protoScript(t, `POST /subjects/s/import {<columns>,"id":7,"version":1} => …`))
	// These are the keys that release 0.7.0 stored for this import.
	_, err := storetest.Pool(t, storetest.OpenConfig(t, s.db)).Exec(t.Context(), `UPDATE registry_schemas SET fingerprint = '92d235ee-bf38-829b-823b-6735309c968e';
		UPDATE registry_versions SET lookup_key = '6f8097a5-4a36-857f-ad27-8bc5c2bdc5a4'`)
	if err != nil {
		t.Fatal(err)
	}
	s.run(protoScript(t, `
		POST /subjects/s {<columns>} => {…"id":7,…}
		POST /subjects/s/versions {<columns>} => {…"id":7,…}
		POST /subjects/s/import {<columns>,"id":7,"version":1} => {"changed":false}
		POST /subjects/other/import {<columns>,"id":7,"version":1} => {"changed":true}
		POST /subjects/other {<columns>} => {…"id":7,…}
		POST /subjects/third/import {<moreColumns>,"id":7} => !42205 id 7
		POST /subjects/s/versions {<moreColumns>} => {…"version":2}`))
}
