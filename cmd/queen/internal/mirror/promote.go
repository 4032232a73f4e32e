package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"queenmq/cmd/queen/internal/kafkaread"
	"queenmq/queen/api"
	"queenmq/queen/client"
	"queenmq/store/delay"
)

// Promote copies what is left, and makes each topic writable whose source has not grown for the
// quiet period and has no open transaction. force waives these two conditions, that all groups
// were copied, and that retention deletes nothing that a group has yet to read. It does
// not promote a topic that has stopped.
func (m *Mirror) Promote(ctx context.Context, quiet time.Duration, force bool) (Result, error) {
	if err := m.checkSelection(ctx); err != nil {
		return Result{}, err
	}
	before := make(map[*partition]int64)
	err := m.while(ctx, func(ctx context.Context) error {
		m.copyTransactions(ctx) // first, so that the selected topics get the records of each commit
		if err := m.catchUp(ctx); err != nil {
			return err
		}
		if !force {
			m.noteEnds(before)
		}
		if len(before) > 0 {
			if quiet > 0 {
				m.cfg.Notice(fmt.Sprintf("waiting %s to see whether the source still grows", quiet))
			}
			delay.Sleep(ctx, quiet)
			m.update(func() {
				for _, t := range m.ordered { // equal offsets do not rule out a topic that was created again
					t.doubt()
				}
			})
			if err := m.catchUp(ctx); err != nil {
				return err
			}
		}
		return m.finishGroups(ctx)
	})
	if err == nil {
		err = m.retry(ctx, func() error { return m.report(ctx) })
	}
	if err != nil {
		return Result{}, err
	}
	// Nothing else runs now, so the lock is not needed.
	groupErr, held := m.groupsRefusal(), m.groups.objections()
	refusals := make([]error, len(m.ordered))
	var requests errgroup.Group
	requests.SetLimit(requestsMax)
	for i, t := range m.ordered {
		if !t.copying() {
			continue
		}
		refusals[i] = t.unsettled(before, held[t.name], groupErr)
		if force || refusals[i] == nil {
			requests.Go(func() error {
				refusals[i] = m.promote(ctx, t, force)
				if fatal(refusals[i]) || ctx.Err() != nil {
					return refusals[i]
				}
				return nil
			})
		}
	}
	if err := requests.Wait(); err != nil {
		return Result{}, err
	}
	r := m.result()
	for i, refusal := range refusals {
		if refusal != nil {
			r.Topics[i].State, r.Topics[i].Error = "refused", refusal.Error()
		}
	}
	return r, nil
}

// checkSelection refuses to promote by default the topics that earlier runs have left out, because
// a promotion cannot be undone.
func (m *Mirror) checkSelection(ctx context.Context) error {
	if len(m.cfg.Topics.Include.list) > 0 {
		return nil
	}
	mirrored, _, err := m.mirrored(ctx)
	if err != nil || len(mirrored) == 0 {
		return err
	}
	topics, err := m.selected(ctx, nil)
	topics = slices.DeleteFunc(topics, func(t kafkaread.Topic) bool { return mirrored[t.Name].Topic != "" })
	if err != nil || len(topics) == 0 {
		return err
	}
	return fmt.Errorf("the source has topics that are not mirrored (%d, such as %s), so nothing was promoted; "+
		"repeat the --topics or --exclude-topics of the run, or add --topics '*' to copy and promote them too", len(topics), topics[0].Name)
}

// noteEnds records the source's end offsets of the topics that are left to promote.
func (m *Mirror) noteEnds(ends map[*partition]int64) {
	m.view(func() {
		for _, t := range m.ordered {
			for _, p := range t.partitions {
				if t.copying() {
					ends[p] = p.source.End
				}
			}
		}
	})
}

var errAppeared = errors.New("the topic or one of its partitions appeared on the source during the promotion; stop the application that created it, and promote again")

// unsettled returns the reason not to promote the topic, given the source's earlier end offsets
// and the objection of one of its groups, if any.
func (t *topic) unsettled(before map[*partition]int64, objection, groupErr error) error {
	if len(t.partitions) == 0 {
		return errAppeared
	}
	for _, p := range t.partitions {
		switch _, watched := before[p]; {
		case !watched:
			return errAppeared
		case !p.compared:
			return fmt.Errorf("the source's partition %d has failed or changed its leader since it was compared with the copy; promote again", p.at.Number)
		case p.source.End > before[p]:
			return fmt.Errorf("the source still grows: partition %d went from offset %d to %d; stop its producers and promote again, or add --force to lose what they still write",
				p.at.Number, before[p], p.source.End)
		case p.source.Stable < p.source.End:
			return fmt.Errorf("the source has an open transaction in partition %d from offset %d; wait until it ends or times out and promote again, or add --force to lose all records from that offset on",
				p.at.Number, p.source.Stable)
		}
	}
	return cmp.Or(objection, groupErr)
}

// groupsRefusal returns the reason not to promote any topic, if a group may not have been copied.
func (m *Mirror) groupsRefusal() error {
	if m.groupsErr != nil {
		return fmt.Errorf("not all groups are copied (%w); restore the leader and promote again, or name the groups with --groups, without wildcards, "+
			"if each has a coordinator, or add --force to leave the others behind", m.groupsErr)
	}
	if err := (Result{Groups: m.result().Groups}).Err(); err != nil {
		return fmt.Errorf("not all groups are copied (%w); fix that or leave them out with --exclude-groups, and promote again", err)
	}
	return nil
}

func (m *Mirror) promote(ctx context.Context, t *topic, force bool) error {
	promotion := api.MirrorPromotion{Force: force}
	for _, p := range t.partitions {
		end := p.source.End
		if force {
			end = p.stored.End
		}
		promotion.Ends = append(promotion.Ends, end)
	}
	err := m.retry(ctx, func() error {
		_, err := m.queen().PromoteMirrorTopic(ctx, t.name, promotion)
		return err
	})
	t.promoted = err == nil
	return err
}

// PromoteAsIs makes the selected mirrored topics writable without a last copy, for a source that is gone.
func PromoteAsIs(ctx context.Context, queen *client.Client, topics Filter, force bool) (Result, error) {
	status, err := queen.MirrorStatus(ctx)
	if err != nil {
		return Result{}, err
	}
	r := Result{Groups: []GroupResult{}, Warnings: []string{}}
	found := make(map[string]bool)
	for _, t := range status.Topics {
		if !topics.Match(t.Topic) {
			continue
		}
		result := TopicResult{Topic: t.Topic, Partitions: t.Partitions, State: "promoted", Lag: t.Lag}
		if _, err := queen.PromoteMirrorTopic(ctx, t.Topic, api.MirrorPromotion{Force: force}); fatal(err) || retriable(err) || ctx.Err() != nil {
			return Result{}, err
		} else if err != nil {
			result.State, result.Error = "refused", err.Error()
		}
		found[t.Topic] = true
		r.Topics = append(r.Topics, result)
	}
	for _, name := range topics.names() {
		if !found[name] {
			r.Topics = append(r.Topics, TopicResult{Topic: name, State: "refused", Error: errNotMirrored.Error()})
		}
	}
	if len(r.Topics) == 0 {
		err = errors.New("no mirrored topic is selected; list them with queen mirror status")
	}
	return r, err
}
