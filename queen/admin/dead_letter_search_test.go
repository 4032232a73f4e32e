package admin

import (
	"context"
	"testing"
	"time"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

// fullReads counts the lists that count or skip dead letters, and so read more than their page.
type fullReads struct {
	Engine
	n int
}

func (e *fullReads) DeadLetters(ctx context.Context, q queentype.DeadQuery) ([]queentype.DeadLetter, int, error) {
	letters, total, err := e.Engine.DeadLetters(ctx, q)
	if total >= 0 || q.Skip > 0 {
		e.n++
	}
	return letters, total, err
}

func TestDeadLetterSearchCountsOnceAndPagesByID(t *testing.T) {
	t.Parallel()
	const n = 2*searchedAtOnce + 50
	e, ctx := enginetest.OpenStoredLog(t, storetest.Isolated(t)), t.Context()
	enginetest.DeadLetter(t, e.Broker, "q", "g", n)
	engine := &fullReads{Engine: e.Engine}
	found, err := New(Config{Engine: engine}).As(ctx, nil).SearchDeadLetters(ctx, queentype.DeadQuery{Queue: "q", Skip: 1}, "id-44", nil, time.Hour)
	e.Want([]any{len(found.IDs), found.Next, found.Total, engine.n, err}, []any{11, n, n, 1, nil})
}
