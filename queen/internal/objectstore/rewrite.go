package objectstore

import (
	"context"
	"time"

	"github.com/google/uuid"

	"queenmq/store"
)

const (
	rewriteSavingMin = 256 << 10
	rewriteBytesMax  = 8 << 20 // per write; may be exceeded by one segment
	rewriteRowsMax   = 500
)

// mostlyDead reports whether a rewrite frees at least three times the bytes that it copies.
func mostlyDead(o store.ObjectRow) bool {
	return o.Size-o.LiveBytes >= max(3*o.LiveBytes, rewriteSavingMin)
}

// erasureDue spreads rewrites over the second half of EraseAfter, by a random byte of the id. Many
// objects can become dirty at once, and each takes twice its space for the delete delay.
func (s *Service) erasureDue(o store.ObjectRow) bool {
	return o.Written > o.LiveBytes && o.DirtyFor >= s.cfg.EraseAfter-s.cfg.EraseAfter/512*time.Duration(o.ID[11])
}

// rewrite copies an object's live segments to other objects. A later round closes the object.
// It has no deadline, because each read and write fails when it stops making progress.
func (s *Service) rewrite(ctx context.Context, id uuid.UUID) error {
	for after := (store.ObjectSegment{}); ; {
		rows, err := s.db.ObjectSegments(ctx, id, after, rewriteRowsMax)
		if err != nil || len(rows) == 0 {
			return err
		}
		var pieces [][]byte
		for size := 0; len(pieces) < len(rows) && size < rewriteBytesMax; {
			after = rows[len(pieces)]
			data, err := s.readRow(ctx, after.Data)
			if err != nil {
				return err
			}
			pieces, size = append(pieces, data), size+len(data)
		}
		refs, err := s.Write(ctx, pieces)
		if err != nil {
			return err
		}
		if _, err := s.db.RelocateSegments(ctx, rows[:len(refs)], refs); err != nil {
			s.Retire()
			return err
		}
	}
}
