package store_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/google/uuid"

	"queenmq/store"
	"queenmq/store/storetest"
)

// slotOwner is a broker that owns slot 3 in one epoch.
type slotOwner struct {
	t     *testing.T
	db    *store.DB
	id    uuid.UUID
	epoch int64
}

func (o slotOwner) handOver(to uuid.UUID) slotOwner {
	o.t.Helper()
	if n, err := o.db.AssignSlots(o.t.Context(), o.id, map[int]uuid.UUID{3: to}); n != 1 {
		o.t.Fatalf("AssignSlots = %d, %v", n, err)
	}
	return slotOwner{o.t, o.db, to, o.epoch + 1}
}

// write changes one record of the group with the empty id. An empty value deletes it.
func (o slotOwner) write(serial, base, key int64, value string, want error) {
	o.t.Helper()
	_, err := o.db.WriteGroupRecords(o.t.Context(), o.id, store.SlotRecords{
		Fence: store.Fence{Slot: 3, Epoch: o.epoch, Serial: serial}, Version: base,
		Records: []store.GroupRecord{{Key: key, Value: append([]byte(nil), value...)}},
	})
	if !errors.Is(err, want) {
		o.t.Fatalf("write %d: %v, want %v", serial, err, want)
	}
}

// want checks the version and the values of the slot.
func (o slotOwner) want(want string) {
	o.t.Helper()
	slots, err := o.db.ReadGroupRecords(o.t.Context(), o.id, []store.Fence{{Slot: 3, Epoch: o.epoch}})
	got := "moved"
	for _, s := range slots {
		var values []string
		for _, r := range s.Records {
			values = append(values, string(r.Value))
		}
		slices.Sort(values)
		got = fmt.Sprint(s.Version, values)
	}
	if err != nil || got != want {
		o.t.Fatalf("read %s, %v; want %s", got, err, want)
	}
}

func TestLateGroupRecordsAreRefused(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	a := slotOwner{t: t, db: db}.handOver(registered(t, db))
	a.want("0 []")
	a.write(1, 0, 1, "a", nil)
	a.write(2, 1, 2, "b", nil)
	a.want("2 [a b]")
	a.write(3, 2, 1, "", nil)
	a.want("3 [b]")
	a.write(6, store.ReplaceRecords, 3, "c", nil)
	a.write(4, 3, 4, "late change", store.ErrRecordsChanged)
	a.write(5, store.ReplaceRecords, 4, "late replacement", store.ErrRecordsChanged)
	a.write(7, 5, 4, "based on a lost commit", store.ErrRecordsChanged)

	b := a.handOver(registered(t, db))
	a.write(8, 4, 4, "previous owner", store.ErrFenced)
	a.want("moved")
	slotOwner{t, db, a.id, b.epoch}.write(9, 4, 4, "an epoch repeats after a restore", store.ErrFenced)
	b.write(1, 4, 4, "d", nil)
	again := b.handOver(a.id)
	a.write(10, 5, 4, "previous epoch", store.ErrFenced)
	again.want("5 [c d]")
}

// Release 0.1.0 stored no members. Older releases marked the records of a slot that it had owned as stale.
func TestGroupRecordsThatWereMarkedAsStaleStaySo(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	current := registered(t, db)
	o := slotOwner{t: t, db: db}.handOver(current)
	o.write(1, 0, 1, "a", nil)
	o = o.handOver(uuid.Nil).handOver(current)
	o.want("1 [a]")
	exec(t, storetest.Pool(t, db), `UPDATE group_slots SET records_valid_from = epoch`)
	o.want("-1 []")
	o.write(2, store.ReplaceRecords, 2, "b", nil)
	o.handOver(uuid.Nil).handOver(current).want("2 [b]")
}

func TestGroupRecordsAreStaleAfterARestore(t *testing.T) {
	t.Parallel()
	db := storetest.Isolated(t)
	pool := storetest.Pool(t, db)
	o := slotOwner{t: t, db: db}.handOver(registered(t, db))
	// reopen makes the stored identity of the server differ from the real one.
	reopen := func(change string) {
		exec(t, pool, `UPDATE cluster SET started_at = started_at - interval '1 hour'`+change)
		o.db = storetest.Open(t, db)
	}
	o.write(1, 0, 1, "a", nil)
	reopen("")
	o.want("1 [a]")
	for i, change := range []string{", timeline = 99", ", system_identifier = 99", ", home = 99"} {
		version := int64(i + 1)
		reopen(change)
		o.want("-1 []")
		o.write(2*version, version, 2, "a change to stale records", store.ErrRecordsChanged)
		o.write(2*version+1, store.ReplaceRecords, 2, "b", nil)
		o.want(fmt.Sprint(version+1, " [b]"))
	}
	// A restored base backup keeps its identity.
	if err := store.ClearBrokers(t.Context(), db.Config()); err != nil {
		t.Fatal(err)
	}
	o.want("4 []")
}
