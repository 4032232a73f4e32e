//go:build long

package httpapi

import "testing"

func TestStoredNamesRefuseUnpairedSurrogates(t *testing.T) {
	t.Parallel()
	s, _ := newTestServer(t, Config{})
	const code, text = `"code":"invalid_request"`, ": contains an unpaired surrogate"
	for _, headers := range []string{`[{"key":"a\ud800","value":"v"}]`, `{"a\ud800":"v","b":"c"}`, `{"\udc00":null}`} {
		bad := `{"queue":"q","payload":1,"headers":` + headers + `}`
		wantResponse(t, s, "POST push", `{"items":[`+bad+`,{"queue":"q","payload":2}]}`, code, text, `"status":"queued"`)
		wantResponse(t, s, "POST transaction", `{"operations":[{"type":"push","items":[`+bad+`]}]}`, code, text)
	}
	wantResponse(t, s, "POST resources/queues/t", `{"configs":{"a\ud800":"1"}}`, code, text)

	wantResponse(t, s, "POST push", item(`"payload":3,"headers":{"\ud83d\ude00\ufffd":"v"}`), `"offset":3`)
	wantResponse(t, s, "GET messages?queue=q", "", "\"key\":\"\U0001F600\uFFFD\"")
}
