package store

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"queenmq/store/internal/pgbinary"
)

// Import extends one partition of a mirrored topic.
type Import struct {
	Partition   int64
	Source      MirrorSource
	From, End   int64 // the next offset before and afterwards
	LogStart    int64 // at most End
	SourceEpoch int32 // or -1
	Segments    []ImportSegment
	// DedupSource and Window are the options under which IDs was read. An empty source is not checked.
	DedupSource string
	Window      int32
	IDs         []ImportIDs // ascending, without overlap, and between From and End
}

// ImportIDs is a range of offsets whose ids enter the dedup window. Hashes and TTLs are as in Segment.
type ImportIDs struct {
	Base   int64
	Hashes [][16]byte
	TTLs   []int64
}

// ImportSegment is a row of the log.
type ImportSegment struct {
	Base, End    int64 // the first and last offset
	MaxTimestamp int64
	// CreatedMs is the creation time in Unix milliseconds, or -1 for that of the row before. SQL
	// keeps it between that and the present.
	CreatedMs     int64
	Records, Size int32
	Header, Data  []byte
}

// ImportStatus is the outcome of an Import.
type ImportStatus int16

// The outcomes. In DB.Import, only ImportStored changes anything.
const (
	ImportStored       ImportStatus = iota
	ImportMoved                     // the partition does not end at From
	ImportPromoted                  // the topic is no longer mirrored
	ImportUnknown                   // the topic was deleted or never mirrored
	ImportOtherSource               // it mirrors another topic
	ImportOtherData                 // another writer has appended to the partition
	ImportOverlap                   // the first segment begins inside a stored one
	ImportReconfigured              // the queue has another dedup source or window
)

// ImportResult is the outcome of an Import, and the state of its partition afterwards.
type ImportResult struct {
	Status ImportStatus
	MirrorPartition
}

// Import stores imports, which must be in ascending and distinct partitions, in one call. epoch is
// the database epoch of the results. A retry of a call that has committed gets ImportMoved.
func (db *DB) Import(ctx context.Context, imports []Import) (results []ImportResult, epoch int32, err error) {
	conn, err := db.acquire(ctx, mirrorImportSQL)
	if err != nil {
		return nil, 0, err
	}
	defer conn.Release()
	epoch = incarnationOf(conn.Conn()).Epoch
	args, data := importArgs(imports, epoch)
	rows, err := queryWithData(ctx, conn.Conn(), mirrorImportSQL, args, data)
	if err == nil {
		results, err = pgx.CollectRows(rows, pgx.RowToStructByPos[ImportResult])
		if err != nil {
			deallocateIfInvalid(ctx, conn.Conn(), mirrorImportSQL, err)
		}
	}
	if err := db.callError(mirrorImportSQL, conn.Conn(), err); err != nil {
		return nil, 0, err
	}
	if len(results) != len(imports) {
		return nil, 0, fmt.Errorf("import: got %d results for %d partitions", len(results), len(imports))
	}
	return results, epoch, nil
}

func importArgs(imports []Import, epoch int32) (args []any, data [][]byte) {
	var segments []ImportSegment
	idsItem, idsBase, idsAt, hashes, ttls := []int32{}, []int64{}, []int32{0}, pgbinary.UUIDArray{}, []int64{}
	for i := range imports {
		segments = append(segments, imports[i].Segments...)
		for _, ids := range imports[i].IDs {
			if len(ids.TTLs) > 0 {
				ttls = append(append(ttls, make([]int64, len(hashes)-len(ttls))...), ids.TTLs...)
			}
			hashes = append(hashes, ids.Hashes...)
			idsItem, idsBase, idsAt = append(idsItem, int32(i+1)), append(idsBase, ids.Base), append(idsAt, int32(len(hashes)))
		}
	}
	if len(ttls) > 0 {
		ttls = append(ttls, make([]int64, len(hashes)-len(ttls))...)
	}
	return mirrorImportSQL.bind(namedArgs{
		{"epoch", epoch},
		{"partition", column(imports, func(m *Import) int64 { return m.Partition })},
		{"cluster", column(imports, func(m *Import) string { return m.Source.ClusterID })},
		{"topic", column(imports, func(m *Import) string { return m.Source.TopicID })},
		{"from", column(imports, func(m *Import) int64 { return m.From })},
		{"next", column(imports, func(m *Import) int64 { return m.End })},
		{"start", column(imports, func(m *Import) int64 { return m.LogStart })},
		{"source_epoch", column(imports, func(m *Import) int32 { return m.SourceEpoch })},
		{"segments", column(imports, func(m *Import) int32 { return int32(len(m.Segments)) })},
		{"source", column(imports, func(m *Import) string { return m.DedupSource })},
		{"window", column(imports, func(m *Import) int32 { return m.Window })},
		{"ids_item", idsItem},
		{"ids_base", idsBase},
		{"ids_at", idsAt},
		{"hashes", hashes},
		{"ttls", ttls},
		{"base", column(segments, func(s *ImportSegment) int64 { return s.Base })},
		{"end", column(segments, func(s *ImportSegment) int64 { return s.End })},
		{"max_ts", column(segments, func(s *ImportSegment) int64 { return s.MaxTimestamp })},
		{"created", column(segments, func(s *ImportSegment) int64 { return s.CreatedMs })},
		{"records", column(segments, func(s *ImportSegment) int32 { return s.Records })},
		{"size", column(segments, func(s *ImportSegment) int32 { return s.Size })},
		{"bytes", column(segments, func(s *ImportSegment) int32 { return int32(len(s.Data)) })},
		{"header", column(segments, func(s *ImportSegment) []byte { return s.Header })},
		{"data", dataPlaceholder{}},
	}), column(segments, func(s *ImportSegment) []byte { return s.Data })
}
