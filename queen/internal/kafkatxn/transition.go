package kafkatxn

import (
	"cmp"
	"fmt"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// transition is a change to a transactional id. The zero value changes nothing: the request
// is a retry of one that succeeded.
type transition struct {
	state        store.TxnState
	outcome      outcome       // of the open transaction, if there is one
	bump         bool          // raise the epoch
	keepPrevious bool          // with bump: let the old epoch retry its request
	timeout      time.Duration // the new timeout; 0 keeps it
}

// onInit decides an InitProducerId request for a known id.
func onInit(row store.TxnRow, p queentype.TxnProducer, timeout time.Duration) (transition, error) {
	t := transition{state: store.TxnEmpty, outcome: fenced, bump: true, timeout: timeout}
	switch sender := txnRef(p).Producer; {
	case sender.ID < 0: // a new instance takes over
		return t, nil
	case sender == row.Producer:
		t.outcome, t.keepPrevious = aborted, true
		return t, nil
	case sender == row.Previous:
		return transition{}, nil
	default:
		return transition{}, dbcall.TxnError(store.TxnFenced, txnRef(p))
	}
}

// onEnd decides an EndTxn request.
func onEnd(row store.TxnRow, r queentype.TxnEnd) (transition, error) {
	t := transition{state: store.TxnCompleteAbort, outcome: aborted, bump: r.V2, keepPrevious: true}
	if r.Commit {
		t.state, t.outcome = store.TxnCompleteCommit, committed
	}
	switch sender := txnRef(r.TxnProducer).Producer; {
	case sender.ID < 0 || sender.ID != row.Producer.ID && sender.ID != row.Previous.ID:
		return transition{}, dbcall.TxnError(store.TxnWrongProducer, txnRef(r.TxnProducer))
	case sender == row.Previous && row.State == t.state && (r.V2 || r.Commit):
		// A commit may be retried with an older request version, as Flink does after a restore.
		return transition{}, nil
	case sender == row.Previous && row.State == store.TxnCompleteCommit && r.V2:
		// Too late to abort.
	case sender != row.Producer:
		return transition{}, dbcall.TxnError(store.TxnFenced, txnRef(r.TxnProducer))
	case !r.V2 && r.Serial != 0 && r.Serial < row.Serial:
		// The request may be a delayed one for an earlier transaction. Only a live client retries.
		return transition{}, queentype.ErrTxnChanged
	case row.State == store.TxnOngoing, r.V2 && !r.Commit:
		return t, nil
	case !r.V2 && row.State == t.state:
		return transition{}, nil
	}
	return transition{}, fmt.Errorf("%w: cannot %s %q in state %s", queentype.ErrInvalidTxnState, t.outcome, row.ID, row.State)
}

// forcedAbort ends an open transaction without its producer. Only a version 2 producer can
// recover from that.
func forcedAbort(row store.TxnRow, why outcome) transition {
	return transition{state: store.TxnCompleteAbort, outcome: why, bump: true, keepPrevious: row.V2}
}

// next returns the row after the transition.
func (t transition) next(row store.TxnRow) store.TxnRow {
	row.State, row.Timeout = t.state, cmp.Or(t.timeout, row.Timeout)
	if t.bump {
		row.Previous = store.ProducerEpoch{ID: -1, Epoch: -1}
		if t.keepPrevious {
			row.Previous = row.Producer
		}
		row.Producer.Epoch++
	}
	return row
}
