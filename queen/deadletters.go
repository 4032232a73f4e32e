package queen

import (
	"queenmq/queen/internal/deadletter"
	"queenmq/queen/queentype"
)

// Package [queentype] documents the fields and methods of these types.
type (
	DeadQuery  = queentype.DeadQuery
	DeadLetter = queentype.DeadLetter
	Replayed   = queentype.Replayed
	ReplayPage = queentype.ReplayPage
)

// DeadLettersMax limits the dead letters that one call lists or replays.
const DeadLettersMax = deadletter.DeadLettersMax
