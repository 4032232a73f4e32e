//go:build clients

package clientfaults

import (
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/testkit/poll"
)

// The topic of a late consumer has lateRecords, and its group has committed the offset lateCommitted.
const (
	lateRecords   = 20
	lateCommitted = 5
)

// lateConsumer is a consumer that starts during the fault. Its program gets no records to send.
type lateConsumer struct {
	client
	command []string
	workload
	want []string   // the records from the committed offset on
	runs []*program // it is started again if it has stopped during the fault
}

func (s *scenario) prepareLateConsumer(c client, command []string) *lateConsumer {
	cl := s.connect(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer cl.Close()
	c.name += "-late"
	admin := kadm.NewClient(cl)
	l := &lateConsumer{client: c, command: command, workload: workload{group: s.groupAtVictim(cl, c.name), topics: []string{c.name}}}
	s.createTopic(admin, c.name, 1)
	var records []*kgo.Record
	var offsets kadm.Offsets
	for partition := range int32(brokerCount) {
		offsets.AddOffset(c.name, partition, lateCommitted, -1)
		for offset := range lateRecords {
			id := fmt.Sprintf("%s/%d/%d", c.name, partition, offset)
			records = append(records, &kgo.Record{Topic: c.name, Partition: partition, Value: []byte(id)})
			if offset >= lateCommitted {
				l.want = append(l.want, id)
			}
		}
	}
	must(s.T, cl.ProduceSync(s.Context(), records...).FirstErr())
	poll.NoError(s, "the commit of "+l.group, func() error { return admin.CommitAllOffsets(s.Context(), l.group, offsets) })
	return l
}

func (l *lateConsumer) start(s *scenario) {
	c := l.client
	c.name = fmt.Sprint(c.name, len(l.runs)+1)
	l.runs = append(l.runs, s.startProgram(c, l.command, l.workload))
}

// difference returns the records that it has yet to read, and those that it has read before its committed offset.
func (l *lateConsumer) difference() (missing, early []string) {
	missing = slices.Clone(l.want)
	for _, p := range l.runs {
		for id := range p.history().first("consumed") {
			missing = slices.DeleteFunc(missing, func(wanted string) bool { return wanted == id })
			if !slices.Contains(l.want, id) {
				early = append(early, id)
			}
		}
	}
	return missing, early
}

// judgeLateConsumers requires that each has read exactly the records from its committed offset on. A consumer that
// cannot start without PostgreSQL may stop, because its supervisor sees that. It must not move, or wait forever.
func (s *scenario) judgeLateConsumers() {
	deadline := s.now() + progressTimeout
	for _, l := range s.late {
		missing, early := l.difference()
		for ; len(l.runs) > 0 && len(missing) > 0 && s.now() < deadline; missing, early = l.difference() {
			if first := l.runs[0]; len(l.runs) == 1 && first.reported("fatal") {
				first.kill()
				l.start(s)
			}
			pause(s.Context(), sendInterval/2)
		}
		s.Logf("%-14s started %d times", l.name, len(l.runs))
		if len(missing)+len(early) > 0 {
			s.Errorf("%s has not read %d records after its committed offsets, and has read %d before them", l.name, len(missing), len(early))
		}
		for _, p := range l.runs {
			p.kill()
		}
	}
}

// lockCursors blocks the table of committed offsets, as a migration may. Consumers can still join their groups.
func lockCursors(s *scenario) {
	conn, err := pgx.Connect(s.Context(), s.database.primary.URL)
	must(s.T, err)
	must(s.T, pgx.BeginFunc(s.Context(), conn, func(tx pgx.Tx) error {
		_, err := tx.Exec(s.Context(), `LOCK TABLE queen.cursors`)
		s.hold(lockTime)
		return err
	}))
	must(s.T, conn.Close(s.Context()))
}

// lockTime lets a consumer start, join its group and get an error for its first OffsetFetch.
const lockTime = 25 * time.Second
