package rest_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"queenmq/queen/broker"
	"queenmq/queen/internal/registry/rest"
	"queenmq/store"
	"queenmq/store/storetest"
)

const anyPort = "127.0.0.1:0"

// site sends each request to the next of two brokers. The second has a port for the registry.
type site struct {
	testing.TB
	db      store.Config
	brokers []*broker.Broker
	client  *http.Client
	header  http.Header
	sent    int
}

func newSite(t testing.TB, options ...func(*broker.Config)) *site {
	return newSiteOn(t, storetest.IsolatedConfig(t), options...)
}

func newSiteOn(t testing.TB, db store.Config, options ...func(*broker.Config)) *site {
	s := &site{TB: t, db: db, client: &http.Client{Transport: &http.Transport{}}, header: http.Header{}}
	for _, own := range []string{"", anyPort} {
		cfg := broker.Config{DatabaseURL: db.URL, DatabaseSchema: db.Schema, KafkaAddr: anyPort, HTTPAddr: anyPort, RegistryAddr: own}
		for _, option := range options {
			option(&cfg)
		}
		b, err := broker.Start(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = b.Close(context.Background()) })
		s.brokers = append(s.brokers, b)
	}
	t.Cleanup(func() { s.client.CloseIdleConnections() })
	return s
}

// send returns the status and the body.
func (s *site) send(method, url, body string) (string, http.Header) {
	s.Helper()
	req, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		s.Fatal(err)
	}
	req.Header = s.header.Clone()
	res, err := s.client.Do(req)
	if err != nil {
		s.Fatal(err)
	}
	defer res.Body.Close()
	text, _ := io.ReadAll(res.Body)
	return fmt.Sprint(res.StatusCode, " ", strings.TrimSpace(string(text))), res.Header
}

func record(name, fields string) string {
	return `{"type":"record","name":"` + name + `","fields":[` + fields + `]}`
}

// texts are the schemas that a script names.
var texts = map[string]string{
	"A":        record("C", `{"name":"a","type":"int"}`),
	"Spelled":  "\uFEFF" + `{ "name": "C", "fields": [{"type": {"type": "int"}, "name": "a"}],` + "\r\n" + `"type": "record" }`,
	"Optional": record("C", `{"name":"a","type":"int"},{"name":"b","type":"int","default":0}`),
	"Required": record("C", `{"name":"a","type":"int"},{"name":"b","type":"int"}`),
	"None":     record("C", ``),
	"Mistake":  record("C", `{"name":"a","type":"int","default":[]}`),
	"Outer":    record("O", `{"name":"c","type":"C"}`),
	"Inlined":  record("O", `{"name":"c","type":`+record("C", `{"name":"a","type":"int"}`)+`}`),
	"Top":      record("T", `{"name":"o","type":"O"},{"name":"c","type":"C"}`),
	"String":   `"string"`,
	"Proto":    `syntax = "proto3"; message M { int32 a = 1; }`,
	"Retyped":  `syntax = "proto3"; message M { string a = 1; }`,
	"Importer": `syntax = "proto3"; import "lib/m.proto"; message N { M m = 1; }`,
	"Object":   `{"type":"object"}`,
	"Property": `{"type":"object","properties":{"zip":{"type":"string"}}}`,
	"Ref":      `{"$ref":"object.json"}`,

	"Tagged":      record("C", `{"name":"a","type":"int","confluent:tags":["PII"]}`),
	"TaggedProto": `syntax = "proto3"; import "confluent/meta.proto"; message M { int32 a = 1 [(confluent.field_meta) = {tags: ["PII"]}]; }`,
}

var (
	textMacro      = regexp.MustCompile(`\$[A-Z]\w*`)
	referenceMacro = regexp.MustCompile(`ref\((\S+) (\S+) (\S+?)\)`)
)

func expand(line string) string {
	line = referenceMacro.ReplaceAllString(line, `"references":[{"name":"$1","subject":"$2","version":$3}]`)
	return textMacro.ReplaceAllStringFunc(line, func(name string) string {
		text, _ := json.Marshal(texts[name[1:]])
		return `"schema":` + string(text)
	})
}

// run runs the lines "METHOD PATH BODY => RESPONSE". RESPONSE is a body with status 200, or ! with an error code and
// a part of the message. In it, … stands for any text. $NAME is the field schema, and ref(NAME SUBJECT VERSION) the field references.
func (s *site) run(script string) (last string) {
	s.Helper()
	for line := range strings.Lines(script) {
		if strings.TrimSpace(line) == "" {
			continue
		}
		request, want, _ := strings.Cut(expand(strings.TrimSpace(line)), " => ")
		if failure, ok := strings.CutPrefix(want, "!"); ok {
			code, text, _ := strings.Cut(failure, " ")
			want = fmt.Sprintf(`%.3s {"error_code":%[1]s,"message":"…%s…"}`, code, strings.Trim(strconv.Quote(text), `"`))
		} else {
			want = "200 " + want
		}
		parts := strings.SplitN(request+" ", " ", 3)
		s.sent++
		got, header := s.send(parts[0], s.brokers[s.sent%2].RegistryURL()+parts[1], strings.TrimSpace(parts[2]))
		if !regexp.MustCompile("(?s)^"+strings.ReplaceAll(regexp.QuoteMeta(want), "…", ".*")+"$").MatchString(got) || header.Get("Content-Type") != rest.ContentType {
			s.Errorf("%.300s\ngot %.700s as %s", strings.TrimSpace(line), got, header.Get("Content-Type"))
		}
		last = got[4:]
	}
	return last
}
