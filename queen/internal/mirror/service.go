package mirror

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"

	"queenmq/queen/internal/catalog"
	"queenmq/queen/internal/dbcall"
	"queenmq/queen/internal/reader"
	"queenmq/queen/queentype"
	"queenmq/store"
	"queenmq/store/delay"
)

// Config holds the dependencies of a Target.
type Config struct {
	DB      *store.DB
	Retrier *dbcall.Retrier
	Catalog *catalog.Catalog
	Admin   *catalog.Admin
	Reader  *reader.Reader
}

// Target manages mirrored topics. It has no state of its own.
type Target struct{ cfg Config }

// New returns a Target.
func New(cfg Config) *Target { return &Target{cfg} }

// CheckMirror returns the error that BeginMirror would, and changes nothing.
func (svc *Target) CheckMirror(ctx context.Context, s queentype.MirrorSpec) error {
	_, err := svc.begin(ctx, s, nil)
	return err
}

// BeginMirror makes an existing, empty topic a mirror, or updates one, and adds the missing partitions.
// It leaves a promoted mirror of the same source unchanged.
func (svc *Target) BeginMirror(ctx context.Context, s queentype.MirrorSpec) error {
	if s.Configs == nil {
		s.Configs = map[string]string{}
	}
	q, err := svc.begin(ctx, s, s.Configs)
	if err == nil {
		err = svc.cfg.Catalog.Reload(ctx, q)
	}
	if err != nil || !q.Describe().Mirrored || q.PartitionCount() >= s.Partitions {
		return err
	}
	_, err = svc.cfg.Admin.GrowMirror(ctx, s.Topic, s.Partitions)
	if errors.Is(err, queentype.ErrInvalidPartitions) {
		return nil // a second mirror has added them
	}
	return err
}

func (svc *Target) begin(ctx context.Context, s queentype.MirrorSpec, configs map[string]string) (*catalog.Queue, error) {
	q, verdict, err := svc.decide(ctx, s.Topic, "begin mirror", func(ctx context.Context, queue int64) (store.MirrorVerdict, error) {
		return svc.cfg.DB.BeginMirror(ctx, queue, s.Source, s.Partitions, configs)
	})
	if err != nil {
		return nil, err
	}
	var why string
	switch verdict {
	case store.MirrorUnknown:
		svc.cfg.Catalog.Invalidate(q)
		return nil, catalog.UnknownQueueError(queentype.QueueRef{Name: s.Topic})
	case store.MirrorOtherSource:
		m, err := svc.cfg.DB.Mirror(ctx, q.ID)
		if err != nil {
			return nil, dbcall.Wrap("find mirror", err)
		}
		why = fmt.Sprintf("is a copy of topic id %q in cluster %q, but the source now has topic id %q in cluster %q",
			m.TopicID, m.ClusterID, s.Source.TopicID, s.Source.ClusterID)
	case store.MirrorHTTPQueue:
		why = "exists here as an HTTP queue"
	case store.MirrorMorePartitions:
		why = fmt.Sprintf("has more partitions here than the source's %d", s.Partitions)
	case store.MirrorOtherData:
		why = "exists here with other data"
	default:
		return q, nil
	}
	return nil, fmt.Errorf("%w: %q %s; delete it here to copy the source's topic, or leave it out", queentype.ErrMirrorConflict, s.Topic, why)
}

// PromoteMirror makes a mirrored topic writable on all brokers. It may be repeated.
//
// Kafka deletes whole segment files, so it keeps records that are past their retention. The promotion
// would delete those at once. It is therefore refused while a group has yet to read one.
func (svc *Target) PromoteMirror(ctx context.Context, topic string, p store.Promotion) error {
	var result store.Promoted
	q, verdict, err := svc.decide(ctx, topic, "promote mirror", func(ctx context.Context, queue int64) (_ store.MirrorVerdict, err error) {
		result, err = svc.cfg.DB.PromoteMirror(ctx, queue, p)
		return result.Verdict, err
	})
	switch {
	case err != nil:
		return err
	case verdict == store.MirrorUnknown:
		return notMirrored(topic)
	case verdict == store.MirrorBehind:
		return fmt.Errorf("%w: the copy of %q has not reached the source's end; promote it again", queentype.ErrMirrorConflict, topic)
	case verdict == store.MirrorOtherData:
		return fmt.Errorf("%w: a transaction has written to %q; delete the topic here to copy it again", queentype.ErrMirrorConflict, topic)
	case verdict == store.MirrorUnread:
		return fmt.Errorf("%w: group %q has yet to read offset %d of partition %d of %q, which retention would delete at once; "+
			"let the group catch up, raise the topic's retention.ms or retention.bytes, or add --force",
			queentype.ErrMirrorConflict, result.Unread.Group, result.Unread.Offset, result.Unread.Partition, topic)
	}
	defer delay.Sleep(context.WithoutCancel(ctx), catalog.PromotionWait)
	return svc.cfg.Catalog.Reload(ctx, q)
}

// decide makes an idempotent call for a topic.
func (svc *Target) decide(ctx context.Context, topic, verb string, call func(context.Context, int64) (store.MirrorVerdict, error),
) (q *catalog.Queue, verdict store.MirrorVerdict, err error) {
	q, err = svc.cfg.Catalog.Queue(ctx, queentype.QueueRef{Name: topic})
	if err != nil {
		return nil, "", err
	}
	err = svc.cfg.Retrier.UntilKnown(ctx, func(ctx context.Context) (err error) {
		verdict, err = call(ctx, q.ID)
		return err
	})
	return q, verdict, dbcall.Wrap(verb, err)
}

// Mirror returns a topic that is or was mirrored. Any other topic is ErrUnknownQueue.
func (svc *Target) Mirror(ctx context.Context, topic string) (s queentype.MirrorState, err error) {
	q, err := svc.cfg.Catalog.Queue(ctx, queentype.QueueRef{Name: topic})
	if err != nil {
		return s, err
	}
	s.Mirror, err = svc.find(ctx, q)
	if err != nil {
		return queentype.MirrorState{}, err
	}
	s.Logs, err = svc.cfg.DB.MirrorPartitions(ctx, q.ID)
	if err != nil {
		return queentype.MirrorState{}, dbcall.Wrap("find mirror", err)
	}
	// A mirror does not send again what this reports as stored.
	return s, svc.cfg.Retrier.AwaitStandby(ctx)
}

func (svc *Target) find(ctx context.Context, q *catalog.Queue) (store.Mirror, error) {
	m, err := svc.cfg.DB.Mirror(ctx, q.ID)
	if errors.Is(err, store.ErrNotFound) {
		return m, notMirrored(q.Name())
	}
	return m, dbcall.Wrap("find mirror", err)
}

func notMirrored(topic string) error {
	return fmt.Errorf("%w: %q was never mirrored", queentype.ErrUnknownQueue, topic)
}

// Mirrors returns all topics and groups that are or were mirrored, by name.
func (svc *Target) Mirrors(ctx context.Context) ([]store.Mirror, []store.MirrorGroup, error) {
	topics, topicsErr := svc.cfg.DB.Mirrors(ctx)
	groups, groupsErr := svc.cfg.DB.MirrorGroups(ctx)
	return topics, groups, dbcall.Wrap("list mirrors", cmp.Or(topicsErr, groupsErr))
}

// ReportMirrors stores the progress of topics.
func (svc *Target) ReportMirrors(ctx context.Context, reports []store.MirrorReport) error {
	return dbcall.Wrap("store mirror progress", svc.cfg.DB.ReportMirrors(ctx, reports))
}

// MirrorTransactions stores transactional ids of the source, so that EndTxn accepts a repeat of the
// commits that were made there. They expire like other transactional ids.
func (svc *Target) MirrorTransactions(ctx context.Context, list []store.MirrorTransaction) error {
	for _, t := range list {
		if err := queentype.ValidateTransactionalID(t.ID); err != nil {
			return err
		}
	}
	return dbcall.Wrap("copy transactional ids", svc.cfg.DB.PutMirrorTransactions(ctx, list))
}

// batchBytesMax limits the result of Batches, except that its first batch may have any size.
const batchBytesMax = 512 << 10

// MirrorBatches reads a topic that is still mirrored, so that a mirror can compare it with the source.
func (svc *Target) MirrorBatches(ctx context.Context, at queentype.PartitionRef, offset int64) (queentype.MirrorBatches, error) {
	q, err := svc.cfg.Catalog.Queue(ctx, at.Queue)
	if err != nil {
		return queentype.MirrorBatches{}, err
	}
	results, err := svc.cfg.Reader.Read(ctx, queentype.ReadRequest{
		Items:    []queentype.ReadItem{{Partition: at, Offset: offset, MaxBytes: batchBytesMax, CurrentEpoch: -1, LastFetchedEpoch: -1}},
		MaxBytes: batchBytesMax,
	})
	if err != nil {
		return queentype.MirrorBatches{}, err
	}
	got := &results[0]
	defer got.Release()
	if got.Err != nil && !errors.Is(got.Err, queentype.ErrOffsetOutOfRange) {
		return queentype.MirrorBatches{}, got.Err
	}
	// After the read, so that no record that was written after the promotion is returned.
	m, err := svc.find(ctx, q)
	if err != nil {
		return queentype.MirrorBatches{}, err
	}
	if m.PromotedAt != nil {
		return queentype.MirrorBatches{}, fmt.Errorf("%w: %q is promoted; read it as a consumer", queentype.ErrMirrorConflict, m.Topic)
	}
	return queentype.MirrorBatches{LogStart: got.LogStart, End: got.HighWatermark, Data: bytes.Join(got.Batches, nil)}, nil
}
