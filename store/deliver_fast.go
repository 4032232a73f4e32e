package store

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"queenmq/store/internal/pgbinary"
)

// RangeAck completes consecutive offsets under a lease. It is the form of ack that the fast paths take.
type RangeAck struct {
	Group       string
	Partition   int64
	Lease       uuid.UUID
	First, Last int64
}

// Range returns the ack as a RangeAck, or nil if it has another form.
func (a *CursorAck) Range() *RangeAck {
	if a.Receipts != nil || a.Results != nil { // the fast path reads no receipts, and stores no results
		return nil
	}
	return a.completedRange()
}

// completedRange returns the range of an ack that only completes consecutive offsets, or nil.
func (a *CursorAck) completedRange() *RangeAck {
	if a.Lease == uuid.Nil || len(a.Offsets) == 0 || slices.ContainsFunc(a.Outcomes, func(o Outcome) bool { return o != Completed }) {
		return nil
	}
	offsets := a.Offsets
	if !slices.IsSorted(offsets) {
		offsets = slices.Sorted(slices.Values(offsets))
	}
	for i, offset := range offsets {
		if offset < 0 || offset != offsets[0]+int64(i) {
			return nil
		}
	}
	return &RangeAck{a.Group, a.Partition, a.Lease, offsets[0], offsets[len(offsets)-1]}
}

// FastClaim is a ClaimRequest with one candidate partition.
type FastClaim struct {
	ClaimRequest
	// Held, if set, is a segment that the caller kept from an earlier claim. If it is still in the
	// log, it is returned without Header and Data.
	Held *SegmentVersion
	// HasCursor saves a lookup. If the group has no cursor in the partition after all, the claim is skipped.
	HasCursor bool
	// Rated says that the queue probably has a rate. If it has one and this is false, the claim is skipped.
	Rated bool
}

// SegmentVersion identifies the records of a segment of a partition. Merging changes its offsets, and
// compaction its size.
type SegmentVersion struct {
	Epoch     int32 // the database epoch
	Base, End int64
	Size      int
}

// Delivered is the result of DeliverFast. A nil element was not applied: send it to Ack or Claim.
type Delivered struct {
	Epoch  int32    // the database epoch
	Acks   []*Acked // one per ack
	Claims []*Claim // one per claim; pass each to LoadClaim
}

// DeliverFast applies the acks and then the claims of many ordered consumers in one commit. It
// serves only the common cases, and waits for no cursor. A retry with the same call id returns the
// results of the acks again, but not those of the claims, which a retry with Claim returns.
func (db *DB) DeliverFast(ctx context.Context, call uuid.UUID, acks []RangeAck, claims []FastClaim) (Delivered, error) {
	conn, err := db.acquire(ctx, deliverFastSQL)
	if err != nil {
		return Delivered{}, err
	}
	defer conn.Release()
	ctx, cancel := db.withResponseTimeout(ctx)
	defer cancel()
	out := Delivered{Epoch: incarnationOf(conn.Conn()).Epoch, Acks: make([]*Acked, len(acks)), Claims: make([]*Claim, len(claims))}
	sql, args := deliverFastCall(call, acks, claims, out.Epoch)
	rows, err := conn.Query(ctx, sql.text, sql.bind(args)...)
	if err == nil {
		_, err = pgx.CollectRows(rows, func(row pgx.CollectableRow) (struct{}, error) {
			values := row.RawValues()
			if values[0] != nil {
				return struct{}{}, out.readAcks(values[0], acks)
			}
			return struct{}{}, out.readClaim(&pgbinary.Row{Values: values[1:]}, claims)
		})
	}
	if err := db.callError(sql, conn.Conn(), err); err != nil {
		return Delivered{}, err
	}
	for _, c := range out.Claims {
		if c != nil {
			slices.SortFunc(c.Segments, func(a, b SegmentRow) int { return cmp.Compare(a.End, b.End) })
		}
	}
	return out, nil
}

// LoadClaim reads the segments of a fast claim that are in the object store, as Claim does.
func (db *DB) LoadClaim(ctx context.Context, c *Claim) { db.loadObjects(ctx, c.Segments) }

// deliverFastCall returns the smallest statement that serves the requests, and its arguments.
func deliverFastCall(call uuid.UUID, acks []RangeAck, claims []FastClaim, epoch int32) (*sqlStatement, namedArgs) {
	ackArgs := namedArgs{
		{"call", call},
		{"ack_group", column(acks, func(a *RangeAck) string { return a.Group })},
		{"ack_partition", column(acks, func(a *RangeAck) int64 { return a.Partition })},
		{"ack_lease", pgbinary.UUIDArray(column(acks, func(a *RangeAck) [16]byte { return a.Lease }))},
		{"first", column(acks, func(a *RangeAck) int64 { return a.First })},
		{"last", column(acks, func(a *RangeAck) int64 { return a.Last })},
	}
	if len(claims) == 0 && len(acks) > 0 {
		return acksFastSQL, ackArgs
	}
	held := column(claims, func(c *FastClaim) SegmentVersion {
		if c.Held == nil || c.Held.Epoch != epoch {
			return SegmentVersion{Base: -1, End: -1, Size: -1}
		}
		return *c.Held
	})
	var unsure, rated []int32
	for i := range claims {
		if !claims[i].HasCursor {
			unsure = append(unsure, int32(i+1))
		}
		if claims[i].Rated {
			rated = append(rated, int32(i+1))
		}
	}
	claimArgs := namedArgs{
		{"group", column(claims, func(c *FastClaim) string { return c.Group })},
		{"partition", column(claims, func(c *FastClaim) int64 { return c.Partitions[0] })},
		{"lease", pgbinary.UUIDArray(column(claims, func(c *FastClaim) [16]byte { return c.Lease }))},
		{"lease_ms", column(claims, func(c *FastClaim) int64 { return c.LeaseFor.Milliseconds() })},
		{"batch", column(claims, func(c *FastClaim) int32 { return int32(c.Batch) })},
		{"bytes", column(claims, func(c *FastClaim) int64 { return int64(c.MaxBytes) })},
		{"held_base", column(held, func(v *SegmentVersion) int64 { return v.Base })},
		{"held_end", column(held, func(v *SegmentVersion) int64 { return v.End })},
		{"held_size", column(held, func(v *SegmentVersion) int32 { return int32(v.Size) })},
		{"rated", rated},
	}
	if len(acks) == 0 && unsure == nil {
		return claimsFastSQL, claimArgs
	}
	return deliverFastSQL, slices.Concat(ackArgs, claimArgs, namedArgs{{"new", unsure}})
}

// readAcks reads the result of acks_fast.
func (d *Delivered) readAcks(result []byte, acks []RangeAck) error {
	var applied [][2]int
	err := json.Unmarshal(result, &applied)
	for _, a := range applied {
		d.Acks[a[0]-1] = &Acked{Next: acks[a[0]-1].Last + 1, Live: a[1] == 1}
	}
	return err
}

// readClaim reads a row of claims_fast.
func (d *Delivered) readClaim(row *pgbinary.Row, claims []FastClaim) error {
	i := row.Integer(0) - 1
	c := &Claim{Left: time.Duration(row.Integer(0)) * time.Millisecond, Next: row.Integer(0), End: row.Integer(0), LastStable: row.Integer(0)}
	s := SegmentRow{
		End: row.Integer(0), Base: row.Integer(0), CreatedAt: row.Time(), MaxTimestamp: row.Integer(0), Epoch: int32(row.Integer(0)),
		Records: int(row.Integer(0)), Size: int(row.Integer(0)), Header: row.Bytes(), Data: row.Bytes(),
	}
	if row.Err != nil {
		return row.Err
	}
	s.Partition = claims[i].Partitions[0]
	if d.Claims[i] == nil {
		c.Partition, c.deliveredTo, c.deliveredTimes = s.Partition, []int64{c.End}, []int32{1}
		d.Claims[i] = c
	}
	d.Claims[i].Segments = append(d.Claims[i].Segments, s)
	return nil
}
