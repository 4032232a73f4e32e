package queentype

import "time"

// DeadQuery selects dead letters of a queue. Nil and zero fields match everything.
type DeadQuery struct {
	Queue string
	Filter
	Group *string // empty: the default group
	IDs   []int64
	// TransactionID is the message's id.
	TransactionID []byte
	Limit, Skip   int // Limit 0: DeadLettersMax
	// Among restricts the query to these groups. Unlike nil, an empty list matches nothing.
	Among []string
	// AfterID selects the dead letters with a higher id. Unlike Skip, it does not read the others.
	AfterID int64
	// SkipCount makes a list return -1 as the total, which saves reading the later dead letters.
	SkipCount bool
	// Room is as in JobQuery.
	Room *AnswerRoom
}

// DeadLetter is a message that a group rejected or failed too often.
type DeadLetter struct {
	ID       int64 // never reused
	Queue    string
	Group    string // empty: the default group
	Failures int    // failed deliveries
	Reason   string
	DiedAt   time.Time
	// Message is the stored message. If Lost is set, it was deleted before it was
	// dead-lettered, and only Offset, Partition and PartitionID are known.
	Message StoredMessage
	Lost    bool
	LoadErr error // why the message could not be read; Lost is then set too
}

// Replayed is the result of replaying one dead letter.
type Replayed struct {
	Letter DeadLetter
	Err    error // why the replay failed
}

// ReplayPage is the result of replaying some of the dead letters that match a query.
type ReplayPage struct {
	Results []Replayed
	// Remaining counts the dead letters that match afterwards, including those that could not be
	// replayed and those that have failed again. It is -1 if counting them failed.
	Remaining int
	// Next continues the replay. It is empty after the last page.
	Next string
}

// DeadLettersMax limits the dead letters that one call lists or replays.
const DeadLettersMax = 1000
