package jobs

import (
	"context"
	"fmt"

	"github.com/google/uuid"

	"queenmq/queen/internal/cluster"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/delay"
)

const (
	converting = "converting a group"
	// convertRowsMax limits the partitions and the begun jobs of a conversion, which is one commit. It holds the
	// lock of the group in all queues, so it must be short.
	convertRowsMax = 10_000
	// convertBegunMax limits its partitions with begun jobs, each of which takes several statements.
	convertBegunMax = 1000
	// convertAttempts allows for workers that begin other jobs while the keys are read.
	convertAttempts = 3
)

// ConvertGroup gives an HTTP group or a share group the order that its queue's options name, in one commit, and reports whether that
// changed it. Finished jobs stay finished, and the others keep their counts, delays and holds. It returns ErrGroupNotEmpty
// while a job is leased. It returns ErrGroupType for a Kafka consumer group, and for a group that keeps its own order.
func (svc *Control) ConvertGroup(ctx context.Context, group, queue string, how queentype.Conversion) (changed bool, err error) {
	s, err := svc.open(ctx, group, queue)
	if err != nil {
		return false, err
	}
	if s.Kafka {
		return false, s.conversionError("kafka")
	} else if s.Kind == "" && !s.Offsets {
		return false, s.unknownGroup()
	}
	if err := s.subscribe(ctx); err != nil {
		return false, err
	}
	defer svc.cfg.OnResume(s.Group) // also after an unknown outcome
	c := store.Conversion{Queue: s.Queue, Group: s.Group, Rows: convertRowsMax, Begun: convertBegunMax, Pause: how.Pause, KeepOwnOrder: how.KeepOwnOrder}
	if kafka := cluster.KafkaGroup(s.Group); kafka != nil {
		c.Slot, c.ID = kafka.Slot, []byte(kafka.ID)
	}
	for attempt := 1; ; attempt++ {
		var result store.Converted
		c.Call = uuid.Must(uuid.NewV7())
		if err := svc.cfg.Retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
			result, err = svc.cfg.DB.ConvertGroup(ctx, &c)
			return err
		}); err != nil {
			return false, dbcall.Wrap(converting, err)
		}
		if verdict := result.Verdict; verdict != "keys" || attempt == convertAttempts {
			return verdict == "converted", s.conversionError(verdict)
		}
		if err := s.readKeys(ctx, &c, result.Jobs); err != nil {
			return false, err
		}
	}
}

// readKeys puts the keys of the jobs in c.
func (s *scope) readKeys(ctx context.Context, c *store.Conversion, jobs [][2]int64) error {
	c.Epoch, c.Partitions, c.Offsets, c.Keys = s.cfg.DB.Incarnation().Epoch, nil, nil, nil
	for len(jobs) > 0 {
		const page = 500
		partition, offsets := jobs[0][0], []int64(nil)
		for ; len(jobs) > 0 && jobs[0][0] == partition && len(offsets) < page; jobs = jobs[1:] {
			offsets = append(offsets, jobs[0][1])
		}
		delay.ReportProgress(ctx)
		keys, err := s.keysAt(ctx, partition, offsets)
		if err != nil {
			return err
		}
		for _, o := range offsets {
			c.Partitions, c.Offsets, c.Keys = append(c.Partitions, partition), append(c.Offsets, o), append(c.Keys, keys[o])
		}
	}
	return nil
}

func (s *scope) conversionError(verdict string) error {
	name := queentype.GroupName(s.groupName())
	switch verdict {
	case "converted", "unchanged":
		return nil
	case "unknown":
		return s.unknownGroup()
	case "kafka":
		return fmt.Errorf("%w: %q is a Kafka consumer group, whose consumers decide the order", queentype.ErrGroupType, name)
	case "own":
		if s.Kind == store.GroupShare {
			return fmt.Errorf("%w: share group %q has its own order, in its config queen.order", queentype.ErrGroupType, name)
		}
		return fmt.Errorf("%w: the consumers of %q have asked for a stricter order; to convert it nevertheless, name it with --group", queentype.ErrGroupType, name)
	case "large":
		return fmt.Errorf("%w: %q is too large to convert, with over %d partitions or begun jobs, or over %d partitions with such jobs; "+
			"let it finish the jobs, remove partitions with deleteIdlePartitionsSeconds, or send new jobs to a new queue", queentype.ErrInvalidRequest, name, convertRowsMax, convertBegunMax)
	case "unfinished":
		return fmt.Errorf("%w: %q can return to order=partition only once it has finished the jobs that it has begun; wait for them, or cancel them. To list them, also with --state held, run: %s",
			queentype.ErrInvalidRequest, name, queentype.Command("job list", []string{s.queue.Name()}, queentype.Flag("group", name)))
	default:
		return fmt.Errorf("%w: workers of %q are running jobs; repeat the request with \"pause\":true until they finish, as queen queue convert does", queentype.ErrGroupNotEmpty, name)
	}
}
