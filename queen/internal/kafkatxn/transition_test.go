package kafkatxn

import (
	"errors"
	"fmt"
	"testing"

	"queenmq/queen/queentype"
	"queenmq/store"
)

func TestEndDecisions(t *testing.T) {
	t.Parallel()
	const current, previous = 5, 4
	for _, c := range []struct {
		v2    bool
		epoch int16
		want  string // commit and abort, in each state
	}{
		{false, current, "[end end state state retry state state retry]"},
		{true, current, "[bump bump state bump state bump state bump]"},
		{true, previous, "[fenced fenced fenced fenced retry state fenced retry]"},
		{false, previous, "[fenced fenced fenced fenced retry fenced fenced fenced]"},
		{true, 3, "[fenced fenced fenced fenced fenced fenced fenced fenced]"},
	} {
		var got []string
		for _, state := range []store.TxnState{store.TxnOngoing, store.TxnEmpty, store.TxnCompleteCommit, store.TxnCompleteAbort} {
			row := store.TxnRow{State: state, Producer: store.ProducerEpoch{ID: 1, Epoch: current}, Previous: store.ProducerEpoch{ID: 1, Epoch: previous}}
			for _, commit := range []bool{true, false} {
				got = append(got, decision(onEnd(row, queentype.TxnEnd{TxnProducer: queentype.TxnProducer{TransactionalID: "t", Producer: queentype.ProducerID{ID: 1, Epoch: c.epoch}}, Commit: commit, V2: c.v2})))
			}
		}
		if fmt.Sprint(got) != c.want {
			t.Errorf("v2 %v, epoch %d: %v, want %s", c.v2, c.epoch, got, c.want)
		}
	}
}

func decision(t transition, err error) string {
	switch {
	case errors.Is(err, queentype.ErrProducerFenced):
		return "fenced"
	case errors.Is(err, queentype.ErrInvalidTxnState):
		return "state"
	case err != nil:
		return err.Error()
	case t == transition{}:
		return "retry"
	case t.bump:
		return "bump"
	default:
		return "end"
	}
}
