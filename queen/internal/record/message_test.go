package record

import (
	"testing"

	"queenmq/queen/queentype"
)

// A cloned message shares no memory with its segment.
func TestClonedMessageSharesNoMemory(t *testing.T) {
	t.Parallel()
	text := []byte("id key value header")
	m := queentype.StoredMessage{TransactionID: text[:2], Key: text[3:6], Value: text[7:12], Headers: []queentype.Header{{Key: "h", Value: text[13:]}, {Key: "null"}}}
	own := CloneMessage(m)
	clear(text)
	if string(own.TransactionID) != "id" || string(own.Key) != "key" || string(own.Value) != "value" || string(own.Headers[0].Value) != "header" {
		t.Errorf("the clone changed with its source: %+v", own)
	}
	if own.Headers[1].Value != nil || CloneMessage(queentype.StoredMessage{}).Value != nil {
		t.Error("null became empty")
	}
	if n := MessageSize(&own); n != 2+3+5+1+6+4+2*queentype.HeaderOverhead {
		t.Errorf("MessageSize is %d", n)
	}
}
