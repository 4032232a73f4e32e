package write_test

import (
	"errors"
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
)

// A redirect must not block the shutdown of the engine.
func TestRedirectEndsWithTheEngine(t *testing.T) {
	t.Parallel()
	e := enginetest.Open(t, enginetest.OpenNamed(t))
	if err := e.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	enginetest.StopBackends(t, e)
	pending := e.Writer.Redirect("t", enginetest.KafkaBatch(t, 1))
	if _, err := pending.Result(t.Context()); !errors.Is(err, queentype.ErrUnavailable) {
		t.Errorf("%v, want ErrUnavailable", err)
	}
}
