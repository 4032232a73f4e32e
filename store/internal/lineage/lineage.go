// Package lineage decides which copy of a database may delete from their common object store.
// It does no I/O. A broker regularly reads the [State] from PostgreSQL and then the [Record] from
// the store, calls [State.Next], commits the new state if the old one is unchanged, and only then
// writes the new record.
//
// From the inside, a physical copy looks like a restart or a failover: each begins a generation.
// The store tells them apart, because a running source keeps raising its counter there. A database
// holds the store while the record is part of its own history. Otherwise it has lost the store,
// and deletes only the objects that it writes afterwards.
//
// Only a holder closes inherited objects, and it deletes them a delete delay later if it is still
// the holder. So a copy can delete what its source needs only if the source was silent for that
// whole delay. No step needs a conditional write: a record that is overwritten unseen is written
// again in the next round.
//
// An idle holder raises its counter too. If it wrote only in reply to another copy, an old backup
// that starts while the holder is stopped would look like a restart, and would gain authority.
package lineage

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/google/uuid"
)

// Generation is a stretch of one database's history without a restart, failover or restore.
type Generation struct {
	ID      uuid.UUID // zero for the time before generations were recorded
	Counter int64
	Began   time.Time
}

// historyMax limits the generations in a history, so that a record has a fixed size.
const historyMax = 24

// State is stored in PostgreSQL as JSON. SQL reads its first four fields.
type State struct {
	Generation uuid.UUID // marks the objects that are registered now
	Epoch      int32     // the database epoch for which this state holds
	Authority  bool      // inherited objects may be deleted
	Lost       bool      // another copy holds or claims the store

	// Disputed means that the other copy has no better claim, and must lose the store too.
	Disputed bool
	// Unverified means that the source may run a release that writes no record. See [State.Verified].
	Unverified bool
	// History has the generations of the last delete delay, oldest first. It stops when the store is lost.
	History []Generation
	// Former has the latest generations that have left History. A store may apply one of their writes late.
	Former  []Generation `json:",omitempty"`
	Renewed time.Time
	Owner   uuid.UUID // of the store's marker; an adoption changes it
	Adopted time.Time
	// Interval is the longest time between rounds in History. A copy may have a shorter delay than its source.
	Interval time.Duration
}

// Round holds the inputs of one call of [State.Next].
type Round struct {
	Now    time.Time
	Epoch  int32
	Owner  uuid.UUID
	Record Record    // zero if the store has none
	NewID  uuid.UUID // for a generation that begins in this round
	Delay  time.Duration
	// Served is the generation that this broker served before it reconnected, if that held the store.
	Served uuid.UUID
}

// Interval returns the time between rounds for a delete delay.
func Interval(delay time.Duration) time.Duration { return min(10*time.Second, delay/10) }

// settleRounds is how long a new generation waits for a running source to object. The objects that
// it inherits as closed may still be needed by the source's standbys.
const settleRounds = 6

// Upgraded returns the state of a database that has used its store without generations.
func Upgraded(owner uuid.UUID) State {
	return State{Owner: owner, Unverified: true, History: []Generation{{}}}
}

// Next returns the new state, and the record to write after its commit, or nil.
func (s State) Next(r Round) (State, *Record) {
	s.History = slices.Clone(s.History)
	adopted, recorded := s.Owner != r.Owner, r.Record.Writer()
	switch {
	case adopted:
		s = State{Owner: r.Owner, Adopted: r.Now, Authority: true}
		s.begin(r)
	case r.Served != uuid.Nil && r.Served == recorded && !r.Record.Disputed && (s.Lost || !s.Continues(r.Record)):
		// The broker has followed a failover that lost commits, so this database is the successor.
		s.History, s.Lost, s.Disputed, s.Authority = slices.Clone(r.Record.History), false, false, false
		s.begin(r)
	case s.Epoch != r.Epoch:
		s.Authority = false
		s.begin(r)
	}
	relation := s.compare(s.History, r.Record)
	if !s.Lost && relation != ahead {
		s.lose(r.NewID)
		s.Disputed = relation == tied
	}
	switch {
	case s.Disputed && relation == tied && !r.Record.Disputed:
		return s, &Record{History: s.History, Renewed: r.Now, Disputed: true}
	case s.Lost:
		return s, nil
	case recorded == s.Generation:
		s.settle(r)
		if r.Now.Sub(s.Renewed).Abs() < Interval(r.Delay)*9/10 && r.Record.Renewed.Equal(s.Renewed) {
			return s, nil // another broker has just renewed it
		}
	}
	s.History[len(s.History)-1].Counter++
	if len(s.History) == 1 {
		s.Interval = 0
	}
	s.Renewed, s.Interval = r.Now, max(s.Interval, Interval(r.Delay))
	return s, &Record{History: s.History, Renewed: r.Now}
}

func (s *State) begin(r Round) {
	s.Generation, s.Epoch = r.NewID, r.Epoch
	if s.Lost {
		return
	}
	if len(s.History) == historyMax {
		// A gap can only turn a comparison into a tie. Keep the second generation, whose age
		// ends the first, and the one that wrote the record.
		gap := 2
		if s.History[gap].ID == r.Record.Writer() {
			gap++
		}
		s.History = slices.Delete(s.History, gap, gap+1)
	}
	s.History = append(s.History, Generation{ID: r.NewID, Began: r.Now})
}

// lose also changes the generation, because the other copy may have inherited its objects.
func (s *State) lose(newID uuid.UUID) { s.Lost, s.Authority, s.Generation = true, false, newID }

// settle applies the time that has passed without an objection. Once a generation is dropped from
// the history, its other descendants can no longer dispute the store.
func (s *State) settle(r Round) {
	wait := settleRounds * max(Interval(r.Delay), min(s.Interval, r.Delay))
	for len(s.History) > 1 && r.Now.Sub(s.History[1].Began) >= max(r.Delay, wait) {
		s.Former = slices.Concat(s.Former[max(0, len(s.Former)+1-historyMax):], s.History[:1])
		s.History = s.History[1:]
	}
	if !s.Unverified && r.Now.Sub(s.History[len(s.History)-1].Began) >= wait {
		s.Authority = true
	}
}

// NeedsVerification reports that the delete delay has passed since the upgrade.
func (s State) NeedsVerification() bool {
	return s.Unverified && !s.Lost && s.History[0].ID != uuid.Nil
}

// Verified returns the state after a search of the store. foreign reports whether another database
// has written objects since the upgrade.
func (s State) Verified(foreign bool, newID uuid.UUID) State {
	s.Unverified = false
	if foreign {
		s.lose(newID)
	}
	return s
}

// Continues reports whether a generation that began now would hold the store.
func (s State) Continues(r Record) bool {
	return !s.Lost && s.compare(append(slices.Clone(s.History), Generation{ID: uuid.Max}), r) == ahead
}

// MayPrune reports whether an object that this database does not know may be deleted.
func (s State) MayPrune(epoch int32, r Record, created time.Time) bool {
	running := s.Epoch == epoch && s.Generation == r.Writer()
	return running && s.Authority && len(s.History) == 1 || (running || s.Continues(r)) && !s.Lost && created.Before(s.Adopted)
}

// relation compares a history with the store's record.
type relation int

const (
	behind relation = iota // the record has commits that the history lacks
	tied                   // both descend from a generation that has ended
	ahead                  // the record is part of the history, or comes from a copy of the running generation
)

// compare decides by the newest generation that the history and the record share.
func (s State) compare(history []Generation, r Record) relation {
	if len(r.History) == 0 {
		return ahead
	}
	for i, own := range slices.Backward(history) {
		switch k := slices.IndexFunc(r.History, func(g Generation) bool { return g.ID == own.ID }); {
		case k < 0:
		case i == len(history)-1:
			return ahead
		case r.History[k].Counter > own.Counter:
			return behind
		case k == len(r.History)-1 && !r.Disputed:
			return ahead
		default:
			return tied
		}
	}
	writer := r.History[len(r.History)-1]
	if !r.Disputed && slices.ContainsFunc(s.Former, func(g Generation) bool { return g.ID == writer.ID && g.Counter >= writer.Counter }) {
		return ahead
	}
	return behind
}

// Record is the holder's history, as kept in the store.
type Record struct {
	History  []Generation
	Renewed  time.Time
	Disputed bool // two copies have claimed the store, and neither holds it
}

// RecordLen is the stored size of a record: a version line and JSON, padded with spaces. It is
// fixed so that one request reads it.
const RecordLen = 4096

const recordHeader = "queen lineage 1\n"

// Writer returns the generation that wrote the record, or zero.
func (r Record) Writer() uuid.UUID {
	if len(r.History) == 0 {
		return uuid.Nil
	}
	return r.History[len(r.History)-1].ID
}

// Encode returns the stored form.
func (r Record) Encode() ([]byte, error) {
	text, err := json.Marshal(r)
	data := bytes.Repeat([]byte(" "), RecordLen)
	copy(data, recordHeader+string(text))
	return data, err
}

// Decode reads the stored form.
func Decode(data []byte) (r Record, err error) {
	text, ok := bytes.CutPrefix(data, []byte(recordHeader))
	if !ok || json.Unmarshal(text, &r) != nil || len(r.History) == 0 || len(r.History) > historyMax {
		return Record{}, errors.New("damaged, or written by a later release")
	}
	return r, nil
}
