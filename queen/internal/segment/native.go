package segment

import (
	"slices"
	"time"

	"queenmq/queen/internal/record"
	"queenmq/queen/queentype"
)

// AppendNative appends msgs, in order, as uncompressed batches of at most batchBytesMax
// with timestamp now, and returns their entries. An oversized message gets its own batch,
// which exceeds the limit.
func AppendNative(dst []byte, msgs []*queentype.Message, now time.Time, batchBytesMax int) (data []byte, entries []BatchEntry) {
	ms := now.UnixMilli()
	for len(msgs) > 0 {
		start, n := len(dst), 0
		dst, n = record.AppendNativeBatch(dst, msgs, ms, batchBytesMax)
		entry := BatchEntry{
			Length: uint32(len(dst) - start), Span: uint32(n), Records: uint32(n),
			Origin: originNative, IDs: IDsGenerated, MaxTimestamp: ms,
		}
		if slices.ContainsFunc(msgs[:n], func(m *queentype.Message) bool { return m.ID != nil }) {
			entry.IDs = IDsNativeHeader
		}
		entries = append(entries, entry)
		msgs = msgs[n:]
	}
	return dst, entries
}
