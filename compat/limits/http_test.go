//go:build release && linux

package limits

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"queenmq/compat/internal/harness"
)

// jsonList is a body in which element can be repeated, separated by commas.
type jsonList struct{ where, prefix, element, suffix string }

type openAPI map[string]any

// at follows a path through nested objects, and resolves $ref. It returns nil for a missing path.
func (doc openAPI) at(node any, path ...string) map[string]any {
	object, _ := node.(map[string]any)
	if ref, ok := object["$ref"].(string); ok {
		object = doc.at(map[string]any(doc), strings.Split(ref, "/")[1:]...)
	}
	if len(path) == 0 {
		return object
	}
	return doc.at(object[path[0]], path[1:]...)
}

func items(v any) []any {
	list, _ := v.([]any)
	return list
}

func hasType(schema map[string]any, name string) bool {
	return schema["type"] == name || slices.Contains(items(schema["type"]), any(name))
}

// required returns the smallest values of an object's required fields, as "name":value.
func (doc openAPI) required(schema map[string]any, except string) (members []string) {
	for _, name := range slices.Concat(items(schema["required"]), items(doc.at(append(items(schema["oneOf"]), nil)[0])["required"])) {
		if name != except {
			members = append(members, fmt.Sprintf("%q:%s", name, doc.smallest(doc.at(schema, "properties", name.(string)))))
		}
	}
	return members
}

// smallest returns a short value that fits a schema.
func (doc openAPI) smallest(schema map[string]any) string {
	switch {
	case schema["const"] != nil || schema["enum"] != nil:
		text, _ := json.Marshal(append(items(schema["enum"]), schema["const"])[0])
		return string(text)
	case hasType(schema, "object"):
		return "{" + strings.Join(doc.required(schema, ""), ",") + "}"
	case hasType(schema, "array"):
		return "[]"
	case hasType(schema, "string"):
		return `"1"`
	case hasType(schema, "boolean"):
		return "true"
	case schema["oneOf"] != nil:
		return doc.smallest(doc.at(items(schema["oneOf"])[0]))
	}
	return "1"
}

// lists returns every array and map that a schema allows. A list within a list comes twice: once
// as one long list, and once as many lists of moderate length.
func (doc openAPI) lists(schema map[string]any) (found []jsonList) {
	for _, choice := range items(schema["oneOf"]) {
		found = append(found, doc.lists(doc.at(choice))...)
	}
	for _, name := range slices.Sorted(maps.Keys(doc.at(schema, "properties"))) {
		before := strings.Join(append(doc.required(schema, name), fmt.Sprintf("%q:", name)), ",")
		for _, l := range doc.lists(doc.at(schema, "properties", name)) {
			found = append(found, jsonList{"." + name + l.where, "{" + before + l.prefix, l.element, l.suffix + "}"})
		}
	}
	if values := doc.at(schema, "additionalProperties"); values != nil {
		found = append(found, jsonList{"{…}", "{", `"k":` + doc.smallest(values), "}"})
	}
	if element := doc.at(schema, "items"); element != nil {
		found = append(found, jsonList{"[…]", "[", doc.smallest(element), "]"})
		for _, l := range doc.lists(element) {
			moderate := l.prefix + strings.Repeat(l.element+",", 999) + l.element + l.suffix
			found = append(found, jsonList{"[0]" + l.where, "[" + l.prefix, l.element, l.suffix + "]"})
			if len(moderate) < 1<<19 {
				found = append(found, jsonList{"[…]" + l.where, "[", moderate, "]"})
			}
		}
	}
	return found
}

// gzipped returns a body that decompresses to a little less than the given number of MiB.
func (l jsonList) gzipped(mib int) []byte {
	member := func(text string) []byte {
		var b bytes.Buffer
		w, _ := gzip.NewWriterLevel(&b, gzip.BestSpeed)
		_, _ = io.WriteString(w, text)
		_ = w.Close()
		return b.Bytes()
	}
	count := (1<<20-len(l.prefix+l.suffix))/(len(l.element)+1) - 1
	return slices.Concat(member(l.prefix+l.element), bytes.Repeat(member(strings.Repeat(","+l.element, count)), mib), member(l.suffix))
}

func send(ctx context.Context, method, url string, gzipped []byte) (status int, text string, err error) {
	req, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(gzipped))
	if err != nil {
		return 0, "", err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Content-Encoding", "gzip")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	return resp.StatusCode, fmt.Sprintf("%.200s", body), err
}

func TestOversizedHTTPListsAreRefused(t *testing.T) {
	t.Parallel()
	ctx, p := harness.Within(t, 15*time.Minute), cappedBroker(t)
	var doc openAPI
	harness.Call(ctx, t, p, "GET", "/api/v1/openapi.json", nil, &doc, http.StatusOK)
	paths, variable := doc.at(doc["paths"]), regexp.MustCompile(`\{\w+\}`)
	asEachUser(ctx, t, p, func(user string) {
		var covered []string
		for _, path := range slices.Sorted(maps.Keys(paths)) {
			url := "http://" + p.HTTP + variable.ReplaceAllString(path, "1")
			for method, operation := range doc.at(paths[path]) {
				for _, l := range doc.lists(doc.at(operation, "requestBody", "content", "application/json", "schema")) {
					covered = append(covered, path+" "+l.where)
					for _, mib := range []int{1, 64} { // the two body limits; the smaller may be within all limits
						if mib > 1 && user == superuser {
							continue // it is refused before authorization, so one user is enough
						}
						status, text, err := send(ctx, strings.ToUpper(method), url, l.gzipped(mib))
						if err != nil {
							t.Fatalf("%s %s of %d MiB from %s: %v", path, l.where, mib, user, err)
						}
						if status >= 500 || mib > 1 && status < 400 {
							t.Errorf("%s %s of %d MiB from %s: status %d, %s", path, l.where, mib, user, status, text)
						}
					}
				}
			}
		}
		for _, want := range []string{"/api/v1/transaction .requiredLeases[…]", "/api/v1/push .items[…].headers{…}", "/api/v1/kv [0].keys[…]"} {
			if !slices.Contains(covered, want) {
				t.Errorf("%s is not among the generated lists %q", want, covered)
			}
		}
	})
}
