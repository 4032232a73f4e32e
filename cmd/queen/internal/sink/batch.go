package sink

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"queenmq/queen/queentype"
)

// rowBytesMax limits the rows of one batch. A few bytes of Avro can stand for megabytes, so the size of a pop does not.
const rowBytesMax = 8 << 20

// recordsPerCPU is the number of records in a batch that are worth converting on another CPU.
const recordsPerCPU = 1000

// badRecordsMax is the number of bad records in a row after which they get a commit of their own.
const badRecordsMax = 100

// refusalsMax is the number of partitions that PostgreSQL may hold up in one batch. The cause is then likely to concern all.
const refusalsMax = 3

// destination is a table or a function, as it was defined when the sink last looked. It is immutable.
type destination interface {
	// convert sets a record's cells. A badRecordError makes it a dead letter. With any other error, its partition waits.
	convert(ctx context.Context, r *record, c *converter) error
	// fit returns how many of the first records one transaction can write. That is at least one, if there are any.
	fit(records []*record) int
	// prepare completes the cells for which it needs PostgreSQL. It can fail with a refusedError.
	prepare(ctx context.Context, db *database, records []*record) error
	// statements returns the statements that write the records. Unless afterRefusal is set, they may be faster ones that can
	// fail without a cause in any record.
	statements(records []*record, afterRefusal bool) []statement
	// blame returns the cause of a refusal; see inquiry.
	blame(ctx context.Context, q *inquiry) error
}

// badRecordError says why a record can never be written as it is.
type badRecordError struct{ error }

func badRecord(format string, args ...any) error { return badRecordError{fmt.Errorf(format, args...)} }

// batch is the result of one pop. Each partition's records are together and in order.
type batch struct {
	lease   string
	records []record
	bytes   int // of the response

	conn                *pgx.Conn           // of its transactions; nil before the first
	blocked             map[int64]*blockage // by partition id
	refused             bool                // PostgreSQL has refused one of them
	converted, rowBytes int                 // the records that were ready to be written, and their size
	finished            int                 // the records that were written or dead-lettered
	writeTime           time.Duration       // of the statements, without their commits
}

// blockage is a record at which its partition waits.
type blockage struct {
	*record
	cause error
}

// block makes a partition wait at a record, and removes that record and the partition's later ones from a list.
func (b *batch) block(records []*record, at *record, cause error) []*record {
	b.blocked[at.PartitionID] = &blockage{at, cause}
	return slices.DeleteFunc(records, func(r *record) bool { return r.PartitionID == at.PartitionID && r.Offset >= at.Offset })
}

// write finishes the records of a batch, apart from those that must wait. It stops early once ctx has ended.
func (l *lane) write(ctx context.Context, to *definition, b *batch) (err error) {
	records := l.convert(to, b)
	if t, ok := to.destination.(*table); ok {
		records, err = l.checkOrder(ctx, t, b, records)
	}
	if err == nil {
		err = l.commitAll(ctx, to, b, records)
	}
	if err == nil && len(b.blocked) > 0 { // a change of the table may have removed the cause
		err = l.db.commit(l.writes, to, b, nil)
	}
	if err != nil {
		clear(b.blocked)
		return err
	}
	for _, at := range b.blocked {
		l.report.blocked(at.record, l.withSkipAdvice(at.cause, at.record))
	}
	return nil
}

// commitAll writes records in as few transactions as their failures allow.
//
// The first transaction has all records. After one that PostgreSQL has refused, the next takes half as many, until the
// record is alone. Savepoints would need as many steps, and slow the whole server down from 64 on.
// The records from done up to from are bad ones, which wait for the next commit.
func (l *lane) commitAll(ctx context.Context, to *definition, b *batch, records []*record) error {
	for done, from, window, refusals := 0, 0, len(records), 0; done < len(records) && ctx.Err() == nil; {
		end := from
		if from-done < badRecordsMax {
			end += to.fit(records[from:min(from+window, len(records))])
		}
		err := l.db.commit(l.writes, to, b, records[done:end])
		refusal, refused := errors.AsType[refusedError](err)
		switch {
		case err == nil:
			b.finished += end - done
			l.count(records[done:end])
			done, from, window = end, end, 2*(end-from)+1
			continue
		case errors.Is(err, errTryAgain):
			continue
		case !refused || from == end:
			return err
		case end-from > 1 || !b.refused:
			window, b.refused = max((end-from)/2, 1), true
			continue
		}

		q := &inquiry{db: l.db, record: records[from], refusal: refusal}
		cause := to.blame(l.writes, q)
		if q.err != nil {
			return q.err
		}
		if _, bad := errors.AsType[badRecordError](cause); bad {
			q.record.failure, from, window = cause, end, 1
			continue
		}
		records, refusals = b.block(records, q.record, cause), refusals+1
		if refusals == refusalsMax {
			records = records[:from]
		}
	}
	return nil
}

// withSkipAdvice adds the command that makes the group skip a record, unless its id is binary or the wait ends by itself.
func (l *lane) withSkipAdvice(cause error, r *record) string {
	text := storable(cause)
	if !isText(r.TransactionID) || errors.Is(cause, errOlderRecords) {
		return text
	}
	flags := []string{"--group=" + l.db.group(), "--partition=" + r.Partition, fmt.Sprint("--offset=", r.Offset)}
	return fmt.Sprintf("%s. To skip the record, run: %s", strings.TrimSuffix(text, "."), queentype.Command("job cancel", []string{l.Topic, string(r.TransactionID)}, flags))
}

// convert returns the records that can be finished now, and notes those at which a partition waits. It uses several CPUs,
// because with one partition nothing else can run meanwhile.
func (l *lane) convert(to *definition, b *batch) []*record {
	parts := min(1+len(b.records)/recordsPerCPU, len(l.scratch.converters), runtime.GOMAXPROCS(0))
	var converting sync.WaitGroup
	for part := range parts {
		records := b.records[part*len(b.records)/parts : (part+1)*len(b.records)/parts]
		converting.Go(func() { l.convertPart(to, records, &l.scratch.converters[part], rowBytesMax/parts) })
	}
	converting.Wait()

	records := make([]*record, 0, len(b.records))
	for i := range b.records {
		r := &b.records[i]
		_, bad := errors.AsType[badRecordError](r.failure)
		switch {
		case len(b.blocked) > 0 && b.blocked[r.PartitionID] != nil:
		case !r.converted:
			return records
		case r.failure != nil && !bad:
			b.blocked[r.PartitionID] = &blockage{r, r.failure}
		default:
			records, b.converted, b.rowBytes = append(records, r), b.converted+1, b.rowBytes+r.size()+to.rowBytes
		}
	}
	return records
}

// convertPart converts records until their rows have about bytesMax. It passes over those behind one that must wait.
func (l *lane) convertPart(to *definition, records []record, c *converter, bytesMax int) {
	var waiting int64 // a partition's id
	for i, bytes := 0, 0; i < len(records) && bytes < bytesMax; i++ {
		r := &records[i]
		if r.PartitionID == waiting {
			continue
		}
		r.failure, r.converted = to.convert(l.writes, r, c), true
		if _, bad := errors.AsType[badRecordError](r.failure); r.failure != nil && !bad {
			waiting = r.PartitionID
		}
		bytes += r.size() + to.rowBytes
	}
}

// count notes the records of a transaction that has committed.
func (l *lane) count(records []*record) {
	var written, dead, skipped int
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
		case r.action == superseded:
			skipped++
		case r.action != expectNoRow:
			written++
		}
	}
	l.written.Add(int64(written))
	l.dead.Add(int64(dead))
	if first != nil {
		l.Log.Warn("records became dead letters", "records", dead, "firstPartition", first.Partition, "firstOffset", first.Offset, "firstError", first.reason())
	}
	if skipped > 0 {
		l.Log.Info("replayed dead letters were not written, because their rows have later records", "records", skipped)
	}
}
