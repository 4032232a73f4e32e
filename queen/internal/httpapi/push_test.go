package httpapi

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

type pushedJSON struct {
	Index     int     `json:"index"`
	MessageID *string `json:"message_id"`
	ID        *string `json:"transaction_id"`
	Partition string  `json:"partition"`
	Status    string  `json:"status"`
	Offset    *int64  `json:"offset"`
	Error     string  `json:"error"`
	Code      string  `json:"code"`
}

func push(t *testing.T, s *Server, body string) []pushedJSON {
	t.Helper()
	w := do(s, "POST", "/api/v1/push", body)
	if w.Code != http.StatusCreated {
		t.Fatalf("push: %d %s", w.Code, w.Body)
	}
	var got []pushedJSON
	if err := json.Unmarshal(w.Body.Bytes(), &got); err != nil {
		t.Fatalf("%v: %s", err, w.Body)
	}
	return got
}

// pushInPart returns the results of a push in which some items fail.
func pushInPart(t *testing.T, s *Server, body string) []pushedJSON {
	t.Helper()
	w := do(s, "POST", "/api/v1/push", body)
	var got struct {
		Code  string
		Items []pushedJSON
	}
	if err := json.Unmarshal(w.Body.Bytes(), &got); err != nil || w.Code != http.StatusUnprocessableEntity || got.Code != "items_failed" {
		t.Fatalf("push: %d %s", w.Code, w.Body)
	}
	return got.Items
}

func item(members string) string { return `{"items":[{"queue":"q",` + members + `}]}` }

func TestPushRefusesABodyOfTheWrongForm(t *testing.T) {
	t.Parallel()
	deep := strings.Repeat("[", 1001) + strings.Repeat("]", 1001)
	for name, tc := range map[string]struct {
		body string
		code string
		has  string
	}{
		"empty":               {" ", "bad_json", "body: a value was expected"},
		"not an object":       {`[]`, "invalid_request", "body: must be an object"},
		"no items":            {`{}`, "invalid_request", `"items" is missing`},
		"items twice":         {`{"items":[],"items":[]}`, "invalid_request", "items: is given twice"},
		"items of a type":     {`{"items":{}}`, "invalid_request", "items: must be an array"},
		"items null":          {`{"items":null}`, "invalid_request", "items: must be an array"},
		"another member":      {`{"items":[],"x":1}`, "unknown_field", "x: is not recognized"},
		"text behind":         {`{"items":[]} x`, "bad_json", "at byte 13"},
		"cut":                 {`{"items":[{"queue":"q","payload":`, "bad_json", "items[0].payload"},
		"cut string":          {`{"items":[{"queue":"q`, "bad_json", "items[0].queue: unterminated string"},
		"single quotes":       {`{'items':[]}`, "bad_json", "field name"},
		"comma behind":        {`{"items":[1,]}`, "bad_json", "items[1]"},
		"NaN":                 {item(`"payload":NaN`), "bad_json", "items[0].payload"},
		"leading zero":        {item(`"payload":01`), "bad_json", "',' or '}'"},
		"bare dot":            {item(`"payload":1.`), "bad_json", "a digit"},
		"bare exponent":       {item(`"payload":1e`), "bad_json", "a digit"},
		"plus":                {item(`"payload":+1`), "bad_json", "a value"},
		"minus alone":         {item(`"payload":-`), "bad_json", "a value"},
		"control in string":   {item("\"payload\":\"a\nb\""), "bad_json", "control character"},
		"NUL in string":       {item("\"payload\":\"a\x00b\""), "bad_json", "control character"},
		"unknown escape":      {item(`"payload":"\x"`), "bad_json", "unknown escape"},
		"bad hex":             {item(`"payload":"\u00g0"`), "bad_json", "hexadecimal"},
		"invalid UTF-8":       {item("\"payload\":\"\xff\""), "bad_json", "invalid UTF-8 at byte 34"},
		"overlong UTF-8":      {item("\"payload\":\"\xc0\x80\""), "bad_json", "invalid UTF-8"},
		"surrogate in UTF-8":  {item("\"payload\":\"\xed\xa0\x80\""), "bad_json", "invalid UTF-8"},
		"deep":                {item(`"payload":` + deep), "bad_json", "items[0].payload"},
		"deep in what no one": {`{"x":` + deep + `}`, "bad_json", "nested deeper than 1000"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := serverOn(noEngine{}, Config{})
			w := do(s, "POST", "/api/v1/push", tc.body)
			var got struct{ Error, Code, RequestID string }
			if err := json.Unmarshal(w.Body.Bytes(), &got); err != nil {
				t.Fatalf("%v: %s", err, w.Body)
			}
			if w.Code != 400 || got.Code != tc.code || !strings.Contains(got.Error, tc.has) {
				t.Errorf("%d %s, want 400 %s with %q", w.Code, w.Body, tc.code, tc.has)
			}
		})
	}
}

func TestPushKeepsEveryIDOfTheContract(t *testing.T) {
	t.Parallel()
	s, e := newTestServer(t, Config{})
	f := func(member, want string) {
		t.Helper()
		e.deleteQueues(t)
		got := push(t, s, item(`"payload":1,`+member))
		if got[0].Status != "queued" {
			t.Fatalf("%.60s: %+v", member, got[0])
		}
		if stored := string(e.messages(t, "q", "")[0].TransactionID); stored != want {
			t.Errorf("%.60s: stored as %.60q", member, stored)
		}
		if again := push(t, s, item(`"payload":1,`+member)); again[0].Status != "duplicate" {
			t.Errorf("%.60s: again: %+v", member, again[0])
		}
	}
	longest := strings.Repeat("x", 65_535)
	f(`"transactionId":"`+longest+`"`, longest)
	f(`"transactionId":"\u0000"`, "\x00")
	f(`"transactionId":"\ud83d\ude00 \u00e9\/\"\\\b\f\n\r\t"`, "😀 é/\"\\\b\f\n\r\t")
	f(`"transactionId":"😀"`, "😀")
	f(`"transactionIdBase64":"//8="`, "\xff\xff")
	f(`"\u0074ransactionId":"escaped name"`, "escaped name")
}

// failingPush fails the messages whose value contains marker, and stores the others.
type failingPush struct {
	localEngine
	marker string
	err    error
}

func (e *failingPush) Push(ctx context.Context, msgs []queentype.Message) (out []queentype.Pushed) {
	for _, m := range msgs {
		if strings.Contains(string(m.Value), e.marker) {
			out = append(out, queentype.Pushed{Status: queentype.Failed, Offset: -1, Err: e.err})
		} else {
			out = append(out, e.localEngine.Push(ctx, []queentype.Message{m})...)
		}
	}
	return out
}

func TestPushAnswers503OnlyWhereNothingIsKnown(t *testing.T) {
	t.Parallel()
	e := &failingPush{localEngine: openEngine(t), err: queentype.ErrUnavailable}
	s := serverOn(e, Config{})
	body := `{"items":[{"queue":"q","payload":1,"transactionId":"a"},{"queue":"q","payload":2,"transactionId":"b"}]}`
	w := do(s, "POST", "/api/v1/push", body)
	if w.Code != 503 || w.Header().Get("Retry-After") == "" || !strings.Contains(w.Body.String(), `"code":"unavailable","requestId":"r","items":[{"index":0`) {
		t.Fatalf("database away: %d %v %s", w.Code, w.Header(), w.Body)
	}
	e.marker, e.err = "poison", queentype.ErrOutcomeUnknown
	if got := push(t, s, body); got[0].Status != "queued" || got[1].Status != "queued" {
		t.Fatalf("the failed push poisoned its ids: %+v", got)
	}

	got := pushInPart(t, s, `{"items":[{"queue":"q","payload":"poison","transactionId":"c"},{"queue":"q","payload":3,"transactionId":"d"}]}`)
	if got[0].Status != "error" || got[0].Code != "outcome_unknown" || got[1].Status != "queued" {
		t.Errorf("one of two: %+v", got)
	}
	if *got[0].ID != "c" {
		t.Errorf("a failed item does not say which: %+v", got[0])
	}
	got = pushInPart(t, s, `{"items":[{"queue":"q","payload":"poison"},{"queue":"q"}]}`)
	if got[0].Code != "outcome_unknown" || got[1].Code != "invalid_request" {
		t.Errorf("a refusal is a definite outcome: %+v", got)
	}
	if w := do(s, "POST", "/api/v1/push", `{"items":[{"queue":"q","payload":"poison"}]}`); w.Code != 503 {
		t.Errorf("the only item's outcome is unknown: %d", w.Code)
	}
}

func TestPushStaysADuplicateAfterTheOriginalWasConsumed(t *testing.T) {
	t.Parallel()
	s, e := newTestServer(t, Config{})
	clock := storetest.NewClock(t, e.db)
	first := push(t, s, item(`"payload":1,"transactionId":"a"`))
	if w := do(s, "GET", "/api/v1/pop/queue/q?autoAck=true", ""); w.Code != 200 {
		t.Fatal(w.Code)
	}
	again := push(t, s, item(`"payload":1,"transactionId":"a"`))
	if again[0].Status != "duplicate" || *again[0].MessageID != *first[0].MessageID || *again[0].Offset != 0 {
		t.Errorf("%+v", again)
	}
	clock.Advance(3601 * time.Second)
	if later := push(t, s, item(`"payload":1,"transactionId":"a"`)); later[0].Status != "queued" {
		t.Errorf("after the window: %+v", later)
	}
}

func TestPushToAFixedQueueRefusesAnUnknownPartition(t *testing.T) {
	t.Parallel()
	s, e := newTestServer(t, Config{})
	_, err := e.CreateQueue(t.Context(), queentype.NewQueue{Name: "t", Partitions: 1, Options: queentype.TopicOptions()})
	must(t, err)
	w := do(s, "POST", "/api/v1/push", `{"items":[{"queue":"t","partition":"x","payload":1}]}`)
	if w.Code != 400 || !strings.Contains(w.Body.String(), `"code":"unknown_partition"`) {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}

func TestTransactionWithARejectedMessageHasAnErrorStatus(t *testing.T) {
	t.Parallel()
	s, e := newTestServer(t, Config{})
	_, err := e.CreateQueue(t.Context(), queentype.NewQueue{Name: "t", Partitions: 1, Options: queentype.TopicOptions()})
	must(t, err)
	for members, want := range map[string]string{
		`"partition":"x","payload":1`:                    "400 bad_request unknown_partition 1",
		`"payload":"` + strings.Repeat("x", 2<<20) + `"`: "413 payload_too_large message_too_large 1",
	} {
		w := do(s, "POST", "/api/v1/transaction", `{"operations":[{"type":"push","items":[{"queue":"t","payload":1},{"queue":"t",`+members+`}]}]}`)
		var got struct {
			Reason, Code string
			FailedIndex  int
		}
		must(t, json.Unmarshal(w.Body.Bytes(), &got))
		if fmt.Sprint(w.Code, " ", got.Reason, " ", got.Code, " ", got.FailedIndex) != want {
			t.Errorf("%d %s, want %s", w.Code, w.Body, want)
		}
	}
}

func TestPushBoundsItsItems(t *testing.T) {
	t.Parallel()
	s, e := newTestServer(t, Config{PushItemsMax: 3})
	body := func(n int) string {
		return `{"items":[` + strings.Repeat(`{"queue":"q","payload":1},`, n-1) + `{"queue":"q","payload":1}]}`
	}
	if got := push(t, s, body(3)); len(got) != 3 {
		t.Fatalf("%d outcomes", len(got))
	}
	if w := do(s, "POST", "/api/v1/push", body(4)); w.Code != 413 || !strings.Contains(w.Body.String(), "too_many_items") {
		t.Errorf("%d %s", w.Code, w.Body)
	}
	if n := e.stored(t)["q"]; n != 3 {
		t.Errorf("%d stored", n)
	}
}
