package queen

import (
	"queenmq/queen/internal/timer"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// The package that defines each type documents its fields and methods.
type (
	TimerOp      = queentype.TimerOp
	TimerStatus  = queentype.TimerStatus
	TimerResult  = queentype.TimerResult
	TimerRepeat  = queentype.TimerRepeat
	Inbound      = queentype.Inbound
	PendingTimer = queentype.PendingTimer

	// TimerCount is the number of timers of a queue.
	TimerCount = store.TimerCount
)

// The limits and outcomes of timer operations.
const (
	TimerOpsMax          = timer.TimerOpsMax // operations of a call
	TimerKeyBytesMax     = timer.TimerKeyBytesMax
	TimerPayloadBytesMax = timer.TimerPayloadBytesMax
	TimerHorizon         = timer.TimerHorizon // longest delay
	TimerPageDefault     = timer.TimerPageDefault
	TimerPageMax         = timer.TimerPageMax
	TimerCountMax        = timer.TimerCountMax // timers counted per queue
	TimerScheduled       = queentype.TimerScheduled
	TimerRescheduled     = queentype.TimerRescheduled // replaced a pending timer
	TimerUnchanged       = queentype.TimerUnchanged   // the same repeating timer was pending
	TimerCancelled       = queentype.TimerCancelled
	TimerAbsent          = queentype.TimerAbsent // nothing to cancel: the timer never existed or has fired
)
