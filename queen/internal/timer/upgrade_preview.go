package timer

import "queenmq/queen/queentype"

// RefusesFixedID reports whether a queue with a dedup window refuses a timer with a fixed id and a stored rule.
func RefusesFixedID(rule []byte, windowSeconds int) bool {
	return checkFixedID(&queentype.TimerOp{ID: []byte("id")}, rule, &queentype.QueueOptions{DedupWindowSeconds: windowSeconds}) != nil
}
