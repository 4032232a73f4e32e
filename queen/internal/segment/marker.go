package segment

import (
	"time"

	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// NewMarker returns the segment that commits or aborts a producer's transaction.
func NewMarker(producer queentype.ProducerID, commit bool, now time.Time) store.MarkerSegment {
	base, ms := NewIDBase(now), now.UnixMilli()
	data := record.Marker(producer, commit, ms)
	h := Header{Transactional: true, Runs: []IDRun{{Base: base}}, Entries: []BatchEntry{markerEntry(data, ms)}}
	return store.MarkerSegment{IDHi: base.Hi, IDLo: base.Lo, Timestamp: ms, Header: h.AppendTo(nil), Data: data}
}

func markerEntry(data []byte, ms int64) BatchEntry {
	return BatchEntry{
		Length: uint32(len(data)), Span: 1, Records: 1, Origin: originKafka, IDs: IDsGenerated,
		Flags: FlagControl | FlagTransactional, MaxTimestamp: ms,
	}
}
