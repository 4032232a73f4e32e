package enginetest

import (
	"context"
	"fmt"
)

// PartitionFaults are ways to stop the appends to one partition. Each lasts until end is called.
var PartitionFaults = map[string]func(l StoredLog, queue, partition string) (end func()){
	"locked": func(l StoredLog, queue, partition string) func() {
		tx, err := l.Pool.Begin(l.T.Context())
		l.Must(err)
		end := func() { _ = tx.Rollback(context.WithoutCancel(l.T.Context())) }
		l.T.Cleanup(end)
		l.Must(ErrorOf(tx.Exec(l.T.Context(), `SELECT FROM log_partitions WHERE id = $1 FOR UPDATE`, l.partitionID(queue, partition))))
		return end
	},
	"failing": func(l StoredLog, queue, partition string) func() {
		l.Exec(fmt.Sprintf(`ALTER TABLE log_txns ADD CONSTRAINT failing CHECK (partition_id <> %d) NOT VALID`, l.partitionID(queue, partition)))
		return func() { l.Exec(`ALTER TABLE log_txns DROP CONSTRAINT failing`) }
	},
}

func (l StoredLog) partitionID(queue, partition string) int64 {
	p, err := l.Catalog.PartitionByName(l.T.Context(), queue, partition)
	l.Must(err)
	return p.ID
}
