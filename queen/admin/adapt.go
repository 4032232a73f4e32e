package admin

import (
	"context"
	"slices"
	"time"

	"queenmq/queen"
)

// adapt completes an engine that may have only some methods of queen.Engine.
func adapt(given any) *engine {
	e := &engine{}
	none, basic := absent{}, fallback{e}
	*e = engine{
		queueFinder:       partOf[queueFinder](given, none),
		queueLister:       partOf[queueLister](given, none),
		queueProber:       partOf[queueProber](given, basic),
		queueDeleter:      partOf[queueDeleter](given, none),
		batchDeleter:      partOf[batchDeleter](given, basic),
		truncater:         partOf[truncater](given, none),
		idFinder:          partOf[idFinder](given, none),
		gaplessEngine:     partOf[gaplessEngine](given, basic),
		lagEngine:         partOf[lagEngine](given, none),
		laggingFilter:     partOf[laggingFilter](given, basic),
		groupEngine:       partOf[groupEngine](given, none),
		pagedSeeker:       partOf[pagedSeeker](given, basic),
		groupQueues:       partOf[groupQueues](given, none),
		groupDeleter:      partOf[groupDeleter](given, none),
		groupConfigEngine: partOf[groupConfigEngine](given, basic),
		deadLetterEngine:  partOf[deadLetterEngine](given, none),
		deadLetterGroups:  partOf[deadLetterGroups](given, none),
		pagedReplayer:     partOf[pagedReplayer](given, basic),
		holdEnder:         partOf[holdEnder](given, none),
		jobEngine:         partOf[jobEngine](given, none),
		groupConverter:    partOf[groupConverter](given, none),
		timerEngine:       partOf[timerEngine](given, none),
		timerInspector:    partOf[timerInspector](given, none),
		inboundCounter:    partOf[inboundCounter](given, none),
		timerQueueFilter:  partOf[timerQueueFilter](given, basic),
		mirrorReader:      partOf[mirrorReader](given, none),
		mirrorGroupCopier: partOf[mirrorGroupCopier](given, basic),
		scans:             partOf[scanEngine](given, none),
		offsets:           partOf[offsetEngine](given, none),
		purges:            partOf[purgeEngine](given, none),
	}
	// These parts count only together with another.
	e.configurer, e.mirrorEngine, e.topicEngine = none, none, none
	if e.queueFinder != none {
		e.configurer, e.mirrorEngine = partOf[configurer](given, none), partOf[mirrorEngine](given, none)
	}
	if e.queueLister != none {
		e.topicEngine = partOf[topicEngine](given, none)
	}
	if e.queueDeleter == none {
		e.batchDeleter = basic
	}
	return e
}

func partOf[Part any](given any, otherwise Part) Part {
	if part, ok := given.(Part); ok {
		return part
	}
	return otherwise
}

// fallback replaces a part that the engine lacks with a default, or with the methods of other parts.
type fallback struct{ engine *engine }

// QueueExists reports false, so the caller needs the permission to create the queue.
func (fallback) QueueExists(context.Context, string) (bool, error) { return false, nil }

// GaplessEnds knows no range without gaps, so a scan reads the messages that it skips.
func (fallback) GaplessEnds(context.Context, []queen.OffsetRange) ([]int64, error) { return nil, nil }

// GroupConfigs returns no overrides, so all groups have the defaults.
func (fallback) GroupConfigs(context.Context, string) (map[string]string, error) { return nil, nil }

func (fallback) AlterGroupConfigs(context.Context, string, queen.GroupConfigChange) error {
	return errUnsupported
}

func (f fallback) DeleteQueues(ctx context.Context, refs []queen.QueueRef) []queen.QueueAnswer {
	results := make([]queen.QueueAnswer, len(refs))
	for i, ref := range refs {
		results[i].Queue, results[i].Err = f.engine.DeleteQueue(ctx, ref)
	}
	return results
}

// SeekPage moves all partitions as one page.
func (f fallback) SeekPage(ctx context.Context, group, queue string, from int, to queen.SeekTo) (page []queen.Sought, next int, err error) {
	if from != 0 {
		return nil, 0, errUnsupported
	}
	page, err = f.engine.Seek(ctx, group, queue, "", to)
	return page, 0, err
}

func (f fallback) LaggingWhere(ctx context.Context, age time.Duration, keep func(queue, group string) bool) ([]queen.PartitionLag, time.Time, error) {
	all, at, err := f.engine.Lagging(ctx, age)
	return filtered(all, func(l queen.PartitionLag) bool { return keep(l.Queue, l.Group) }), at, err
}

func (f fallback) TimerQueuesWhere(ctx context.Context, keep func(queue string) bool) ([]string, error) {
	names, err := f.engine.TimerQueues(ctx)
	return filtered(names, keep), err
}

// ReplayDeadLetterPage has no cursors, so its first page is the last.
func (f fallback) ReplayDeadLetterPage(ctx context.Context, q queen.DeadQuery, cursor string) (page queen.ReplayPage, err error) {
	if cursor != "" {
		return page, invalid("cursor: this server's engine cannot continue a replay")
	}
	page.Results, err = f.engine.ReplayDeadLetters(ctx, q)
	if err != nil {
		return page, err
	}
	q.Limit, q.Skip, q.SkipCount = 1, 0, false
	_, page.Remaining, err = f.engine.DeadLetters(ctx, q)
	if err != nil {
		page.Remaining = -1
	}
	return page, nil
}

// CopyMirrorGroup copies a group either in all topics or in none, and cannot validate.
func (f fallback) CopyMirrorGroup(ctx context.Context, p queen.MirrorPosition) (copied queen.MirrorGroupCopy, err error) {
	if p.Validate {
		return copied, errUnsupported
	}
	copied.MirrorGroup, err = f.engine.MirrorOffsets(ctx, p.GroupID, p.Share, p.Offsets)
	if copied.Active {
		for _, o := range p.Offsets {
			copied.UsedTopics = append(copied.UsedTopics, o.Partition.Queue.Name)
		}
		slices.Sort(copied.UsedTopics)
		copied.UsedTopics = slices.Compact(copied.UsedTopics)
	}
	return copied, err
}
