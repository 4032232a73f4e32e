package segment

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"queenmq/dedup"
	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
)

// HeaderTTL is the record header that shortens an id's deduplication window, in decimal
// milliseconds.
const HeaderTTL = "queen-dedup-ttl-ms"

// RecordIDs are the ids that the records of one Kafka batch carry, by offset delta.
type RecordIDs struct {
	Source IDSource
	Header string       // header name for IDsNamedHeader
	Hashes []dedup.Hash // the zero hash: this record's id is generated
	UIDs   []recordUID
	TTLs   []int64 // nil, or milliseconds, 0 for the queue's window

	WithoutID  int // records
	WithoutKey int // records with an id
}

// recordUID is an id that looks like a generated one.
type recordUID struct {
	Delta  int
	Hi, Lo int64
}

// idSourceOf converts a dedup source other than none.
func idSourceOf(source string) (_ IDSource, header string) {
	if name, ok := strings.CutPrefix(source, queentype.DedupSourceHeader); ok {
		return IDsNamedHeader, name
	}
	return IDsRecordKey, ""
}

// ReadRecordIDs reads the ids of a validated batch. A record without the key or header
// gets a generated id. If the header is repeated, the last is used. An oversized id or an
// invalid TTL returns ErrInvalidRecord.
func ReadRecordIDs(b []byte, info record.BatchInfo, source string, decompressedMax int) (*RecordIDs, error) {
	ids := &RecordIDs{Hashes: make([]dedup.Hash, info.Span)}
	ids.Source, ids.Header = idSourceOf(source)
	entry := kafkaEntryOf(ids.Source)
	err := record.Each(b, decompressedMax, func(r record.Record) error {
		id, _, _ := recordID(entry, ids.Header, &r)
		if len(id) > queentype.IDBytesMax {
			return fmt.Errorf("record %d has an id of %d bytes, at most %d are allowed: %w", r.OffsetDelta, len(id), queentype.IDBytesMax, queentype.ErrInvalidRecord)
		}
		ttl, ok := r.Header(HeaderTTL)
		if ok {
			ms, err := parseTTL(ttl)
			if err != nil {
				return fmt.Errorf("record %d: %w", r.OffsetDelta, err)
			}
			if ids.TTLs == nil {
				ids.TTLs = make([]int64, info.Span)
			}
			ids.TTLs[r.OffsetDelta] = ms
		}
		if id == nil {
			ids.WithoutID++
			return nil
		}
		if r.Key == nil {
			ids.WithoutKey++
		}
		ids.Hashes[r.OffsetDelta] = dedup.Of(id)
		if hi, lo, ok := ParseID(id); ok {
			ids.UIDs = append(ids.UIDs, recordUID{Delta: int(r.OffsetDelta), Hi: hi, Lo: lo})
		}
		return nil
	})
	return ids, err
}

// ReadMessageID is ReadRecordIDs for a native message. The message's own id comes before the one that source gives it,
// unless it is a fallback id. id is nil if there is none, and ttl is 0 for the queue's window.
func ReadMessageID(m *queentype.Message, source string) (id []byte, ttl int64, err error) {
	id = m.ID
	if source != queentype.DedupSourceNone && (id == nil || isFallbackID(id, m.Queue)) {
		fromSource := m.Key
		if name, ok := strings.CutPrefix(source, queentype.DedupSourceHeader); ok {
			fromSource, _ = lastHeader(m.Headers, name)
		}
		if len(fromSource) > queentype.IDBytesMax {
			return nil, 0, fmt.Errorf("%w: the id from the dedup source %q has %d bytes, at most %d are allowed",
				queentype.ErrInvalidRecord, source, len(fromSource), queentype.IDBytesMax)
		}
		if len(fromSource) > 0 {
			id = fromSource
		}
	}
	if text, ok := lastHeader(m.Headers, HeaderTTL); ok && (id != nil || source != queentype.DedupSourceNone) {
		ttl, err = parseTTL(text)
	}
	return id, ttl, err
}

func lastHeader(headers []queentype.Header, name string) (value []byte, ok bool) {
	for _, h := range slices.Backward(headers) {
		if h.Key == name {
			return h.Value, true
		}
	}
	return nil, false
}

// isFallbackID reports whether a producer has chosen an id only to make its retries to a queue safe. Such an id is a UUID of
// version 8, xxxxxxxx-HHHH-8HHH-xxxx-xxxxxxxxxxxx, where H are the first hex digits of the SHA-256 of the queue's name. It
// is an ordinary id in any other queue, to which a handler may pass it on. The SQL function is_fallback_id is the same.
func isFallbackID(id []byte, queue string) bool {
	const uuidBytes = 36
	if len(id) != uuidBytes || string(id[13:15]) != "-8" || id[8] != '-' || id[18] != '-' {
		return false
	}
	var digits [8]byte
	sum := sha256.Sum256([]byte(queue))
	hex.Encode(digits[:], sum[:4])
	return string(id[9:13]) == string(digits[:4]) && string(id[15:18]) == string(digits[4:7])
}

func parseTTL(text []byte) (int64, error) {
	ms, err := strconv.ParseUint(string(text), 10, 63)
	if err != nil || ms < 1 {
		return 0, fmt.Errorf("header %s is %q, must be milliseconds as a decimal number above 0: %w", HeaderTTL, text, queentype.ErrInvalidRecord)
	}
	// No window is longer, and a larger value could overflow a PostgreSQL interval.
	return int64(min(ms, 1000*queentype.DedupWindowSecondsMax)), nil
}
