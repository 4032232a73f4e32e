//go:build long

package write_test

import (
	"bytes"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store/storetest"
)

func TestProduceRacingAnAbortStaysHidden(t *testing.T) {
	t.Parallel()
	e := openTopic(t)
	coordinator := enginetest.Open(t, storetest.Open(t, e.DB))
	for _, produceFirst := range []bool{true, false} {
		q := newTopic(t, e)
		p := q.producer("p", false)
		p.e = coordinator
		wantErr(t, p.add(0), nil)
		item := p.item(0, "x")
		produce, end := func() error { return q.append(item) }, func() error { return p.tryEnd(abort) }
		if produceFirst {
			wantErr(t, errors.Join(q.race(func() {}, produce, end)...), nil)
		} else {
			wantErr(t, q.race(func() {}, end, produce)[1], queentype.ErrInvalidTxnState)
		}
		wantErr(t, q.append(q.plain("after")), nil)
		q.wantVisible("[after]")
	}
}

func TestLostResponsesOfKafkaTransactionsTakeEffectOnce(t *testing.T) {
	t.Parallel()
	var lose atomic.Int64 // counts down the calls that name the transactional id
	db := storetest.Intercept(t, storetest.Isolated(t), func(request []byte) bool {
		return !bytes.Contains(request, []byte("unlucky")) || lose.Add(-1) != 0
	})
	q := newTopic(t, enginetest.Open(t, db))
	lose.Store(2)
	p := q.producer("unlucky", true)
	for _, call := range []int64{1, 2, 3, 5} { // add, append, offsets, end
		lose.Store(call)
		wantErr(t, p.send(0, fmt.Sprint(call)).sendOffset(q.at(0), call), nil)
		p.end(commit)
		equal(t, "a response was lost", lose.Load() <= 0, "true")
	}
	equal(t, "epoch and log end", []any{p.Producer.Epoch, q.partition(0).Watermarks().Next}, "[4 8]")
	q.wantVisible("[1 2 3 5]")
}
