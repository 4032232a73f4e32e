package chaos

import (
	"math"

	"github.com/anishathalye/porcupine"
)

// nowhere is the offset of a message that is not stored.
const nowhere = int64(-1)

// idRegister models one id in one partition as a write-once register: the message is stored once,
// and every later response gives that offset. An operation's input is the message's offset in the
// final log. Its output is the Write.
var idRegister = porcupine.Model{
	Init: func() any { return nowhere },
	Step: func(state, input, output any) (bool, any) {
		at, w := state.(int64), output.(Write)
		switch w.Outcome {
		case Stored:
			return at == nowhere, w.Offset
		case Duplicate:
			return at == w.Offset, at
		case Unknown: // the attempt may have stored the message at any time
			if at == nowhere {
				return true, input
			}
			return true, at
		default:
			return true, at
		}
	},
	Equal: func(a, b any) bool { return a.(int64) == b.(int64) },
}

// register checks that the responses for each id are linearizable under idRegister. This overlaps
// with writes, names and order, but uses a generic search and so cross-checks their logic.
func (c *checker) register(ms []*message) {
	for _, m := range ms {
		if ops := operations(m); len(ops) > 0 && !porcupine.CheckOperations(idRegister, ops) {
			c.violation("no order: the responses for %s are not linearizable as a write-once register", m)
		}
	}
}

// operations converts a message's attempts to Porcupine operations. An attempt with an unknown
// outcome may take effect at any time after its start, so the earliest one represents them all.
func operations(m *message) (ops []porcupine.Operation) {
	at := nowhere
	if len(m.at) > 0 {
		at = m.at[0]
	}
	var unknown *porcupine.Operation
	for i, w := range m.attempts {
		op := porcupine.Operation{ClientId: i, Input: at, Output: w, Call: int64(w.Start), Return: int64(w.End)}
		switch w.Outcome {
		case Failed:
		case Unknown:
			op.Return = math.MaxInt64
			if unknown == nil || op.Call < unknown.Call {
				unknown = &op
			}
		default:
			ops = append(ops, op)
		}
	}
	if unknown != nil {
		ops = append(ops, *unknown)
	}
	return ops
}
