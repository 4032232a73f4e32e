package jobs

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/reader"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// place is a partition.
type place struct {
	id   int64
	name string
}

// in returns the key of the group's state in a partition.
func (s *scope) in(partition int64) store.ShareKey {
	return store.ShareKey{Partition: partition, Group: s.Group}
}

func unfinished(state queentype.JobState) bool {
	return state != queentype.JobFinished && state != queentype.JobDead
}

// keyBytesMax limits the key that a job shows, and so the memory of a list.
const keyBytesMax = 1 << 10

// shownKey returns a copy of a key, or nil for a long one.
func shownKey(key []byte) []byte {
	if len(key) > keyBytesMax {
		return nil
	}
	return slices.Clone(key)
}

// job joins the state of a job with its message.
func (s *scope) job(p place, row *store.JobRow, m *queentype.StoredMessage) queentype.Job {
	j := queentype.Job{
		Queue: s.queue.Name(), Group: s.groupName(), Kind: s.Kind, Paused: s.Paused, Kafka: s.Kafka,
		ID: m.TransactionID, Key: shownKey(m.Key), Partition: p.name, PartitionID: p.id, Offset: row.Offset, CreatedAt: m.CreatedAt,
		State: queentype.JobState(row.State), Attempts: row.Deliveries, Failures: row.Failures, LastError: row.LastError, DeadLetterID: row.Letter,
		FailedAt: dbcall.TimeOrZero(row.FailedAt),
	}
	j.LastError = cmp.Or(s.sinkReason(&j), j.LastError)
	if j.State == queentype.JobHeld && j.LastError == "" {
		j.LastError = fmt.Sprintf("not completed after %d deliveries", j.Attempts)
	}
	if j.State == queentype.JobRunning {
		j.LeaseEnd = dbcall.TimeOrZero(row.Until)
		return j
	}
	j.NextRun = dbcall.TimeOrZero(row.Until)
	ripe := j.CreatedAt.Add(time.Duration(s.queue.Describe().Options.DelaySeconds) * time.Second)
	if j.State == queentype.JobWaiting && s.Kind != store.GroupShare && !s.Kafka && ripe.After(j.CreatedAt) && ripe.After(j.NextRun) && ripe.After(time.Now()) {
		j.NextRun = ripe
	}
	return j
}

// addDetails says how a job has ended and what it has returned, or which job or limit it waits for.
func (s *scope) addDetails(ctx context.Context, j *queentype.Job) error {
	if j.State == queentype.JobWaiting || j.State == queentype.JobRetrying {
		if err := s.addBlocker(ctx, j); err != nil {
			return err
		}
		return s.addLimit(ctx, j)
	}
	if j.State != queentype.JobFinished {
		return nil
	}
	outcome, err := s.cfg.DB.JobOutcome(ctx, s.in(j.PartitionID), j.Offset, j.CreatedAt.IsZero())
	if err != nil {
		return err
	}
	j.Outcome = outcome
	return s.addResult(ctx, j)
}

// rangesOf joins ascending offsets.
func rangesOf(offsets []int64) (ranges [][2]int64) {
	for _, o := range offsets {
		if n := len(ranges) - 1; n >= 0 && ranges[n][1]+1 == o {
			ranges[n][1] = o
		} else {
			ranges = append(ranges, [2]int64{o, o})
		}
	}
	return ranges
}

// messagesAt returns the ids, keys and times of the messages at ascending offsets, from the log or from the
// group's unfinished replays. An offset without a message is left out.
func (svc *Control) messagesAt(ctx context.Context, k store.ShareKey, offsets []int64) (map[int64]*queentype.StoredMessage, error) {
	wanted := &wantedMessages{partition: k.Partition, offsets: offsets}
	err := svc.readMessages(ctx, k.Group, wanted)
	return wanted.found, err
}

// wantedMessages holds the offsets and the result of messagesAt for one partition.
type wantedMessages struct {
	partition int64
	offsets   []int64
	found     map[int64]*queentype.StoredMessage
}

func (w *wantedMessages) add(m queentype.StoredMessage) {
	w.found[m.Offset] = &queentype.StoredMessage{TransactionID: slices.Clone(m.TransactionID), Key: shownKey(m.Key), Offset: m.Offset, CreatedAt: m.CreatedAt}
}

// readMessages is messagesAt for several partitions, whose logs it reads together.
func (svc *Control) readMessages(ctx context.Context, group string, wanted ...*wantedMessages) error {
	scans := make([]*reader.IDScan, len(wanted))
	for i, w := range wanted {
		w.found = make(map[int64]*queentype.StoredMessage, len(w.offsets))
		scans[i] = &reader.IDScan{Partition: w.partition, Ranges: rangesOf(w.offsets), Each: w.add}
	}
	if err := svc.cfg.Reader.ScanManyIDs(ctx, scans); err != nil {
		return err
	}
	for _, w := range wanted {
		missing := slices.DeleteFunc(slices.Clone(w.offsets), func(o int64) bool { return w.found[o] != nil })
		replayed, err := svc.cfg.Shares.ReplayedIDs(ctx, store.ShareKey{Partition: w.partition, Group: group}, missing)
		if err != nil {
			return err
		}
		for _, m := range replayed {
			w.add(m)
		}
	}
	return nil
}

// describeStarted adds the messages to jobs, which are ordered by partition and offset. It leaves out
// the offsets that hold no message, such as those of transaction markers.
func (s *scope) describeStarted(ctx context.Context, started []store.StartedJob) ([]queentype.Job, error) {
	var wanted []*wantedMessages
	of := make([]*wantedMessages, len(started))
	for i, j := range started {
		if i == 0 || j.Partition != started[i-1].Partition {
			wanted = append(wanted, &wantedMessages{partition: j.Partition})
		}
		of[i] = wanted[len(wanted)-1]
		of[i].offsets = append(of[i].offsets, j.Offset)
	}
	if err := s.readMessages(ctx, s.Group, wanted...); err != nil {
		return nil, err
	}
	jobs := make([]queentype.Job, 0, len(started))
	for i := range started {
		j := &started[i]
		if m := of[i].found[j.Offset]; m != nil {
			jobs = append(jobs, s.job(place{j.Partition, j.Name}, &j.JobRow, m))
		}
	}
	return jobs, nil
}
