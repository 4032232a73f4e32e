package store

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/google/uuid"

	"queenmq/store/objects"
)

const auditPage = 500

// UnknownObjects calls found for each object that has a broker's name format and no row. An
// object is registered before it is written, so this cluster's brokers never use these.
func (db *DB) UnknownObjects(ctx context.Context, in objects.Store, found func(objects.Info) error) error {
	var ids []uuid.UUID
	sizes := map[uuid.UUID]int64{}
	check := func() error {
		unknown, err := query[uuid.UUID](ctx, db, objectsUnknownSQL, namedArgs{{"ids", ids}})
		for i := 0; err == nil && i < len(unknown); i++ {
			// The garbage collector may have deleted it since the listing.
			_, err = in.Size(ctx, unknown[i].String())
			if err == nil {
				err = found(objects.Info{Name: unknown[i].String(), Size: sizes[unknown[i]]})
			} else if errors.Is(err, objects.ErrNotFound) {
				err = nil
			}
		}
		ids = ids[:0]
		clear(sizes)
		return err
	}
	for info, err := range in.List(ctx) {
		if id, invalid := uuid.Parse(info.Name); invalid == nil && id.Version() == 7 && id.String() == info.Name {
			ids, sizes[id] = append(ids, id), info.Size
		}
		if err == nil && len(ids) == auditPage {
			err = check()
		}
		if err != nil {
			return err
		}
	}
	return check()
}

// EachObject calls visit for every registered object, until it returns an error.
func (db *DB) EachObject(ctx context.Context, visit func(ObjectRow) error) error {
	for after := uuid.Nil; ; {
		rows, err := db.Objects(ctx, after, auditPage)
		for i := 0; err == nil && i < len(rows); i++ {
			after, err = rows[i].ID, visit(rows[i])
		}
		if err != nil || len(rows) < auditPage {
			return err
		}
	}
}

// VerifyObject reads every segment in an object and calls damaged for each unreadable one.
func (db *DB) VerifyObject(ctx context.Context, in objects.Store, id uuid.UUID, damaged func(ObjectSegment, error)) error {
	for after := (ObjectSegment{}); ; {
		rows, err := db.ObjectSegments(ctx, id, after, auditPage)
		if err != nil || len(rows) == 0 {
			return err
		}
		intact := verifyTogether(ctx, in, id, rows)
		if intact {
			after = rows[len(rows)-1]
			continue
		}
		for _, after = range rows {
			data, err := readReferenced(ctx, in, after.Data)
			if errors.Is(err, ErrObjectDamaged) {
				damaged(after, err)
			} else if err != nil {
				return err
			}
			Recycle(data)
		}
	}
}

// auditReadMax limits the range that is read for several segments at once.
const auditReadMax = 8 << 20

// verifyTogether checks segments with few reads. If it returns false, they must be read one by one.
func verifyTogether(ctx context.Context, in objects.Store, id uuid.UUID, rows []ObjectSegment) bool {
	var all References
	for _, row := range rows {
		refs, err := DecodeReferences(row.Data)
		if err != nil || refs[0].Object != id {
			return false
		}
		all = append(all, refs...)
	}
	slices.SortFunc(all, func(a, b Reference) int { return cmp.Compare(a.Position, b.Position) })
	for len(all) > 0 {
		extent, n := all[:1].Extent(), 1
		for ; n < len(all) && all[:n+1].Extent().To-extent.From <= auditReadMax; n++ {
			extent.To = max(extent.To, all[:n+1].Extent().To) // a dead letter's range can overlap the log's
		}
		data, err := extent.Read(ctx, in)
		if err != nil {
			return false
		}
		changed := slices.ContainsFunc(all[:n], func(r Reference) bool {
			return Checksum(data[r.Position-extent.From:][:r.Length]) != r.Checksum
		})
		Recycle(data)
		if changed {
			return false
		}
		all = all[n:]
	}
	return true
}
