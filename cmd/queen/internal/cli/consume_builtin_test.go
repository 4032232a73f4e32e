//go:build long

package cli

import (
	"encoding/json"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"

	"queenmq/queen/client"
	"queenmq/queen/queentest"
)

// behindLoginProxy publishes a broker with TLS, a login and a path. It returns the flags that reach it.
func behindLoginProxy(t *testing.T, broker string) []string {
	target, _ := url.Parse(broker)
	forward := http.StripPrefix("/queen", &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(target)
		r.Out.Header.Del("Authorization")
	}})
	proxy := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != "SECRET" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	ca := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: proxy.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("QUEEN_USER", "ann")
	t.Setenv("QUEEN_PASSWORD", "SECRET")
	return []string{"--url", proxy.URL + "/queen", "--ca", ca}
}

func TestConsumeDecodesWithTheBuiltInRegistry(t *testing.T) {
	broker := queentest.Start(t, queentest.Topic("t", 1)).HTTPURL()
	c, _ := client.New(client.Config{URL: broker})
	defer c.Close()
	type object = map[string]any
	post := func(path string, request object) (response struct{ GUID uuid.UUID }) {
		body, _ := json.Marshal(request)
		body, err := c.Do(t.Context(), "POST", path, body)
		if err != nil {
			t.Fatal(err)
		}
		_ = json.Unmarshal(body, &response) // a push returns an array
		return response
	}
	post("/registry/subjects/t-key/import", object{"id": 1, "schema": `"string"`})
	post("/registry/subjects/a%2Fb.proto/versions", object{"schemaType": "PROTOBUF", "schema": `syntax = "proto3"; enum E { X = 0; Y = 1; }`})
	guid := post("/registry/subjects/t-value/versions", object{
		"schemaType": "PROTOBUF", "schema": `syntax = "proto3"; import "a/b.proto"; message A {} message B { E e = 1; }`,
		"references": []object{{"name": "a/b.proto", "subject": "a/b.proto", "version": 1}},
	}).GUID
	headers := []object{
		{"key": "__value_schema_id", "value": "replaced"},
		{"key": "__key_schema_id", "value": "\x00\x00\x00\x00\x01"},
		{"key": "__value_schema_id", "valueBase64": slices.Concat([]byte{1}, guid[:], []byte{2, 2})},
	}
	post("/api/v1/push", object{"items": []object{
		{"queue": "t", "key": "\x02k", "dataBase64": []byte{8, 1}, "headers": headers},
		{"queue": "t", "dataBase64": "", "headers": headers},
		{"queue": "t", "dataBase64": []byte("x"), "headers": headers[:1]},
		{"queue": "t", "dataBase64": []byte{0, 0, 0, 0, 9}},
	}})
	if page, err := c.Do(t.Context(), "GET", "/console/topic?topic=t", nil); !strings.Contains(string(page), "id 1, Avro") {
		t.Errorf("the broker's console does not use the same registry: %v", err)
	}

	consume := append([]string{"consume", "t", "-o", "json"}, behindLoginProxy(t, broker)...)
	for flag, missing := range map[string]string{"--decode": "name it with --schema-registry", "--schema-registry=" + broker + "/registry": "does not have this schema"} {
		code, out, log := runQueen(append(consume, flag)...)
		for _, want := range []string{
			`"keySchemaId":1,"keyFormat":"Avro","keyDecoded":"k","valueSchemaGuid":"` + guid.String() + `","valueFormat":"Protobuf","valueDecoded":{"e":"Y"}}`,
			`"valueDecoded":{"e":"X"}`, `"valueError":"the schema header is neither`, missing + `"}`,
		} {
			if code != 0 || !strings.Contains(out, want) || strings.Count(log, "printing bytes") != 2 {
				t.Errorf("%s: code %d, want %s in:\n%s%s", flag, code, want, out, log)
			}
		}
	}
	if code, out, log := runQueen(consume...); code != 0 || strings.Contains(out, "Schema") || log != "" {
		t.Errorf("without a flag: code %d\n%s%s", code, out, log)
	}
}
