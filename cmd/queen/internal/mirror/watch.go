package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"queenmq/cmd/queen/internal/kafkaread"
)

// How often the mirror reads each kind of state.
const (
	surveyInterval   = 250 * time.Millisecond // the source's offsets
	metadataInterval = 2 * time.Second        // the topics of both sides
	configInterval   = 10 * time.Second       // the source's configs
	recheckInterval  = 30 * time.Second       // the ends of idle partitions on Queen
)

// watch keeps the knowledge of the source up to date until ctx ends.
func (m *Mirror) watch(ctx context.Context) error {
	listedAt, recheckedAt := time.Now(), time.Now()
	return every(ctx, surveyInterval, func() error {
		var configs, leaders bool
		m.view(func() {
			configs = m.refreshedAt.Before(m.wantedAt) || time.Since(m.refreshedAt) > configInterval
			leaders, m.leadersOld = m.leadersOld, false
		})
		if configs || leaders || time.Since(listedAt) > metadataInterval {
			if err := m.tolerate(ctx, metadataOutage, m.refresh(ctx, configs)); err != nil {
				return err
			}
			listedAt = time.Now()
		}
		if time.Since(recheckedAt) > recheckInterval {
			m.update(m.recheckAll)
			recheckedAt = time.Now()
		}
		failure := m.survey(ctx)
		if err := cmp.Or(m.confirmMissed(ctx), m.warnOfLateWrites(ctx)); err != nil {
			return err
		}
		m.update(func() { m.watchedAt = m.refreshedAt })
		return m.tolerate(ctx, surveyOutage, failure)
	})
}

// halt stops the partition's topic, but leaves a missedError to confirmMissed. The caller holds the lock.
func (m *Mirror) halt(p *partition, conflict error) {
	if _, missed := errors.AsType[missedError](conflict); missed && !m.readOnly {
		p.missed = conflict
	} else {
		m.stop(p.topic, conflict)
	}
}

// confirmMissed stops the topics that have missed offsets, unless another run has extended the
// partition. Then the copy continues from there, and is checked again.
func (m *Mirror) confirmMissed(ctx context.Context) error {
	var held []*topic
	m.view(func() {
		held = slices.DeleteFunc(slices.Clone(m.ordered), func(t *topic) bool {
			return !t.copying() || !slices.ContainsFunc(t.partitions, func(p *partition) bool { return p.missed != nil })
		})
	})
	for _, t := range held {
		state, err := m.queen().MirrorTopic(ctx, t.name)
		if fatal(err) {
			return err
		} else if err != nil {
			return nil //nolint:nilerr // the next survey tries again
		}
		m.update(func() {
			for i, p := range t.partitions {
				switch {
				case p.missed == nil:
				case i >= len(state.Logs) || state.Logs[i].End <= p.queued:
					m.stop(t, p.missed)
				default:
					p.moveTo(state.Logs[i])
					if state.CaughtUpAt != nil {
						p.completeAt = later(p.completeAt, time.Now().Add(-state.Now.Sub(state.CaughtUpAt.Time)))
					}
				}
			}
		})
	}
	return nil
}

// warnOfLateWrites names the promoted topics that have grown on the source since.
func (m *Mirror) warnOfLateWrites(ctx context.Context) error {
	var grown []*topic
	m.view(func() {
		grown = slices.DeleteFunc(slices.Clone(m.ordered), func(t *topic) bool { return !t.promoted || t.err != nil || t.lateWrites || t.lag() == 0 })
	})
	for _, t := range grown {
		err := m.reloadEnds(ctx, t)
		if fatal(err) {
			return err
		} else if err != nil {
			return nil //nolint:nilerr // the next survey tries again
		}
		m.update(func() {
			t.lateWrites = t.lag() > 0
			if t.lateWrites {
				m.notices.once("the source has %d offsets of %s that were written after its promotion, and are not copied; move the producers that still write there", t.lag(), t.name)
			}
		})
	}
	return nil
}

// recheckAll makes the copiers compare the end of each log with Queen. The caller holds the lock.
func (m *Mirror) recheckAll() {
	for _, t := range m.ordered {
		for _, p := range t.partitions {
			p.recheck = true
		}
	}
}

// survey lists the offsets of all partitions, and looks for conflicts. It returns the first error of
// the source, after it has used the responses that it got.
func (m *Mirror) survey(ctx context.Context) (failure error) {
	type question struct {
		p          *partition
		generation int
		read       kafkaread.Mark
		checked    bool
		epochIndex int // in epochEnds, or -1
	}
	var questions []question
	var all, unchecked []kafkaread.Partition
	var epochs []int32
	m.view(func() {
		for _, t := range m.ordered {
			for _, p := range t.partitions {
				if t.err != nil {
					break
				}
				q := question{p: p, generation: p.generation, read: p.read, checked: p.checked, epochIndex: -1}
				if p.needsEpoch() && !t.promoted {
					q.epochIndex, unchecked, epochs = len(unchecked), append(unchecked, p.at), append(epochs, p.read.Epoch)
				}
				questions, all = append(questions, q), append(all, p.at)
			}
		}
	})
	now := time.Now()
	extents, epochEnds := m.cfg.Source.Extents(ctx, all), m.cfg.Source.EpochEnds(ctx, unchecked, epochs)
	m.update(func() {
		for i, q := range questions {
			p, err := q.p, extents[i].Err
			var epochEnd *kafkaread.EpochOffset
			if q.epochIndex >= 0 {
				epochEnd = &epochEnds[q.epochIndex]
				err = cmp.Or(err, epochEnd.Err)
			}
			switch {
			case p.topic.promoted:
				if err == nil {
					p.learn(extents[i])
				}
			case err != nil:
				m.leadersOld = true
				failure = cmp.Or(failure, partitionError(p.at, err))
			// Otherwise the copy moved while the source was asked, and the next survey checks it.
			case p.generation == q.generation && (q.checked || p.read == q.read):
				m.halt(p, p.survey(now, q.read, extents[i], epochEnd))
			}
		}
	})
	return failure
}

func partitionError(p kafkaread.Partition, err error) error {
	return fmt.Errorf("partition %d of %s: %w", p.Number, p.Topic, err)
}
