package delivery

import (
	"fmt"
	"testing"

	"github.com/google/uuid"

	"queenmq/dedup"
	"queenmq/queen/queentype"
)

// A lease may have popBatchMax messages, so a limit on the number of leases is not enough.
func TestLeaseCacheIsLimitedByBytes(t *testing.T) {
	t.Parallel()
	l := newLeaseCache()
	msgs := make([]queentype.StoredMessage, popBatchMax)
	for i := range msgs {
		msgs[i] = queentype.StoredMessage{TransactionID: fmt.Append(nil, i), Offset: int64(i)}
	}
	const most = leaseBytesMax / leaseIDBytes / popBatchMax
	var all []uuid.UUID
	for i := range most + 10 {
		all = append(all, uuid.New())
		l.put(leaseKey{all[i], 1}, msgs)
	}
	for i, lease := range all {
		batch, _ := l.get(leaseKey{lease, 1})
		if o, cached := batch.offsets[dedup.Of([]byte("7"))]; cached != (i >= 10) || cached && o != 7 {
			t.Errorf("lease %d of %d: cached %t, offset %d; want only the newest %d", i, len(all), cached, o, most)
		}
	}
}
