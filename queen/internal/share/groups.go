package share

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/google/uuid"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/cluster"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// ShareGroups returns the sorted ids of the share groups.
func (svc *RecordLocks) ShareGroups(ctx context.Context) ([]string, error) {
	names, err := svc.db.ShareGroups(ctx)
	for i, name := range names {
		names[i] = queentype.KafkaGroupID(name)
	}
	slices.Sort(names)
	return names, dbcall.Wrap("list share groups", err)
}

// IsShareGroup reports whether a share group of this name is stored.
func (svc *RecordLocks) IsShareGroup(ctx context.Context, id string) (bool, error) {
	g, err := svc.find(ctx, id)
	return g.exists, err
}

type storedGroup struct {
	name   string
	exists bool
	topics []uuid.UUID
}

func (svc *RecordLocks) find(ctx context.Context, id string) (g storedGroup, err error) {
	g.name, err = queentype.StoredGroupName(id)
	if err != nil {
		return g, err
	}
	g.topics, err = svc.db.ShareGroupTopics(ctx, g.name)
	if errors.Is(err, store.ErrNotFound) {
		return g, nil
	}
	g.exists = err == nil
	return g, dbcall.Wrap("find share group", err)
}

// InitShareGroup creates a share group if needed, and stores its first position in each topic
// that is new to it. Call it before assigning a topic's partitions. Unknown topics are skipped,
// and partitions added later start at 0. It returns ErrGroupType if the name is in use.
func (svc *RecordLocks) InitShareGroup(ctx context.Context, id string, topics []queentype.QueueRef) error {
	g, err := svc.find(ctx, id)
	if err != nil {
		return err
	}
	if g.exists {
		err = svc.cfg.Retrier.AwaitStandby(ctx)
	} else {
		err = svc.create(ctx, g.name)
	}
	if err != nil {
		return err
	}
	queues, err := svc.queues(ctx, topics)
	for _, q := range queues {
		if q == nil || slices.Contains(g.topics, q.Topic) {
			continue
		}
		if err := svc.initTopic(ctx, g.name, q); err != nil && !errors.Is(err, queentype.ErrUnknownQueue) {
			return err
		}
		g.topics = append(g.topics, q.Topic)
	}
	return err
}

// create stores a new share group, unless another kind of group uses the name. A consumer group uses its name as soon
// as it has members, even before its first offset commit.
func (svc *RecordLocks) create(ctx context.Context, name string) error {
	members, err := svc.db.GroupMembers(ctx, cluster.KafkaGroup(name))
	if members > 0 {
		err = store.ErrGroupType
	}
	if err != nil {
		return dbcall.Wrap("create share group", err)
	}
	return svc.storeStart(ctx, name, 0, nil, nil)
}

// initPartitionsStep limits the partitions that initTopic reads at once.
const initPartitionsStep = 2000

// initTopic applies share.auto.offset.reset to every partition of a topic.
func (svc *RecordLocks) initTopic(ctx context.Context, group string, q *catalog.Queue) error {
	settings, err := svc.cfg.GroupConfigs.Current(ctx, queentype.KafkaGroupID(group))
	if err != nil {
		return err
	}
	oldest := max(time.Now().Add(-settings.ShareResetAge).UnixMilli(), 0)
	var partitions, starts []int64
	for from, more := 0, true; more; more = from != 0 {
		var logs []*catalog.Partition
		logs, from, err = svc.cfg.Catalog.PartitionPage(ctx, q, from, initPartitionsStep)
		if err != nil {
			return err
		}
		ids := make([]int64, len(logs))
		for i, log := range logs {
			ids[i] = log.ID
		}
		marks, err := svc.db.Marks(ctx, ids)
		if err != nil {
			return dbcall.Wrap("read watermarks", err)
		}
		var atTime []int64
		if settings.ShareReset == queentype.ResetByDuration {
			atTime, err = svc.cfg.Reader.OffsetsAtTime(ctx, ids, oldest)
			if err != nil {
				return err
			}
		}
		for i, m := range marks {
			start := m.NextOffset
			if settings.ShareReadCommitted {
				start = m.LastStable()
			}
			switch {
			case !m.Found:
				continue
			case settings.ShareReset == queentype.ResetEarliest:
				start = m.LogStart
			case atTime != nil && atTime[i] >= 0:
				start = min(start, atTime[i])
			}
			partitions, starts = append(partitions, ids[i]), append(starts, start)
		}
	}
	return svc.storeStart(ctx, group, q.ID, partitions, starts)
}

func (svc *RecordLocks) storeStart(ctx context.Context, group string, queue int64, partitions, offsets []int64) error {
	err := svc.cfg.Retrier.UntilKnown(ctx, func(ctx context.Context) error {
		return svc.db.InitShareGroup(ctx, group, queue, partitions, offsets)
	})
	for _, id := range partitions {
		svc.Invalidate(store.ShareKey{Partition: id, Group: group})
	}
	return dbcall.Wrap("create share group", err)
}

// queues resolves topics. The entry for an unknown topic is nil.
func (svc *RecordLocks) queues(ctx context.Context, topics []queentype.QueueRef) ([]*catalog.Queue, error) {
	if err := svc.cfg.Catalog.SyncDeletions(ctx); err != nil {
		return nil, err
	}
	return svc.cfg.Catalog.LookUp(ctx, topics)
}

// resolve returns a partition or an error for each ref.
func (svc *RecordLocks) resolve(ctx context.Context, refs []queentype.PartitionRef) ([]*catalog.Partition, []error) {
	logs, errs := make([]*catalog.Partition, len(refs)), make([]error, len(refs))
	resolver := svc.cfg.Catalog.Resolver(len(refs), func(i int) queentype.QueueRef { return refs[i].Queue })
	for i, ref := range refs {
		logs[i], errs[i] = resolver.Partition(ctx, ref)
	}
	return logs, errs
}
