package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"queenmq/cmd/queen/internal/kafkaread"
	"queenmq/queen/api"
	"queenmq/store/delay"
)

// Verification is the outcome of Verify, and the JSON output of its command.
type Verification struct {
	Topics   []*VerifiedTopic `json:"topics"`
	Warnings []string         `json:"warnings"`
}

// VerifiedTopic is the outcome for one topic.
type VerifiedTopic struct {
	Topic  string `json:"topic"`
	Result string `json:"result"` // equal, different or failed
	// Records are equal on both sides. Compacted ones were removed on one side by its compaction.
	Records   int64 `json:"records"`
	Compacted int64 `json:"compacted"`
	// Uncopied offsets follow the end of the copy on the source. Expired ones precede the log start
	// of one side. Neither are compared.
	Uncopied    int64        `json:"uncopied"`
	Expired     int64        `json:"expired"`
	Differences []Difference `json:"differences,omitempty"` // by partition
	Error       string       `json:"error,omitempty"`       // why it could not be compared
}

// Err returns an error that names the topics that are not equal, or nil.
func (v Verification) Err() error {
	var names []string
	for _, t := range v.Topics {
		if t.Result != "equal" {
			names = append(names, t.Topic)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return fmt.Errorf("verification failed for %s", some("topic", names))
}

// Verify compares the selected topics record by record. It reads Queen as consumers do, through
// target. compared counts the records as it goes.
func (m *Mirror) Verify(ctx context.Context, target *kafkaread.Cluster, compared *atomic.Int64) (Verification, error) {
	m.readOnly, m.cfg.Groups = true, Filter{Exclude: NewPatterns("*")}
	if err := m.warnOfHidden(ctx); err != nil {
		return Verification{}, fmt.Errorf("read the source: %w", err)
	}
	mirrored, expected, err := m.mirrored(ctx)
	if err != nil {
		return Verification{}, err
	}
	topics, err := m.selected(ctx, expected)
	if err != nil {
		return Verification{}, err
	}
	m.warnOfUnmatched(namesOf(topics))
	if len(topics) == 0 {
		return Verification{}, errNoTopics
	}
	var v Verification
	var mu sync.Mutex // guards the elements of v.Topics
	var running errgroup.Group
	running.SetLimit(requestsMax)
	for _, meta := range topics {
		total := &VerifiedTopic{Topic: meta.Name}
		v.Topics = append(v.Topics, total)
		_, known := mirrored[meta.Name]
		pairs, err := m.pairs(ctx, target, meta, known)
		if err != nil {
			total.Error = err.Error()
		}
		for _, p := range pairs {
			running.Go(func() error {
				p.compared = compared
				d, err := p.verify(ctx)
				mu.Lock()
				defer mu.Unlock()
				total.add(p, d, err)
				return nil
			})
		}
	}
	_ = running.Wait() // errors are in the result
	for _, t := range v.Topics {
		slices.SortFunc(t.Differences, func(a, b Difference) int { return cmp.Compare(a.Partition, b.Partition) })
		switch {
		case len(t.Differences) > 0:
			t.Result = "different"
		case t.Error != "":
			t.Result = "failed"
		default:
			t.Result = "equal"
		}
	}
	v.Warnings = m.notices.warnings()
	return v, context.Cause(ctx)
}

func (t *VerifiedTopic) add(p *pair, d *Difference, err error) {
	t.Records, t.Compacted, t.Uncopied, t.Expired = t.Records+p.equal, t.Compacted+p.compacted, t.Uncopied+p.uncopied, t.Expired+p.expired
	if d != nil {
		d.Partition = p.number
		t.Differences = append(t.Differences, *d)
	}
	if err != nil {
		t.Error = err.Error()
	}
}

// pairs prepares the comparison of a topic's partitions. It may return some with an error.
func (m *Mirror) pairs(ctx context.Context, target *kafkaread.Cluster, meta kafkaread.Topic, mirrored bool) (pairs []*pair, err error) {
	if meta.Err != nil || !mirrored {
		return nil, cmp.Or(absence(meta, mirrored), meta.Err, errNotMirrored)
	}
	state, err := m.queen().MirrorTopic(ctx, meta.Name)
	if err != nil {
		return nil, err
	}
	if err := checkSource(meta, state.Source); err != nil {
		return nil, err
	}
	settings, err := m.topicSettings(ctx, []string{meta.Name})
	err = cmp.Or(err, settings[meta.Name].Err)
	if err != nil {
		return nil, fmt.Errorf("read the configs on the source: %w", err)
	}
	here, err := target.Topics(ctx, meta.Name)
	if err == nil && len(here) == 1 {
		err = here[0].Err
	}
	if err != nil || len(here) != 1 {
		return nil, fmt.Errorf("describe the topic on Queen: %w", err)
	}
	for n := range min(len(meta.Partitions), len(state.Logs), len(here[0].Partitions)) {
		pairs = append(pairs, &pair{
			source: kafkaCursor(onSource, m.cfg.Source, meta.Partitions[n]),
			queen:  kafkaCursor(onQueen, target, here[0].Partitions[n]),
			number: int32(n),
			rules:  rulesOf(meta.Name, settings[meta.Name], Patterns{}), log: state.Logs[n], promoted: state.PromotedAt != nil,
		})
	}
	if len(meta.Partitions) != len(pairs) || len(state.Logs) != len(pairs) {
		err = fmt.Errorf("the topic has %d partitions on the source, and %d were copied", len(meta.Partitions), len(state.Logs))
	}
	return pairs, err
}

// pair compares one partition.
type pair struct {
	source, queen cursor
	number        int32
	rules         rules
	log           api.MirrorPartition // as it was before the source's offsets were listed
	promoted      bool
	compared      *atomic.Int64

	equal, compacted, uncopied, expired int64
}

func (p *pair) verify(ctx context.Context) (*Difference, error) {
	defer p.source.seek(0, 0) // free the records, which the other pairs of the topic would keep alive
	defer p.queen.seek(0, 0)
	for from, end := int64(0), p.log.End; ; {
		queen, err := p.queen.extent(ctx)
		if err != nil {
			return nil, err
		}
		source, err := p.source.extent(ctx)
		if err != nil {
			return nil, err
		}
		switch {
		case source.End < end:
			return &Difference{Offset: source.End, Problem: fmt.Sprintf("the source's log ends here, and the copy at %d", end)}, nil
		case queen.End < end:
			return &Difference{Offset: queen.End, Problem: fmt.Sprintf("Queen's log ends here for consumers, and the copy at %d", end)}, nil
		case queen.Start > source.Start && !p.promoted: // afterwards, Queen's own retention runs
			return &Difference{Offset: source.Start, Problem: fmt.Sprintf("the source's log starts here, and Queen's at %d", queen.Start)}, nil
		}
		start := max(source.Start, queen.Start)
		p.uncopied, p.expired = max(0, source.End-max(end, source.Start)), max(0, min(start, end)-min(source.Start, queen.Start))
		from = max(from, start)
		if from >= end {
			return nil, nil
		}
		c := newComparison(p.rules, time.Now())
		d, reached, err := p.compare(ctx, c, from, end)
		p.equal, p.compacted = p.equal+c.equal, p.compacted+c.compacted
		switch {
		case errors.Is(err, errLogMoved): // so all that was compared so far has expired
			from = reached
			delay.Sleep(ctx, backoffMin)
		case err != nil || d != nil || c.resume < 0:
			return d, err
		default:
			from = c.resume
		}
	}
}

// compare makes one pass over the offsets from from to end, and returns how far it came.
func (p *pair) compare(ctx context.Context, c *comparison, from, end int64) (_ *Difference, reached int64, _ error) {
	p.source.seek(from, end)
	p.queen.seek(from, end)
	for reached = from; c.resume < 0 || len(c.waiting) > 0; {
		source, sourceErr := p.source.peek(ctx)
		queen, queenErr := p.queen.peek(ctx)
		if err := cmp.Or(sourceErr, queenErr); err != nil {
			return nil, reached, err
		}
		if source == nil && queen == nil {
			break
		}
		if source != nil && queen != nil && source.Offset < queen.Offset {
			queen = nil
		} else if source != nil && queen != nil && queen.Offset < source.Offset {
			source = nil
		}
		if source != nil {
			p.source.take()
		}
		if queen != nil {
			p.queen.take()
		}
		offset := cmp.Or(source, queen).Offset
		if problem := c.add(source, queen); problem != "" {
			return &Difference{Offset: offset, Problem: problem}, reached, nil
		}
		if c.resume < 0 {
			reached = offset + 1
			p.compared.Add(1)
		}
	}
	for _, side := range []*cursor{&p.source, &p.queen} {
		if err := explainBeyond(ctx, c, side, end); err != nil {
			return nil, reached, err
		}
	}
	return c.firstUnexplained(), reached, nil
}

// explainBeyond looks for the keys of missing records in what a side holds after the compared range.
func explainBeyond(ctx context.Context, c *comparison, side *cursor, end int64) error {
	if len(c.waiting) == 0 {
		return nil
	}
	now, err := side.extent(ctx)
	for side.seek(max(end, now.Start), now.Stable); err == nil && len(c.waiting) > 0; side.take() {
		r, err := side.peek(ctx)
		if r == nil {
			return err
		}
		c.explainBeyond(r, side.side)
	}
	return err
}
