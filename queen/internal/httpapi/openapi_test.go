package httpapi

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// described is the served OpenAPI document, parsed for lookups.
type described struct {
	schemas
	paths map[string]any
}

func readDocument(t *testing.T) described {
	t.Helper()
	s := serverOn(noEngine{}, Config{})
	if *update { // the embedded file is about to be replaced
		s.document = func() ([]byte, error) { return withVersion(generateDocument(t), s.cfg.Version) }
	}
	w := do(s, "GET", "/api/v1/openapi.json", "")
	if w.Code != 200 || w.Header().Get("Content-Type") != "application/json" {
		t.Fatalf("%d %s", w.Code, w.Body)
	}
	root, err := decode(w.Body.Bytes())
	if err != nil {
		t.Fatal(err)
	}
	doc := root.(map[string]any)
	if doc["openapi"] != "3.1.0" || doc["info"].(map[string]any)["version"] != "test" {
		t.Errorf("openapi %v, info %v", doc["openapi"], doc["info"])
	}
	return described{schemas{root}, doc["paths"].(map[string]any)}
}

// operation returns the document's operation for a route.
func (d described) operation(method, path string) map[string]any {
	methods, _ := d.paths[path].(map[string]any)
	op, _ := methods[strings.ToLower(method)].(map[string]any)
	return op
}

// at returns the value at a path of field names below v, following references.
func (d described) at(v any, names ...string) any {
	for _, name := range names {
		m, _ := d.follow(v).(map[string]any)
		v = m[name]
	}
	return d.follow(v)
}

func (d described) follow(v any) any {
	m, _ := v.(map[string]any)
	if ref, is := m["$ref"].(string); is {
		target, err := d.resolve(ref)
		if err != nil {
			return nil
		}
		return d.follow(target)
	}
	return v
}

// parameters returns an operation's parameters by name. in is "path" or "query".
func (d described) parameters(op map[string]any, in string) map[string]map[string]any {
	found := map[string]map[string]any{}
	list, _ := op["parameters"].([]any)
	for _, p := range list {
		m, _ := d.follow(p).(map[string]any)
		if m["in"] == in {
			found[m["name"].(string)] = m
		}
	}
	return found
}

// checkBody checks a body against the schema under content.
func (d described) checkBody(content any, body string) error {
	if schema := d.at(content, "application/json", "schema"); schema != nil {
		v, err := decode([]byte(body))
		if err != nil {
			return err
		}
		return d.check(schema, v)
	}
	if d.at(content, "text/plain", "schema") == nil && d.at(content, "application/octet-stream", "schema") == nil && body != "" {
		return fmt.Errorf("a body is not described")
	}
	return nil
}

// checkAnswer validates a response against the schema documented for its status.
func (d described) checkAnswer(op map[string]any, w *httptest.ResponseRecorder) error {
	code := strconv.Itoa(w.Code)
	responses, _ := op["responses"].(map[string]any)
	r, listed := responses[code]
	if !listed {
		if w.Code < 400 {
			return fmt.Errorf("status %d is not described", w.Code)
		}
		r = responses["default"]
	}
	return d.checkBody(d.at(r, "content"), w.Body.String())
}

func TestOpenAPIDescribesTheRoutes(t *testing.T) {
	t.Parallel()
	d := readDocument(t)
	served, operations := map[string]bool{}, map[string]string{}
	for _, r := range routes {
		served[r.method+" "+r.path] = true
		op := d.operation(r.method, r.path)
		if op == nil {
			t.Errorf("%s %s is not in openapi/operations.go", r.method, r.path)
			continue
		}
		id, _ := op["operationId"].(string)
		if other := operations[id]; id == "" || other != "" {
			t.Errorf("%s %s: operationId %q, which is also that of %q", r.method, r.path, id, other)
		}
		operations[id] = r.method + " " + r.path
		if op["summary"] == "" {
			t.Errorf("%s %s: no summary", r.method, r.path)
		}
		if (d.at(op, "requestBody", "content") != nil) != (r.body != noBody) {
			t.Errorf("%s %s: a requestBody where the route has none, or none where it has", r.method, r.path)
		}
	}
	for path, methods := range d.paths {
		for method := range methods.(map[string]any) {
			if !served[strings.ToUpper(method)+" "+path] {
				t.Errorf("%s %s is described and not served", method, path)
			}
		}
	}
}

// concrete replaces each path variable with a value that is valid for all of them.
func concrete(path string) string {
	segments := strings.Split(path, "/")
	for i, s := range segments {
		if strings.HasPrefix(s, "{") {
			segments[i] = "1"
		}
	}
	return strings.Join(segments, "/")
}

// Handlers recognize every documented body field, at any depth.
func TestOpenAPIMembersAreThoseRead(t *testing.T) {
	t.Parallel()
	d := readDocument(t)
	s, _ := newTestServer(t, Config{})
	for _, r := range routes {
		schema := d.at(d.operation(r.method, r.path), "requestBody", "content", "application/json", "schema")
		if schema == nil {
			continue
		}
		send := func(body string) string {
			w := do(s, r.method, concrete(r.path), body)
			var e struct{ Code string }
			if w.Code >= 400 && json.Unmarshal(w.Body.Bytes(), &e) != nil {
				t.Errorf("%s: %s", body, w.Body)
			}
			return e.Code
		}
		d.eachMember(schema, "%s", 0, func(body, name string) {
			if code := send(body); strings.HasPrefix(code, "unknown_field") || strings.HasPrefix(code, "unknown_option") {
				t.Errorf("%s %s with %s: %s is described and answered %s", r.method, r.path, body, name, code)
			}
		})
		if code := send(`{"nosuch":1}`); code != "unknown_field" {
			t.Errorf(`%s %s {"nosuch":1}: code %q, want unknown_field`, r.method, r.path, code)
		}
	}
}

// eachMember calls f for each field in a schema, with a body that contains that field.
func (d described) eachMember(schema any, around string, depth int, f func(body, name string)) {
	if depth > 8 { // schemas can be recursive
		return
	}
	rules, _ := d.follow(schema).(map[string]any)
	for _, keyword := range []string{"oneOf", "anyOf", "allOf"} {
		list, _ := rules[keyword].([]any)
		for _, one := range list {
			d.eachMember(one, around, depth+1, f)
		}
	}
	if items := rules["items"]; items != nil {
		d.eachMember(items, fmt.Sprintf(around, "[%s]"), depth+1, f)
	}
	properties, _ := rules["properties"].(map[string]any)
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		f(fmt.Sprintf(around, `{"`+name+`":[[]]}`), name)
		d.eachMember(properties[name], fmt.Sprintf(around, `{"`+name+`":%s}`), depth+1, f)
	}
}

// checkParameter validates a parameter as a string or, failing that, as a JSON value.
func (d described) checkParameter(p map[string]any, v string) error {
	err := d.check(p["schema"], v)
	if spelled, bad := decode([]byte(v)); err != nil && bad == nil {
		return d.check(p["schema"], spelled)
	}
	return err
}

func TestOpenAPIReferencesResolveAndComponentsAreUsed(t *testing.T) {
	t.Parallel()
	d := readDocument(t)
	used := map[string]bool{}
	var walk func(v any, at string)
	walk = func(v any, at string) {
		switch v := v.(type) {
		case []any:
			for i, e := range v {
				walk(e, fmt.Sprintf("%s/%d", at, i))
			}
		case map[string]any:
			if ref, is := v["$ref"].(string); is {
				used[ref] = true
				if _, err := d.resolve(ref); err != nil {
					t.Errorf("%s: %v", at, err)
				}
			}
			for name, e := range v {
				walk(e, at+"/"+name)
			}
		}
	}
	walk(d.root, "#")
	for _, alternative := range d.at(d.root, "security").([]any) {
		for scheme := range alternative.(map[string]any) {
			used["#/components/securitySchemes/"+scheme] = true
		}
	}
	components, _ := d.at(d.root, "components").(map[string]any)
	for kind, members := range components {
		for name := range members.(map[string]any) {
			if ref := "#/components/" + kind + "/" + name; !used[ref] {
				t.Errorf("%s is not used", ref)
			}
		}
	}
}
