package record

import (
	"errors"
	"testing"

	"queenmq/queen/queentype"
)

func TestAdmitReturnsTheFirstBrokenRule(t *testing.T) {
	t.Parallel()
	const many = queentype.HeadersMax + 1
	for facts, want := range map[MessageFacts]error{
		{}: nil,
		{Bytes: 10, Headers: queentype.HeadersMax}: nil,
		{Bytes: 11}:                               queentype.ErrTooLarge,
		{Bytes: 11, Keyless: true}:                queentype.ErrInvalidRecord,
		{Bytes: 11, Keyless: true, Headers: many}: queentype.ErrTooManyHeaders,
	} {
		for _, facts.Queue = range []string{"", "q"} {
			if err := Admit(Admission{BytesMax: 10, Compacted: true}, facts); !errors.Is(err, want) {
				t.Errorf("%+v: %v, want %v", facts, err, want)
			}
		}
	}
}
