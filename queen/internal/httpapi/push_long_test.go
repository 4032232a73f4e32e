//go:build long

package httpapi

import (
	"fmt"
	"strings"
	"testing"
)

func TestPushRefusesAnItemAlone(t *testing.T) {
	t.Parallel()
	s, e := newTestServer(t, Config{})
	long := strings.Repeat("x", 65_536)
	for name, tc := range map[string]struct{ item, code, has string }{
		"no object":            {`1`, "invalid_request", "must be an object"},
		"array":                {`[{"queue":"q"}]`, "invalid_request", "must be an object"},
		"no queue":             {`{"payload":1}`, "invalid_request", "queue is missing"},
		"queue null":           {`{"queue":null,"payload":1}`, "invalid_request", "queue: must be a string"},
		"queue number":         {`{"queue":7,"payload":1}`, "invalid_request", "queue: must be a string"},
		"queue twice":          {`{"queue":"q","queue":"r","payload":1}`, "invalid_request", "queue: conflicts with an earlier field"},
		"queue with NUL":       {`{"queue":"\u0000","payload":1}`, "invalid_name", "control"},
		"queue half surrogate": {`{"queue":"\ud800","payload":1}`, "invalid_request", "surrogate"},
		"long queue":           {`{"queue":"` + strings.Repeat("q", 250) + `","payload":1}`, "invalid_name", "249"},
		"partition empty":      {`{"queue":"q","partition":"","payload":1}`, "invalid_name", "partition: is empty"},
		"partition number":     {`{"queue":"q","partition":3.5,"payload":1}`, "invalid_request", "partition: must be a string"},
		"no payload":           {`{"queue":"q"}`, "invalid_request", "is missing"},
		"payload and data":     {`{"queue":"q","payload":1,"data":2}`, "invalid_request", "data: conflicts with an earlier field"},
		"data and tombstone":   {`{"queue":"q","data":1,"tombstone":true}`, "invalid_request", "tombstone: conflicts with an earlier field"},
		"data and base64":      {`{"queue":"q","dataBase64":"","data":[1,{"a":2}]}`, "invalid_request", "data: conflicts with an earlier field"},
		"tombstone false":      {`{"queue":"q","tombstone":false}`, "invalid_request", "must be true"},
		"bad base64":           {`{"queue":"q","dataBase64":"a"}`, "invalid_request", "is not base64"},
		"loose base64":         {`{"queue":"q","dataBase64":"/x=="}`, "invalid_request", "is not base64"},
		"base64 number":        {`{"queue":"q","dataBase64":1}`, "invalid_request", "must be a string"},
		"id empty":             {`{"queue":"q","payload":1,"transactionId":""}`, "invalid_transaction_id", "is empty"},
		"id empty base64":      {`{"queue":"q","payload":1,"transactionIdBase64":""}`, "invalid_transaction_id", "is empty"},
		"id too long":          {`{"queue":"q","payload":1,"transactionId":"` + long + `"}`, "invalid_transaction_id", "65536"},
		"id number":            {`{"queue":"q","payload":1,"transactionId":7.0}`, "invalid_request", "must be a string"},
		"id object":            {`{"queue":"q","payload":1,"transactionId":{"a":[1]}}`, "invalid_request", "must be a string"},
		"id half surrogate":    {`{"queue":"q","payload":1,"transactionId":"a\udc00"}`, "invalid_request", "surrogate"},
		"two ids":              {`{"queue":"q","payload":1,"transactionId":"a","transactionIdBase64":"YQ=="}`, "invalid_request", "conflicts with an earlier field"},
		"misspelt id":          {`{"queue":"q","payload":1,"transactionID":"a"}`, "unknown_field", "transactionID: is not recognized"},
		"case counts":          {`{"Queue":"q","payload":1}`, "unknown_field", "Queue"},
		"key number":           {`{"queue":"q","payload":1,"key":1e3}`, "invalid_request", "key: must be a string"},
		"two keys":             {`{"queue":"q","payload":1,"key":"a","keyBase64":""}`, "invalid_request", "conflicts with an earlier field"},
		"headers string":       {`{"queue":"q","payload":1,"headers":"a"}`, "invalid_request", "headers: must be"},
		"header number":        {`{"queue":"q","payload":1,"headers":{"a":1.5,"b":"c"}}`, "invalid_request", "headers.a: must be a string"},
		"header pair":          {`{"queue":"q","payload":1,"headers":[{"value":"b"}]}`, "invalid_request", "headers[0]: key is missing"},
		"header pair twice":    {`{"queue":"q","payload":1,"headers":[{"key":"a","value":"b","valueBase64":""}]}`, "invalid_request", "conflicts with an earlier field"},
		"header pair more":     {`{"queue":"q","payload":1,"headers":[{"key":"a","x":1},2]}`, "unknown_field", "headers[0].x"},
		"trace number":         {`{"queue":"q","payload":1,"traceId":1.5}`, "invalid_request", "traceId: must be a string"},
	} {
		t.Run(name, func(t *testing.T) {
			e.deleteQueues(t)
			got := pushInPart(t, s, `{"items":[{"queue":"ok","payload":1},`+tc.item+`,{"queue":"ok","payload":2}]}`)
			if len(got) != 3 || got[0].Status != "queued" || got[2].Status != "queued" || *got[2].Offset != 1 {
				t.Fatalf("the neighbours: %+v", got)
			}
			bad := got[1]
			if bad.Index != 1 || bad.Status != "error" || bad.Code != tc.code || !strings.HasPrefix(bad.Error, "items[1]") || !strings.Contains(bad.Error, tc.has) {
				t.Errorf("%+v, want %s with %q", bad, tc.code, tc.has)
			}
			if bad.MessageID != nil || bad.Offset != nil {
				t.Errorf("a refused item has an id or an offset: %+v", bad)
			}
			if stored := e.stored(t); len(stored) != 1 || stored["ok"] != 2 {
				t.Error("the refused item left something behind")
			}
			if w := do(s, "POST", "/api/v1/push", `{"items":[`+tc.item+`]}`); w.Code != 400 || !valid(w.Body.Bytes()) || !strings.HasPrefix(w.Body.String(), `{"error":"items[0]`) {
				t.Errorf("alone: %d %s", w.Code, w.Body)
			}
		})
	}
}

func TestPushTenThousandItemsKeepTheirOrder(t *testing.T) {
	t.Parallel()
	s, _ := newTestServer(t, Config{})
	var b strings.Builder
	b.WriteString(`{"items":[`)
	for i := range 10_000 {
		if i > 0 {
			b.WriteByte(',')
		}
		fmt.Fprintf(&b, `{"queue":"q","payload":{"n":%d},"transactionId":"t%d"}`, i, i%9_999)
	}
	b.WriteString(`]}`)
	got := push(t, s, b.String())
	for i, o := range got[:9_999] {
		if o.Index != i || o.Status != "queued" || *o.Offset != int64(i) || *o.ID != fmt.Sprintf("t%d", i) {
			t.Fatalf("item %d: %+v", i, o)
		}
	}
	if last := got[9_999]; last.Status != "duplicate" || *last.Offset != 0 {
		t.Errorf("the repeat: %+v", last)
	}
}
