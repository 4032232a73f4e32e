package jobs

import (
	"cmp"
	"context"
	"errors"

	"github.com/google/uuid"

	"queenmq/dedup"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// addResult adds the result of a finished job. A result proves that a worker has completed the job, even if its message
// was deleted while it ran. It is left out if a later replay of the job was canceled or discarded.
func (s *scope) addResult(ctx context.Context, j *queentype.Job) error {
	if j.Outcome == "canceled" || j.Outcome == "discarded" {
		return nil
	}
	result, err := s.cfg.DB.ResultAt(ctx, s.in(j.PartitionID), j.Offset)
	if errors.Is(err, store.ErrNotFound) {
		return nil
	}
	if err == nil {
		j.Outcome = "completed"
		j.Result, j.ResultError = store.DecodeResult(result)
	}
	return err
}

// findByResult finds a job whose message and id are gone, if its result is still kept. Otherwise it returns notFound, which
// is the error of the search for the message.
func (s *scope) findByResult(ctx context.Context, ref *queentype.JobRef, notFound error) (queentype.Job, error) {
	gone := errors.Is(notFound, errNoJob) || errors.Is(notFound, errUnsearched) || ref.Offset != nil && errors.Is(notFound, queentype.ErrUnresolvable)
	if !gone || len(ref.ID) == 0 {
		return queentype.Job{}, notFound
	}
	found, err := s.cfg.DB.FindResults(ctx, store.ResultQuery{
		Queue: s.Queue, Group: s.Group, Hash: uuid.UUID(dedup.Of(ref.ID)), Partition: ref.Partition, Offset: ref.Offset, Limit: copiesMax,
	})
	switch {
	case err != nil:
		return queentype.Job{}, dbcall.Wrap("find a job", err)
	case len(found) == 0:
		return queentype.Job{}, notFound
	}
	if ref.Offset == nil { // the id may stand for a newer job, which the queue has rejected
		rejection, err := s.cfg.Outbox.Rejection(ctx, ref.Queue, ref.ID)
		if rejection != "" || err != nil {
			return queentype.Job{}, cmp.Or(err, notFound)
		}
	}
	copies := map[place][]int64{}
	for _, r := range found {
		copies[place{r.Partition, r.Name}] = []int64{r.Offset}
	}
	return s.choose(ctx, ref, copies)
}
