package message

import (
	"errors"
	"testing"

	"queenmq/queen/internal/model"
)

func TestAdmitReturnsTheFirstBrokenRule(t *testing.T) {
	t.Parallel()
	const many = model.HeadersMax + 1
	for facts, want := range map[Facts]error{
		{}:                                     nil,
		{Bytes: 10, Headers: model.HeadersMax}: nil,
		{Bytes: 11}:                            model.ErrTooLarge,
		{Bytes: 11, Keyless: true}:             model.ErrInvalidRecord,
		{Bytes: 11, Keyless: true, Headers: many}: model.ErrTooManyHeaders,
	} {
		for _, facts.Queue = range []string{"", "q"} {
			if err := Admit(Rules{BytesMax: 10, Compacted: true}, facts); !errors.Is(err, want) {
				t.Errorf("%+v: %v, want %v", facts, err, want)
			}
		}
	}
}
