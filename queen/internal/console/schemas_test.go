//go:build long

package console

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"

	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
	"queenmq/queen/internal/registry"
	"queenmq/queen/internal/registry/format"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func (s *site) schemas() registry.Caller { return s.cfg.Schemas.As(s.t.Context(), nil) }

func (s *site) register(subject string, schema registry.Schema) *registry.Version {
	return must(s.schemas().Register(s.t.Context(), registry.Version{Entry: registry.Entry{Subject: subject}, Schema: schema}))
}

// intRecord returns an Avro record with optional fields of type int.
func intRecord(name string, names ...string) registry.Schema {
	var list []string
	for _, field := range names {
		list = append(list, fmt.Sprintf(`{"name":%q,"type":"int","default":0}`, field))
	}
	return registry.Schema{Text: fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, name, strings.Join(list, ","))}
}

func withID(id int32, rest string) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), rest...)
}

func withGUID(guid, rest string) []byte {
	return slices.Concat([]byte{1}, must(uuid.MustParse(guid).MarshalBinary()), []byte(rest))
}

func TestSubjectsAreListedShownAndCompared(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	v := visit(t, s.url)
	v.get("/schemas").want(200, "No schemas", s.url+"/registry")

	const markup = "../a/<img src=x>&#?"
	s.addTopic("t", 1)
	s.register(markup, intRecord("Shared", "inner"))
	s.register("t-value", intRecord("R", "first"))
	s.register("t-value", intRecord("R", "first", "second"))
	schema := intRecord("R", "second", "third")
	schema.References = []registry.Reference{{Name: markup, Subject: markup, Version: 1}}
	schema.Metadata = &registry.Metadata{Properties: map[string]string{"owner": markup}}
	latest := s.register("t-value", schema)
	for _, subject := range []string{"t-shop.Order", "t-other-value", "t-other-shop.Order", "gone"} {
		s.register(subject, intRecord("R"))
	}
	must(s.schemas().Delete(t.Context(), "gone", 0, false))
	must(s.schemas().SetConfig(t.Context(), "t-value", registry.Config{Level: "FULL"}))

	v.get("/schemas").want(200, markup, "t-value Avro FULL 3", "t-shop.Order Avro BACKWARD (global) 1").lacks("gone")
	v.follow(v.get("/schemas", "deleted", "on", "q", "GON").want(200, "gone deleted"), "gone").want(200, "Version 1 deleted")
	v.get("/topic/schemas", "topic", "t").want(200, "t-value", "t-shop.Order").lacks("t-other")
	show := func(pairs ...any) response {
		return v.get("/schemas/subject", append([]any{"subject", ":.:t-value"}, pairs...)...)
	}
	page := show().want(200, "3 versions · compatibility: FULL · mode: READWRITE (global)", latest.GUID, `"name": "third"`, `"owner": "`+markup, "Open the topic")
	page.lacks("<img src=x")
	v.follow(page, "[^<]*, version 1").want(200, "Schemas "+markup, "inner").lacks("<img src=x")
	if got := v.follow(page, "Download").html; got != latest.Text {
		t.Errorf("the download is %q", got)
	}
	changed := show("from", 1, "version", 2).all(`<(?:ins|del) [^>]*>([^<]*)`)
	if len(changed) != 1 || !strings.Contains(changed[0], "second") {
		t.Errorf("the changes are %q", changed)
	}
	show("from", 3, "version", 1).want(200, "from version 3 to 1", "references:", "metadata:").lacks("<img src=x")
	show("from", 3).want(200, "do not differ")
	show("from", 9).want(404, "Version 9 not found", "Compare")
	show("version", "x").want(400, "whole number", "Compare")
	show("subject", "absent").want(404, "not found")
	show("subject", "a\x00").want(422, "control characters")

	must(storetest.Pool(t, s.db).Exec(t.Context(), `
		INSERT INTO registry_subjects SELECT (jsonb_populate_record(s, jsonb_build_object('subject', 'many' || n))).*
		  FROM registry_subjects s, generate_series(10001, 20001) n WHERE subject = 't-shop.Order';
		INSERT INTO registry_versions SELECT (jsonb_populate_record(v, jsonb_build_object('subject', 'many' || n))).*
		  FROM registry_versions v, generate_series(10001, 20001) n WHERE subject = 't-shop.Order'`))
	v.follow(v.get("/schemas", "q", "many"), "Next").want(200, "Schema id many10051", "51–100 of 10,001").lacks("many10101")
	v.get("/schemas", "q", "many", "page", 999).want(200, "Schema id many20001").lacks("many20000")
	shared := s.register("t-shop.Order", intRecord("R")).ID
	v.get("/schemas", "q", shared, "versions", 2).want(200, "Schema id many10050", "51–100 of 10,005")
}

func TestSubjectsShowTheirFormatAndAreFoundByID(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	v := visit(t, s.url)
	old := s.register("t-value", intRecord("R", "first"))
	s.register("t-value", intRecord("R", "second"))
	s.register("<img src=x>", old.Schema)
	named := fmt.Sprint("json", old.ID)
	s.register(named, registry.Schema{Type: registry.JSONSchema, Text: "{}"})
	s.register("proto", registry.Schema{Type: registry.Protobuf, Text: "message M {} //" + strings.Repeat("long", 100_000)})
	must(s.schemas().Delete(t.Context(), "t-value", 1, false))
	must(s.schemas().SetConfig(t.Context(), registry.Global, registry.Config{Level: "FORWARD"}))
	must(s.schemas().SetConfig(t.Context(), "proto", registry.Config{Level: "NONE"}))

	v.get("/schemas").want(200, named+" JSON Schema FORWARD (global) 1", "proto Protobuf NONE 1", "t-value Avro FORWARD (global) 2")
	page := v.get("/schemas", "q", fmt.Sprint(" ", old.ID)).want(200, "<img src=x> Avro", "t-value deleted Avro FORWARD (global) 1", named)
	page.lacks("<img src=x")
	page.lacks("Protobuf")
	v.follow(page, "t-value").want(200, "Details of version 1")
	for _, unknown := range []string{"2147483647", "2147483648", "0", "-1"} {
		v.get("/schemas", "q", unknown).want(200, "Nothing matches")
	}
}

func TestDecodingFollowsTheRegistryAtOnce(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	v := visit(t, s.url)
	s.push(queentype.Message{Queue: "t", Value: withID(7, "\x02")}, queentype.Message{Queue: "t", Value: withID(7, "")})
	guid := uuid.NewString()
	for _, field := range []string{"before", "after"} {
		v.get("/topic", "topic", "t").want(200, "id 7, not decoded: "+errUnknownSchema.Error())
		version := registry.Version{Entry: registry.Entry{Subject: "t-value", ID: 7}, GUID: guid, Schema: intRecord("R", field)}
		must(s.schemas().Import(t.Context(), registry.Import{Version: version, ReuseDeletedIDs: true}))
		page := v.get("/topic", "topic", "t").want(200, `{"`+field+`":1}`, "id 7, Avro", "do not match", otherRegistryAdvice)
		v.follow(page, "View schema").want(200, "Schemas t-value", field)
		must(s.schemas().Delete(t.Context(), "t-value", 0, false))
		v.get("/topic", "topic", "t").want(200, "id 7, Avro")
		must(s.schemas().Delete(t.Context(), "t-value", 0, true))
	}
}

func TestSchemasNeedTheVisitorsPermission(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	hidden := s.register("other-value", intRecord("R", "secret"))
	own := s.register("t-value", registry.Schema{Text: `["R"]`, References: []registry.Reference{{Name: "R", Subject: "other-value", Version: 1}}})
	key := s.register("t-key", intRecord("K", "visible"))
	s.push(
		queentype.Message{Queue: "t", Key: withID(key.ID, "\x02"), Value: withID(hidden.ID, "\x02")},
		queentype.Message{Queue: "t", Value: withID(own.ID, "\x00\x04")},
		queentype.Message{Queue: "t", Value: []byte{6}, Headers: []queentype.Header{{Key: format.ValueHeader, Value: withGUID(hidden.GUID, "")}}},
	)
	visit(t, s.url).get("/topic", "topic", "t").want(200, `{"secret":1}`, `{"secret":2}`, `{"secret":3}`) // fills the cache
	s.addUser("ann", accesstest.Allow("ann", access.Read, access.Topic("t")))
	ann := s.logIn("ann")
	ann.get("/topic", "topic", "t").want(200, `{"visible":1}`, "needs the describe permission").lacks("secret")
	ann.get("/topic", "topic", "t", "q", "secret").want(200, "Nothing matches")
	ann.get("/schemas").want(200, "t-value").lacks("other-value")
	ann.get("/schemas", "q", hidden.ID).want(200, "Nothing matches").lacks("other-value")
	s.register("other-key", key.Schema)
	ann.get("/schemas", "q", key.ID).want(200, "t-key").lacks("other-key")
	ann.get("/schemas/subject", "subject", "other-value").want(403)
	ann.get("/schemas/id", "schema", hidden.ID).want(403).lacks("other-value")
}

func TestHeadersNameSchemas(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	key := s.register("t-key", intRecord("K", "customer"))
	value := s.register("t-value", registry.Schema{Type: registry.Protobuf, Text: `syntax = "proto3"; message A {} message B { int32 total = 1; }`})
	plain := s.register("json", registry.Schema{Type: registry.JSONSchema, Text: "{}"})
	headers := []queentype.Header{
		{Key: format.ValueHeader, Value: withID(key.ID, "")},
		{Key: format.KeyHeader, Value: withID(key.ID, "")},
		{Key: format.ValueHeader, Value: withGUID(value.GUID, "\x02\x02")},
	}
	s.push(
		queentype.Message{Queue: "t", Key: []byte{2}, Value: []byte{8, 5}, Headers: headers},
		queentype.Message{Queue: "t", Value: []byte{}, Headers: headers},
		queentype.Message{Queue: "t", Value: []byte("[1]"), Headers: []queentype.Header{{Key: format.ValueHeader, Value: withID(plain.ID, "")}}},
	)
	s.reject("t", "g", "declined", 3)
	v := visit(t, s.url)
	for _, path := range []string{"/topic", "/topic/dead-letters"} {
		v.get(path, "topic", "t").want(200, `"total": 0`, "JSON Schema").lacks("not decoded")
		for _, text := range []string{"customer", "total"} {
			v.get(path, "topic", "t", "q", text).want(200, `Key {"customer":1}`, `"total": 5`, value.GUID+", Protobuf", "__value_schema_id GUID "+value.GUID+", message indexes [1]")
		}
	}

	s.addRegistry()
	s.push(queentype.Message{Queue: "t", Value: []byte("\x02n\x02"), Headers: []queentype.Header{{Key: format.ValueHeader, Value: withID(2, "")}}})
	v.get("/topic", "topic", "t", "q", "since").want(200, "1970-01-02").lacks("View schema")
	v.get("/schemas").want(200, "--schema-registry names")
}

func TestFalseSchemaIDsCauseFewLookups(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	own := s.register("t-value", intRecord("R", "n"))
	r := &request{console: s.Console, ctx: t.Context(), Values: url.Values{"topic": {"t"}}}
	for i := range int32(10_000) {
		r.decodeForSearch(r.ctx, nil, withID(own.ID+1+i/2, ""))
	}
	if got := r.decode(r.ctx, nil, withID(own.ID, "\x02")); got.JSON == nil || r.lookups.read != failedLookupsMax+1 {
		t.Errorf("%d lookups, and the topic's own schema gives %v", r.lookups.read, got.Err)
	}
	r.lookups.read = schemasReadMax
	if err := r.decode(r.ctx, withGUID(own.GUID, ""), []byte{2}).Err; !errors.Is(err, errTooManyIDs) || !strings.Contains(r.Undecoded, "too many") {
		t.Errorf("beyond the limits: %v, and the note %q", err, r.Undecoded)
	}
}

func TestASearchWaitsOnceForABlockedRegistry(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	tx := must(storetest.Pool(t, s.db).Begin(t.Context()))
	defer func() { check(tx.Rollback(t.Context())) }()
	must(tx.Exec(t.Context(), "LOCK registry_schemas"))
	r := &request{console: s.Console, ctx: t.Context()}
	for id := range int32(2) {
		r.decodeForSearch(r.ctx, nil, withID(id+1, ""))
	}
	if r.lookups.read != 1 || r.Undecoded == "" || strings.Contains(r.Undecoded, "internal error") {
		t.Errorf("%d lookups, and the note %q", r.lookups.read, r.Undecoded)
	}
}

func TestOtherPagesNeedNoRegistry(t *testing.T) {
	t.Parallel()
	s := newSite(t, storetest.Isolated(t))
	s.cfg.Schemas = registry.New(nil, nil, nil) // a query would panic
	s.push(queentype.Message{Queue: "t", Value: []byte("{}")})
	v := visit(t, s.url)
	for _, path := range []string{"/", "/topics", "/topic", "/topic/partitions", "/topic/dead-letters"} {
		v.get(path, "topic", "t").want(200, "Schemas")
	}

	s.cfg.Schemas = nil
	s.routes = s.routeTable()
	s.push(queentype.Message{Queue: "t", Value: withID(2, "")})
	v.get("/topic", "topic", "t").want(200, "id 2, not decoded: no schema registry is set").lacks("Schemas")
	v.get("/schemas").want(404)
}
