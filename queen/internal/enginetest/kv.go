package enginetest

import (
	"testing"

	"queenmq/queen/queentype"
)

// MustKV runs one key-value operation and fails the test on an error.
func (e *Broker) MustKV(t *testing.T, o queentype.KVOp) queentype.KVResult {
	t.Helper()
	got, err := e.KV(t.Context(), []queentype.KVOp{o})
	if err != nil {
		t.Fatal(err)
	}
	return got.Results[0]
}
