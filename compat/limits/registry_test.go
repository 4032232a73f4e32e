//go:build release && linux

package limits

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	"queenmq/compat/internal/harness"
)

// Many clients at once send schemas just within the limits, and far beyond them. A busy registry may ask the former to retry.
func TestLargeSchemasStayUnderTheMemoryCap(t *testing.T) {
	t.Parallel()
	p := cappedBroker(t)
	numbered := func(n int, pattern string) string {
		var text strings.Builder
		for i := range n {
			fmt.Fprintf(&text, pattern, 20_000+i)
		}
		return text.String()
	}
	for _, c := range []struct {
		schemaType, text string
		want             int
	}{
		{"AVRO", `{"type":"record","name":"R","fields":[` + numbered(45_000, `{"name":"f%d","type":"int"},`) + `{"name":"OWN","type":"int","default":0}]}`, 200},
		{"PROTOBUF", `syntax = "proto3"; message M {` + numbered(24_000, "int32 f%d = %[1]d;") + "int32 OWN = 1; }", 200},
		{"JSON", `{"properties":{` + numbered(45_000, `"f%d":{"type":"string"},`) + `"a":{}},"title":"OWN"}`, 200},
		{"JSON", `{"title":"OWN` + strings.Repeat("<", 2_000_000) + `"}`, 200},
		{"AVRO", "[" + strings.Repeat("{},", 600_000) + "{}]", 422},
		{"JSON", strings.Repeat(`{"not":`, 250_000), 422},
		{"PROTOBUF", strings.Repeat("message M {", 150_000), 422},
	} {
		var wg sync.WaitGroup
		for i := range 12 {
			wg.Go(func() {
				text, _ := json.Marshal(strings.Replace(c.text, "OWN", fmt.Sprint("own", i/10), 1))
				body := fmt.Sprintf(`{"schemaType":%q,"schema":%s}`, c.schemaType, strings.ReplaceAll(string(text), `\u003c`, "<"))
				url := fmt.Sprintf("http://%s/registry/subjects/%d-%d/versions", p.HTTP, len(c.text), i%10)
				res, err := http.Post(url, "application/json", strings.NewReader(body))
				if err != nil {
					t.Error(err)
					return
				}
				defer res.Body.Close()
				if got, _ := io.ReadAll(res.Body); res.StatusCode != c.want && (c.want != http.StatusOK || res.StatusCode != http.StatusServiceUnavailable) {
					t.Errorf("%.40s: %s %.300s", c.text, res.Status, got)
				}
			})
		}
		wg.Wait()
		_, peak := harness.ResidentMB(t, p.PID())
		t.Logf("%.30s: peak resident memory: %d MB", c.text, peak)
	}
	var subjects []string
	harness.Call(t.Context(), t, p, "GET", "/registry/subjects", nil, &subjects, http.StatusOK)
	if len(subjects) < 4 {
		t.Errorf("only %q were registered", subjects)
	}
}
