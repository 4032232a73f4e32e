//go:build long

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
	unused   = `message Paid { string id = 1; } message Refunded { string id = 1; } `
	events   = `Paid paid = 8; Refunded refunded = 9; ` + unused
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
		"counted-file":    {"", "countMapEntries=true", mapFirst, 1},
	}
	firsts := maps.Clone(producers)
	firsts["file"], firsts["moved"] = protoProducer{text: mapFirst}, protoProducer{text: nestedFirst}
	delete(producers, "counted-file") // it is no producer, and adds a live version
	for firstName, first := range firsts {
		for _, route := range []string{"", "/versions"} {
			subject := "/subjects/" + firstName + strings.ReplaceAll(route, "/", "-")
			latest := s.as(first, subject+"/versions")
			before := s.indexesOfPaid(latest.ID)
			for _, name := range slices.Sorted(maps.Keys(producers)) {
				p := producers[name]
				v := s.as(p, subject+route)
				s.wantIndex(v.ID, p.index, name+" in "+subject)
				if again, found := s.as(p, subject+"/versions"), s.as(p, subject); again.ID != v.ID || found.ID != v.ID || v.Number != 1 {
					t.Errorf("in %s, %s got %v, then %v, and found %v", subject, name, v.Entry, again.Entry, found.Entry)
				}
			}
			if after := s.indexesOfPaid(latest.ID); !maps.Equal(before, after) {
				t.Errorf("the indexes of %s changed from %v to %v", subject, before, after)
			}
			s.run(fmt.Sprintf("GET %s/versions => [1]\nGET %[1]s/versions/4?deleted=true => !40402", subject))
		}
	}
	// Go prints the same text for both files, so only the stored forms show its index.
	for _, subject := range []string{"file", "javascript", "python", "counted-file"} {
		s.wantIndex(s.as(protoProducer{client: golang, text: mapFirst}, "/subjects/"+subject+"/versions").ID, 1, "Go in "+subject)
	}
}

const golang = "go/2.15.1"

func (s *site) wantIndex(id int32, written int, producer string) {
	s.Helper()
	for reader, index := range s.indexesOfPaid(id) {
		if index != written {
			s.Errorf("%s writes the index %d, and %s expects %d", producer, written, reader, index)
		}
	}
}

// protoScript replaces each <NAME> with the body of a Protobuf schema.
func protoScript(t *testing.T, script string) string {
	for name, text := range map[string]string{
		"mapFirst": mapFirst, "nestedFirst": nestedFirst, "generated": javaGenerated, "dynamic": javaDynamic,
		"python": descriptorOf(t, mapFirst), "grown": order(labels + events + "int32 n = 2;"),
		"records": order(labels + unused), "recordsMoved": order(unused + labels), "recordsPython": descriptorOf(t, order(labels+unused)),
		"recordsJava": order(entryUse + entry + unused),
		"reprinted":   order(labels + "message LabelsEntryPlaceholder {} " + events),
		"onlyMap":     order(`repeated labelsEntry labels = 1; ` + strings.ReplaceAll(entry, "Labels", "labels")),
		"unprintable": `edition = "2024"; option (unknown) = 1; message Order { ` + entryUse + entry + `}`,
		"group":       `message M { map<bool, bool> m = 1; optional group G = 2 {} message N {} optional N n = 3; }`,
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

func TestAProducerThatLooksUpAPlainFileGetsItsIndexes(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.run(protoScript(t, `
		POST /subjects/s/versions {<mapFirst>} => {…"id":1,…}
		PUT /mode/s {"mode":"READONLY"} => …
		POST /subjects/s?deleted=true {<python>} => {…"version":1,"id":1,…}
		POST /compatibility/subjects/s/versions {<python>} => {"is_compatible":true}
		POST /subjects/s {<python>} => !40403 other indexes
		PUT /mode/s?force=true {"mode":"IMPORT"} => …
		POST /subjects/s {<python>} => !40403 other indexes
		GET /subjects/s/versions?deleted=true => [1]
		DELETE /mode/s => …
		POST /subjects/s {<python>} => {…"version":1,"id":2,…}
		PUT /mode/s {"mode":"READONLY"} => …
		POST /subjects/s {<generated>} => {…"version":1,"id":2,…}
		POST /subjects/s?deleted=true {<reprinted>} => {…"version":1,"id":1,…}
		GET /subjects/s/versions?deleted=true => [1,2]
		GET /subjects/s/versions/latest?deleted=true => {…"id":1,…<mapFirst>}`))
	s.wantIndex(2, 1, "Python")
}

func TestARecordTypeAfterAMapIsRefused(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.run(protoScript(t, `
		POST /subjects/s/versions {<records>} => !42201 Order.Paid follows a map…before the maps…queen schema register
		POST /subjects/s/versions?countMapEntries=true {<records>} => !42201 Order.Paid follows a map
		POST /subjects/s/versions {<recordsPython>} => !42201 Order.Paid follows a map
		POST /subjects/s/versions {<recordsJava>} => !42201 Order.Paid follows a map
		POST /compatibility/subjects/s/versions {<records>} => !42201 Order.Paid follows a map
		POST /subjects/s/versions {<recordsMoved>} => {…"id":1,…}
		POST /subjects/s/versions?countMapEntries=true {<records>} => !42201 Order.Paid follows a map
		POST /subjects/s.proto/versions?countMapEntries=true {<records>} => {…<records>…}`))
	s.wantIndex(s.as(protoProducer{client: golang, text: order(labels + unused)}, "/subjects/s/versions").ID, 0, "Go")
}

// Go sends the same text wherever the map stands, so only the file tells which index it writes.
func TestGoCannotBeFirstToRegisterMessagesThatMayBeConfused(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	fromGo := protoProducer{client: golang, text: mapFirst}
	for index, file := range []string{nestedFirst, mapFirst} {
		versions := fmt.Sprintf("/subjects/s%d/versions", index)
		s.header.Set("Confluent-Client-Version", golang)
		s.run(protoScript(t, "POST "+versions+" {<mapFirst>} => !42201 several nested messages…queen schema register s"))
		s.as(protoProducer{query: "countMapEntries=true", text: file}, versions)
		s.wantIndex(s.as(fromGo, versions).ID, index, "Go")
	}
	s.as(protoProducer{client: golang, text: order(labels + "Item item = 2; message Item {}")}, "/subjects/one/versions")
}

func TestAStoredRecordTypeAfterAMapKeepsItsProducers(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.header.Set("Confluent-Client-Version", golang)
	s.run(protoScript(t, `
		POST /subjects/s/import {<records>,"id":7} => …
		POST /subjects/s/versions {<records>} => {…"id":7,…}
		POST /subjects/s/versions {<recordsMoved>} => {…"version":2}
		POST /subjects/s/versions {<records>} => !42201 versions 1 and 2…Soft-delete
		DELETE /subjects/s/versions/1 => 1
		POST /subjects/s/versions {<records>} => {…"version":2}
		POST /subjects/s {<recordsPython>} => {…"version":2,…}
		POST /subjects/s/versions {<records>} => {…<recordsMoved>…}
		POST /subjects/old/import {<records>,"id":7} => …
		POST /subjects/old/versions {"metadata":{"properties":{"owner":"a"}}} => {…"version":2}
		DELETE /subjects/old/versions/2 => 2`))
	s.wantIndex(s.as(protoProducer{text: descriptorOf(t, order(labels+unused))}, "/subjects/old").ID, 1, "Python")
}

func TestLookupsAddALimitedNumberOfForms(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	file := func(position int) string {
		var members []string
		for i := range 16 {
			members = append(members, fmt.Sprintf("message M%d {} M%[1]d m%[1]d = %d;", i, i+2))
		}
		return order(strings.Join(slices.Insert(members, position, labels), ""))
	}
	s.run("POST /subjects/s/versions " + protoBody(file(16)) + " => …")
	for position := range 15 {
		s.run("POST /subjects/s " + protoBody(descriptorOf(t, file(position))) + " => …")
	}
	s.run("POST /subjects/s " + protoBody(descriptorOf(t, file(15))) + " => !42209 before its maps")
}

func TestATextFindsTheFileThatItWasPrintedFrom(t *testing.T) {
	t.Parallel()
	newSite(t).run(protoScript(t, `
		POST /subjects/n/versions {<nestedFirst>} => {…"id":1,…}
		POST /subjects/n {<mapFirst>} => {…"id":1,…}
		POST /subjects/n/versions {<mapFirst>} => {…"id":1,…}
		POST /subjects/n?countMapEntries=true {<mapFirst>} => !40403

		POST /subjects/m/versions {<mapFirst>} => {…"id":2,…}
		POST /subjects/m/versions {<nestedFirst>} => {…"id":1,"version":2}
		POST /subjects/m {<mapFirst>} => {…"id":2,…}

		POST /subjects/order.proto/versions {<mapFirst>} => {…"id":2,…}
		POST /subjects/order.proto/versions {<python>} => {…"id":2,…}
		POST /subjects/n/versions {<nestedFirst>,ref(order.proto order.proto 1)} => {…"version":2…}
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
		POST /subjects/s/versions {<mapFirst>,"metadata":{"properties":{"app":"1"}},"ruleSet":{"domainRules":[{"name":"mask"}],"migrationRules":[{"name":"up"}]}} => {…"version":2…}
		POST /subjects/s/versions {<grown>} => {…"version":3…}
		POST /subjects/s/versions {<generated>} => {…LabelsEntryPlaceholder…"ruleSet":{"domainRules":[{"name":"mask"}]},…"id":4,"version":2}
		POST /subjects/s {<generated>} => {…"version":2,"id":4,…}
		GET /subjects/s/metadata?key=app&value=1&deleted=true => {…"version":3,…}`))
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
		POST /subjects/s {<dynamic>} => {…"id":8,…}
		PUT /mode/s?force=true {"mode":"IMPORT"} => …
		POST /subjects/s/versions {<generated>} => {…"id":8,…}
		DELETE /mode/s => …
		POST /subjects/s/import {<common1>,"id":9} => …
		GET /subjects/s/versions?deleted=true => [1,2]
		POST /subjects/s/versions {<generated>} => {…LabelsEntryPlaceholder…"version":1}
		GET /subjects/s/versions/latest => {…"id":9,…}
		GET /schemas/ids/8 => {…<mapFirst>}`))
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
