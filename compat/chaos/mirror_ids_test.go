//go:build long

package chaos

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// resendsMax limits the records that are resent after the promotion.
const resendsMax = 500

// queueWide reports whether the copy has dedupScope=queue in this run.
func (m *mirroring) queueWide() bool { return m.seed%2 == 1 }

// deduplicate gives the copy an id source. The records that it already has do not enter the window.
func (m *mirroring) deduplicate() error {
	m.sent = nil
	options := fields{"dedupSource": "header:id", "dedupWindowSeconds": 86400, "dedupScope": "partition"}
	if m.queueWide() {
		options["dedupScope"] = "queue"
	}
	return m.call(http.MethodPost, "configure", fields{"queue": m.name, "mode": "merge", "options": options}, nil)
}

// resend writes a sample of the source's records to the promoted copy. Those that committed on the source must
// be duplicates, over Kafka and HTTP, and those that were aborted must be new.
func (m *mirroring) resend(sourceEnds kadm.ListedOffsets) (summary string, _ error) {
	r := m.random()
	r.Shuffle(len(m.sent), func(i, j int) { m.sent[i], m.sent[j] = m.sent[j], m.sent[i] })
	sample := m.sent[:min(len(m.sent), resendsMax)]
	var items []fields
	var committed []*kgo.Record
	for _, original := range sample {
		to := original.Partition
		if m.queueWide() {
			to = r.Int32N(mirrorPartitions)
		}
		items = append(items, fields{"queue": m.name, "partition": fmt.Sprint(to), "headers": fields{"id": idOf(original)}, "payload": 0})
		if m.committed[positionOf(original)] != "" {
			committed = append(committed, &kgo.Record{Topic: m.name, Partition: to, Value: original.Value, Headers: original.Headers})
		}
	}
	summary = fmt.Sprintf("%d committed and %d aborted records resent", len(committed), len(sample)-len(committed))
	if err := showsLittle(summary, len(committed), len(sample)-len(committed)); err != nil {
		return summary, err
	}
	found, err := m.resendOverKafka(committed)
	results, pushErr := m.pushItems(items)
	for i, got := range results {
		original := sample[i]
		isNew := got.Offset >= sourceEnds[m.name][int32(got.Partition[0]-'0')].Offset
		switch wasCommitted := m.committed[positionOf(original)] != ""; {
		case wasCommitted && got != pushResult{placeOf(original), "duplicate"}:
			found = append(found, fmt.Sprintf("the resend of %s got %v, but the original is at %v", idOf(original), got, placeOf(original)))
		case !wasCommitted && !isNew:
			found = append(found, fmt.Sprintf("the resend of %s got %v, but the original was aborted", idOf(original), got))
		}
	}
	return summary, errors.Join(err, pushErr, violations(found))
}

// resendOverKafka requires that duplicates leave the end offsets as they are.
func (m *mirroring) resendOverKafka(duplicates []*kgo.Record) (found []string, _ error) {
	ctx, cancel := context.WithTimeout(m.ctx, progressTimeout)
	defer cancel()
	end := m.written(m.name)
	before := end()
	err := m.anyNode(m.random()).produceOnce(ctx, duplicates)
	if after := end(); after != before {
		found = append(found, fmt.Sprintf("a producer's resend of duplicates took %d offsets", after-before))
	}
	return found, err
}
