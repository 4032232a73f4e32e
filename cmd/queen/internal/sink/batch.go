package sink

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/queen/queentype"
)

// rowBytesMax limits the rows of one batch. A few bytes of Avro can stand for megabytes, so the size of a pop does not.
const rowBytesMax = 8 << 20

// badRecordsMax is the number of bad records in a row after which they get a commit of their own.
const badRecordsMax = 100

// destination is a table or a function, as it was defined when the sink last looked. It is immutable.
type destination interface {
	// convert sets a record's cells. A badRecordError makes it a dead letter. With any other error, its partition waits.
	convert(ctx context.Context, r *record, s *scratch) error
	// statement returns the statement that writes the records.
	statement(records []*record) statement
	// fit returns how many of the first records one statement can write. That is at least one, if there are any.
	fit(records []*record) int
}

// badRecordError says why a record can never be written as it is.
type badRecordError struct{ error }

func badRecord(format string, args ...any) error { return badRecordError{fmt.Errorf(format, args...)} }

// batch is the result of one pop. Each partition's records are together and in order.
type batch struct {
	lease   string
	records []record
	bytes   int // of the response

	conn      *pgx.Conn           // of its transactions; nil before the first
	blocked   map[int64]*blockage // by partition id
	finished  int                 // the records that were written or dead-lettered
	writeTime time.Duration       // of the statements, without their commits
}

// blockage is a record at which its partition waits.
type blockage struct {
	*record
	cause error
}

// write finishes the records of a batch, apart from those that must wait. It stops early once ctx has ended.
func (l *lane) write(ctx context.Context, to *definition, b *batch) error {
	records, blocked := l.convert(to, b)
	if t, ok := to.destination.(*table); ok && l.Upsert {
		if err := l.checkReplays(ctx, t, records); err != nil {
			return err
		}
	}
	if len(records) == 0 { // only to see whether the table has changed
		if err := l.db.commit(l.writes, to, b, nil); err != nil {
			return err
		}
	}

	// The first transaction has all records. After one that a record has failed, the next takes half as many, until the
	// record is alone. Savepoints would need as many steps, and slow the whole server down from 64 on.
	// The records from done up to from are bad ones, which wait for the next commit.
	for done, from, window := 0, 0, len(records); done < len(records) && ctx.Err() == nil; {
		end := from
		if from-done < badRecordsMax {
			end += to.fit(records[from:min(from+window, len(records))])
		}
		err := l.db.commit(l.writes, to, b, records[done:end])
		switch _, bad := errors.AsType[badRecordError](err); {
		case err == nil:
			b.finished += end - done
			l.count(records[done:end])
			done, from, window = end, end, 2*(end-from)+1
		case !bad && end-from == 1 && errors.As(err, new(refusedError)):
			r := records[from]
			return l.withSkipAdvice(fmt.Errorf("offset %d of partition %q: %w", r.Offset, r.Partition, err), r)
		case !bad || from == end:
			return err
		case end-from > 1:
			window = (end - from) / 2
		default:
			records[from].failure, from, window = err, end, 1
		}
	}

	b.blocked = blocked
	for id, at := range blocked {
		l.report.waiting(subject(id), l.withSkipAdvice(at.cause, at.record), "partition", at.Partition, "offset", at.Offset)
	}
	return nil
}

// withSkipAdvice adds the command that makes the group skip a record, unless its id is binary.
func (l *lane) withSkipAdvice(cause error, r *record) error {
	id := r.ID.or(r.IDBase64)
	if !isText(id) {
		return cause
	}
	flags := []string{"--group=" + l.db.group(), "--partition=" + r.Partition, fmt.Sprint("--offset=", r.Offset)}
	return fmt.Errorf("%s. To skip the record instead, run: %s", strings.TrimSuffix(cause.Error(), "."), queentype.Command("job cancel", []string{l.Topic, string(id)}, flags))
}

// convert returns the records that can be finished now, and those at which a partition waits.
func (l *lane) convert(to *definition, b *batch) (records []*record, blocked map[int64]*blockage) {
	records, blocked = make([]*record, 0, len(b.records)), map[int64]*blockage{}
	for i, bytes := 0, 0; i < len(b.records) && bytes < rowBytesMax; i++ {
		r := &b.records[i]
		if blocked[r.PartitionID] != nil {
			continue
		}
		err := to.convert(l.writes, r, &l.scratch)
		if _, bad := errors.AsType[badRecordError](err); err != nil && !bad {
			blocked[r.PartitionID] = &blockage{r, err}
			continue
		}
		r.failure, records = err, append(records, r)
		bytes += r.size()
	}
	return records, blocked
}

// count notes the records of a transaction that has committed.
func (l *lane) count(records []*record) {
	var dead, superseded int
	var first *record
	for i, r := range records {
		if i == 0 || r.PartitionID != records[i-1].PartitionID {
			l.report.resumed(subject(r.PartitionID), "partition", r.Partition)
		}
		switch {
		case r.failure != nil && first == nil:
			dead, first = 1, r
		case r.failure != nil:
			dead++
		case r.superseded:
			superseded++
		}
	}
	l.written.Add(int64(len(records) - dead - superseded))
	l.dead.Add(int64(dead))
	if first != nil {
		l.Log.Warn("records became dead letters", "records", dead, "firstPartition", first.Partition, "firstOffset", first.Offset, "firstError", first.reason())
	}
	if superseded > 0 {
		l.Log.Info("replayed dead letters were not written, because later records have their keys", "records", superseded)
	}
}
