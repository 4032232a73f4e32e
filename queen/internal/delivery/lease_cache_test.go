package delivery

import (
	"bytes"
	"testing"

	"github.com/google/uuid"

	"queenmq/queen/queentype"
)

// An id may be as long as IDBytesMax, so a limit on the number of leases is not enough.
func TestLeaseCacheIsLimitedByBytes(t *testing.T) {
	t.Parallel()
	l := newLeaseCache()
	id := bytes.Repeat([]byte("i"), queentype.IDBytesMax)
	var all []uuid.UUID
	for i := range 2 * leaseBytesMax / queentype.IDBytesMax {
		all = append(all, uuid.New())
		l.put(leaseKey{all[i], 1}, []queentype.StoredMessage{{TransactionID: id, Offset: int64(i)}})
	}
	held := 0
	for i, lease := range all {
		batch, _ := l.get(leaseKey{lease, 1})
		o, ok := batch.offsets[string(id)]
		if ok && o != int64(i) {
			t.Fatalf("lease %d: offset %d", i, o)
		}
		if ok {
			held++
		}
	}
	if most := leaseBytesMax / queentype.IDBytesMax; held > most || held < most*9/10 {
		t.Errorf("%d ids of %d bytes are cached, want close to and at most %d", held, len(id), most)
	}
	if batch, _ := l.get(leaseKey{all[len(all)-1], 1}); len(batch.offsets) != 1 {
		t.Error("the newest lease was evicted")
	}
}
