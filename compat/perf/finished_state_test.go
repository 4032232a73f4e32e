//go:build bench

package perf

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/compat/internal/harness"
	"queenmq/compat/testkit/poll"
)

const (
	finishedQueue = "orders"
	finishedGroup = "workers"
	// finishedReal partitions go through the broker. Further ones are copies of their rows.
	finishedReal = 2000
)

// finishedConsumer returns the parameters by which a pop names its group.
func finishedConsumer() string {
	return "consumerGroup=" + finishedGroup + "&ordered=" + cmp.Or(os.Getenv("ORDERED"), "true")
}

// finishPartitions creates a queue with n partitions whose only message was completed and deleted.
func (s *finishedSite) finishPartitions(n int) {
	ctx, real := harness.Within(s.t, 10*time.Minute), min(n, finishedReal)
	groups := []string{finishedGroup}
	if s.backlog {
		groups = append(groups, "stopped")
	}
	s.configure(finishedQueue, groups...)
	for _, g := range groups[1:] {
		harness.Pop(ctx, s.t, s.p, "/api/v1/pop/queue/"+finishedQueue+"?consumerGroup="+g)
	}
	items := make([]harness.Item, real)
	for i := range items {
		name := fmt.Sprintf("order-%07d", i)
		items[i] = harness.Item{Queue: finishedQueue, Partition: name, TransactionID: name + "-paid", Payload: i}
	}
	for batch := range slices.Chunk(items, 500) {
		harness.Push(ctx, s.t, s.p, batch...)
	}
	for popped := 0; popped < real; {
		popped += len(harness.Pop(ctx, s.t, s.p, "/api/v1/pop/queue/"+finishedQueue+"?batch=500&partitions=64&wait=true&autoAck=true&"+finishedConsumer()))
	}
	for !s.backlog && s.number(`SELECT count(*) FROM log_segments`) > 0 {
		pause(ctx, 200*time.Millisecond)
		if ctx.Err() != nil {
			s.t.Fatal("retention has not deleted the completed messages")
		}
	}
	s.copyPartitions(real, n)
	s.awaitCheckpoint()
	s.exec(`VACUUM (ANALYZE)`)
}

// awaitCheckpoint waits until the broker has checked and counted all partitions, as it would have while
// they were written. Releases without checkpoints have no such table.
func (s *finishedSite) awaitCheckpoint() {
	if s.number(`SELECT count(to_regclass('group_checkpoints'))`) == 0 {
		return
	}
	s.exec(`DELETE FROM group_checkpoints; DELETE FROM block_checkpoints`) // the copies have the feed entries of their originals
	// Only a group that has popped recently gets a checkpoint, and the copying may have taken minutes.
	const pop = "/api/v1/pop/queue/" + finishedQueue + "?autoAck=true&"
	harness.Pop(s.t.Context(), s.t, s.p, pop+finishedConsumer())
	if s.backlog {
		harness.Pop(s.t.Context(), s.t, s.p, pop+"consumerGroup=stopped")
	}
	poll.Within(20*time.Minute).Until(s.t, "the checkpoints are current", func() bool {
		pause(s.t.Context(), 200*time.Millisecond)
		return s.number(`
		    SELECT (SELECT count(*) FROM subscriptions b JOIN queues q ON q.id = b.queue_id WHERE q.partitions > 256)
		           - (SELECT count(*) FROM group_checkpoints WHERE scan_from IS NULL)
		           + (SELECT count(*) FROM (SELECT FROM unfinished_partitions WHERE group_name = '`+finishedGroup+`'
		                                       AND queue_id = (SELECT min(id) FROM queues) LIMIT 1) u)
		           + (SELECT count(*) FROM queues WHERE partitions > 1000) - (SELECT count(*) FROM block_checkpoints)
		           + (SELECT count(*) FROM block_tasks WHERE changes > 0)`) == 0
	})
}

// copyPartitions grows the database's only queue from real to n partitions. Each new partition
// gets the rows of a real one, in every table that has a partition_id.
func (s *finishedSite) copyPartitions(real, n int) {
	s.exec(`INSERT INTO log_partitions (queue_id, number, name, start_offset, txns_start)
	        SELECT p.queue_id, i, 'order-' || lpad(i::text, 7, '0'), p.start_offset, p.txns_start
	          FROM generate_series($1::integer, $2::integer - 1) i JOIN log_partitions p ON p.number = i % $1 ORDER BY i`, real, n)
	rows, _ := s.db.Query(s.t.Context(), `
	    SELECT format('INSERT INTO %1$I (partition_id, %2$s) SELECT copy.id, %3$s FROM log_partitions copy
	                     JOIN log_partitions original ON original.number = copy.number %% $1
	                     JOIN %1$I t ON t.partition_id = original.id WHERE copy.number >= $1 ORDER BY copy.id', table_name,
	                  string_agg(quote_ident(column_name), ', ') FILTER (WHERE column_name <> 'partition_id'),
	                  string_agg('t.' || quote_ident(column_name), ', ') FILTER (WHERE column_name <> 'partition_id'))
	      FROM information_schema.columns JOIN information_schema.tables USING (table_schema, table_name)
	     WHERE table_schema = current_schema() AND table_type = 'BASE TABLE' AND is_identity = 'NO' AND table_name <> 'unfinished_partitions'
	     GROUP BY table_name HAVING bool_or(column_name = 'partition_id')`)
	statements, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		s.t.Fatal(err)
	}
	s.exec(`ANALYZE`)
	for _, statement := range statements {
		s.exec(statement, real)
	}
	s.exec(`UPDATE queues SET partitions = $1`, n)
}

func (s *finishedSite) tableBytes() int64 {
	return s.number(`SELECT sum(pg_total_relation_size(oid))::bigint FROM pg_class WHERE relkind = 'r' AND relnamespace = current_schema()::regnamespace`)
}

func (s *finishedSite) exec(statement string, args ...any) {
	s.t.Helper()
	if _, err := s.db.Exec(s.t.Context(), statement, args...); err != nil {
		s.t.Fatalf("%s: %v", statement, err)
	}
}

func (s *site) number(query string) (n int64) {
	s.t.Helper()
	if err := s.db.QueryRow(s.t.Context(), query).Scan(&n); err != nil {
		s.t.Fatalf("%s: %v", query, err)
	}
	return n
}
