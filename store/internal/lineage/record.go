package lineage

import (
	"bytes"
	"encoding/json"
	"errors"
	"time"

	"github.com/google/uuid"
)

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
