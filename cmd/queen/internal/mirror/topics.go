package mirror

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/sync/errgroup"

	"queenmq/cmd/queen/internal/kafkaread"
	"queenmq/queen/api"
	"queenmq/queen/client"
)

const (
	// describeMax limits the topics or groups in one request to the source.
	describeMax = 200
	// requestsMax limits the concurrent requests for topics or groups.
	requestsMax = 4
	// handoverMax is the age up to which a report shows that another run is, or just was, at work.
	handoverMax = 10 * time.Second
)

// topic is the state of one topic's copy.
type topic struct {
	name       string
	source     api.MirrorSource
	rules      rules
	partitions []*partition      // empty until Queen has accepted the topic
	spec       [sha256.Size]byte // a digest of the last spec that Queen accepted
	notes      []api.ConfigNote
	existed    bool // it was mirrored before this run
	promoted   bool
	lateWrites bool  // the user knows that the source has grown after the promotion
	err        error // why it has stopped
	absent     bool  // err only says that the source does not list it, which may change
	copied     int64 // offsets that Queen has gained during this run

	copiedWithID bool // Queen knows the topic id, which reveals a topic that was created again
	endMoved     bool // it has no id, and the source has had another end than at the promotion
}

func (t *topic) copying() bool { return t.err == nil && !t.promoted }

// trusted reports whether the partitions have been compared with the source, except those without a leader.
func (t *topic) trusted() bool {
	return !slices.ContainsFunc(t.partitions, func(p *partition) bool { return !p.trusted && p.at.Leader >= 0 })
}

// doubt calls doubt on each partition.
func (t *topic) doubt() {
	for _, p := range t.partitions {
		p.doubt()
	}
}

func (t *topic) compared() bool {
	return !slices.ContainsFunc(t.partitions, func(p *partition) bool { return !p.compared })
}

// caughtUpAt returns the latest time of which this run knows all records to be on Queen, or zero.
func (t *topic) caughtUpAt() (at time.Time) {
	for i, p := range t.partitions {
		if i == 0 || p.caughtUpAt.Before(at) {
			at = p.caughtUpAt
		}
	}
	return at
}

func (t *topic) lag() (sum int64) {
	for _, p := range t.partitions {
		sum += p.lag()
	}
	return sum
}

func sourceOf(t kafkaread.Topic) api.MirrorSource {
	return api.MirrorSource{ClusterID: t.ClusterID, TopicID: t.ID.String()}
}

// selected returns the source's topics that the filter selects. It asks by name for those that
// the source does not list although the user named them or they are expected, so that their Err
// says whether they are hidden or do not exist.
func (m *Mirror) selected(ctx context.Context, expected []string) ([]kafkaread.Topic, error) {
	topics, err := m.cfg.Source.Topics(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the source's topics: %w", err)
	}
	listed := make(map[string]bool, len(topics))
	for _, t := range topics {
		listed[t.Name] = true
	}
	missing := slices.DeleteFunc(append(m.cfg.Topics.names(), expected...), func(name string) bool { return listed[name] })
	slices.Sort(missing)
	if len(missing) > 0 {
		more, err := m.cfg.Source.Topics(ctx, slices.Compact(missing)...)
		if err != nil {
			return nil, fmt.Errorf("list the source's topics: %w", err)
		}
		topics = append(topics, more...)
	}
	return slices.DeleteFunc(topics, func(t kafkaread.Topic) bool { return t.Internal || !m.cfg.Topics.Match(t.Name) }), nil
}

// mirrored returns the topics that are or were mirrored on Queen, and the names of those that are
// still copied from this source.
func (m *Mirror) mirrored(ctx context.Context) (all map[string]api.MirrorTopic, expected []string, err error) {
	var status api.MirrorStatus
	err = m.retry(ctx, func() (err error) {
		status, err = m.queen().MirrorStatus(ctx)
		return err
	})
	if err == nil {
		copied := m.groupsOfSource(status)
		m.view(func() { m.copiedGroups = copied })
	}
	all = make(map[string]api.MirrorTopic, len(status.Topics))
	for _, t := range status.Topics {
		all[t.Topic] = t
		if t.PromotedAt == nil && t.Source.ClusterID == m.cfg.Source.ID && m.cfg.Topics.Match(t.Topic) {
			expected = append(expected, t.Topic)
		}
	}
	return all, expected, err
}

// groupsOfSource returns the groups that were copied for the selected topics of this source. The
// source may deny the groups of another cluster, or lack their type.
func (m *Mirror) groupsOfSource(status api.MirrorStatus) []api.MirrorGroup {
	copied := make(map[string]bool)
	for _, t := range status.Topics {
		if t.Source.ClusterID == m.cfg.Source.ID && m.cfg.Topics.Match(t.Topic) {
			for _, group := range status.TopicGroups[t.Topic] {
				copied[group] = true
			}
		}
	}
	return slices.DeleteFunc(status.Groups, func(g api.MirrorGroup) bool { return !copied[g.Group] })
}

// refresh follows the source's topics, partitions and leaders, and with configs its configs too.
func (m *Mirror) refresh(ctx context.Context, configs bool) error {
	start := time.Now()
	onQueen, expected, err := m.mirrored(ctx)
	if err != nil {
		return err
	}
	m.view(func() {
		for _, t := range m.ordered { // both sides may have deleted it
			if t.copying() || t.absent {
				expected = append(expected, t.name)
			}
		}
	})
	listed, err := m.selected(ctx, expected)
	if err != nil {
		return err
	}
	var outdated []kafkaread.Topic
	m.update(func() {
		m.add(namesOf(listed))
		for _, meta := range listed {
			t := m.topics[meta.Name]
			here, known := onQueen[meta.Name]
			m.observe(t, meta, here, known)
			if t.err == nil && meta.Err == nil && (len(t.partitions) == 0 || !t.promoted && (configs || len(meta.Partitions) > len(t.partitions))) {
				outdated = append(outdated, meta)
			}
		}
	})
	for chunk := range slices.Chunk(outdated, describeMax) {
		if err := m.syncTopics(ctx, chunk); err != nil {
			return err
		}
	}
	if configs {
		m.update(func() { m.refreshedAt = start })
	}
	return nil
}

func namesOf(topics []kafkaread.Topic) []string {
	names := make([]string, len(topics))
	for i, t := range topics {
		names[i] = t.Name
	}
	return names
}

// absence explains why the source does not list a topic. It returns nil for a passing error.
func absence(meta kafkaread.Topic, mirrored bool) error {
	unknown := errors.Is(meta.Err, kerr.UnknownTopicOrPartition) || errors.Is(meta.Err, kerr.InvalidTopicException)
	switch {
	case kafkaread.Denied(meta.Err):
		return denied("Describe")
	case unknown && mirrored:
		return deletedOnSource(meta.Name)
	case unknown:
		return errNotOnSource
	}
	return nil
}

// observe compares a topic with the lists of both sides. The caller holds the lock.
func (m *Mirror) observe(t *topic, meta kafkaread.Topic, here api.MirrorTopic, onQueen bool) {
	if t.absent && (meta.Err == nil || here.PromotedAt != nil) { // a broker that has just started may have had old metadata
		t.err, t.absent = nil, false
		t.doubt()
	}
	if len(t.partitions) == 0 {
		t.existed = onQueen
	}
	t.copiedWithID = here.Source.TopicID != ""
	switch {
	case t.err != nil:
	case len(t.partitions) > 0 && !onQueen && !m.readOnly:
		m.stop(t, errDeletedOnQueen)
	case onQueen && meta.Err == nil && checkSource(meta, here.Source) != nil:
		m.stop(t, checkSource(meta, here.Source))
	case here.PromotedAt != nil:
		t.promoted = true
	case absence(meta, onQueen) != nil:
		m.stop(t, absence(meta, onQueen))
		t.absent = true
	case meta.Err != nil:
		m.notices.once("topic %s waits for the source: %v", t.name, meta.Err)
	}
	if meta.Err == nil && sourceOf(meta) == t.source {
		for i := range min(len(t.partitions), len(meta.Partitions)) {
			t.partitions[i].follow(meta.Partitions[i])
		}
	}
}

// syncTopics reads the configs of topics, and sends those that have changed to Queen.
func (m *Mirror) syncTopics(ctx context.Context, topics []kafkaread.Topic) error {
	settings, err := m.topicSettings(ctx, namesOf(topics))
	if err != nil {
		return fmt.Errorf("read the source's topic configs: %w", err)
	}
	var g errgroup.Group
	g.SetLimit(requestsMax)
	for _, meta := range topics {
		g.Go(func() error { return m.syncTopic(ctx, meta, settings[meta.Name]) })
	}
	return g.Wait()
}

func (m *Mirror) syncTopic(ctx context.Context, meta kafkaread.Topic, settings kafkaread.Settings) error {
	var t *topic
	var known int
	var accepted [sha256.Size]byte
	m.view(func() { t = m.topics[meta.Name]; known, accepted = len(t.partitions), t.spec })
	switch {
	case kafkaread.Denied(settings.Err):
		m.update(func() { m.stop(t, denied("DescribeConfigs")) })
		return nil
	case errors.Is(settings.Err, kerr.UnknownTopicOrPartition): // just created or deleted: the next refresh will tell
		return nil
	case settings.Err != nil:
		return fmt.Errorf("read the configs of the source's topic %s: %w", meta.Name, settings.Err)
	}
	spec := api.MirrorSpec{Source: sourceOf(meta), Partitions: max(known, len(meta.Partitions)), Validate: m.readOnly}
	for _, s := range settings.List {
		spec.Configs = append(spec.Configs, api.MirrorConfig(s))
	}
	if meta.Replicas > 0 { // it is not explicit, so an older broker ignores it
		spec.Configs = append(spec.Configs, api.MirrorConfig{Name: "queen.replication.factor", Value: strconv.Itoa(meta.Replicas)})
	}
	digest := sha256.Sum256(fmt.Append(nil, spec))
	if digest == accepted {
		return nil
	}
	var state api.MirrorTopicState
	err := m.retry(ctx, func() (err error) {
		if known > 0 && !m.readOnly { // the sync would create a deleted topic again
			if _, err := m.queen().MirrorTopic(ctx, meta.Name); err != nil {
				return err
			}
		}
		state, err = m.queen().SyncMirrorTopic(ctx, meta.Name, spec)
		return err
	})
	refusal, refused := errors.AsType[*client.Error](err)
	if err != nil && (!refused || fatal(err) || retriable(err)) {
		return err
	}
	m.update(func() {
		switch {
		case refused && refusal.Status == http.StatusNotFound && known > 0:
			m.stop(t, errDeletedOnQueen)
		case refused:
			m.stop(t, err)
		default:
			t.spec, t.rules, m.importMax = digest, rulesOf(meta.Name, settings, m.cfg.AcceptMissing), cmp.Or(state.ImportBytesMax, m.importMax)
			t.adopt(time.Now(), meta, state)
		}
	})
	return nil
}

// repartitionSuffixes end the names of the topics that Kafka Streams purges as it consumes them.
var repartitionSuffixes = []string{"-repartition", "-subscription-registration-topic", "-subscription-response-topic"}

func rulesOf(name string, settings kafkaread.Settings, acceptMissing Patterns) rules {
	r := rules{compacted: strings.Contains(settings.Value("cleanup.policy"), "compact"), tombstoneRetention: steadyCopyMax}
	if ms, err := strconv.ParseInt(settings.Value("delete.retention.ms"), 10, 64); err == nil {
		r.tombstoneRetention = time.Duration(min(ms, math.MaxInt64/int64(time.Millisecond))) * time.Millisecond
	}
	// Without retention, only the application deletes records there, after it has processed them.
	purged := !r.compacted && settings.Value("retention.ms") == "-1" && strings.HasPrefix(settings.Value("retention.bytes"), "-") &&
		slices.ContainsFunc(repartitionSuffixes, func(suffix string) bool { return strings.HasSuffix(name, suffix) })
	r.acceptMissing = purged || acceptMissing.Match(name)
	return r
}

// adopt adds the partitions that the topic lacks, at the ends of their logs on Queen.
func (t *topic) adopt(now time.Time, meta kafkaread.Topic, state api.MirrorTopicState) {
	t.source, t.notes, t.promoted = sourceOf(meta), state.ConfigNotes, t.promoted || state.PromotedAt != nil
	complete := cmp.Or(state.CaughtUpAt, &state.StartedAt)
	handover := state.ReportedAt != nil && state.Now.Sub(state.ReportedAt.Time) < handoverMax && state.CaughtUpAt == nil && state.Error == ""
	for n := len(t.partitions); n < len(meta.Partitions); n++ {
		log := api.MirrorPartition{SourceEpoch: -1}
		if n < len(state.Logs) {
			log = state.Logs[n]
		} else if t.promoted { // it was added after the promotion
			break
		}
		p := &partition{
			topic: t, at: meta.Partitions[n], started: state.CaughtUpAt != nil, adoptedAt: now, attendedAt: now,
			completeAt: now.Add(-state.Now.Sub(complete.Time)), interrupted: log.End > log.LogStart && !handover,
		}
		p.moveTo(log)
		t.partitions = append(t.partitions, p)
	}
}
