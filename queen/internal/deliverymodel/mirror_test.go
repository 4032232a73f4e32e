//go:build long

package deliverymodel_test

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/queen/internal/enginetest"
	"queenmq/queen/queentype"
	"queenmq/store"
)

var mirrorSource = store.MirrorSource{ClusterID: "cluster", TopicID: "topic"}

// mirrorOperations are the steps of a topic until it is promoted.
var mirrorOperations = []operation[*topicSequence]{
	{10, (*topicSequence).copyRecords},
	{2, (*topicSequence).configureTopic},
	{1, (*topicSequence).passTime},
	{1, (*topicSequence).retainTopic},
	{3, (*topicSequence).promote},
}

// copyRecords imports records of several ages, with gaps between them. All are stored, whatever their ids.
func (s *topicSequence) copyRecords() {
	p := s.anyPartition()
	item := queentype.ImportItem{Partition: enginetest.At(s.q.name, p.number), Source: mirrorSource, From: int64(len(p.log)), SourceEpoch: -1}
	for _, r := range s.newRecords(3) {
		p.log = append(p.log, make([]message, pick(s.sequence, 0, 0, 0, 1, 70))...)
		age := pick[time.Duration](s.sequence, 0, 0, timeStep, 2*timeStep, 4*timeStep)
		s.logf("copy %s, which is %v old, to %s@%d", r.id, age, p.name, len(p.log))
		item.Batches = append(item.Batches, s.encode([]message{r}, func(b *kmsg.RecordBatch) {
			b.FirstOffset, b.FirstTimestamp = int64(len(p.log)), time.Now().Add(-age).UnixMilli()
			b.MaxTimestamp = b.FirstTimestamp
		})...)
		if s.q.options.DedupSource != idSource || age > s.q.window() {
			r.id = ""
		}
		s.q.add(p, r)
	}
	item.End = int64(len(p.log))
	got, err := s.broker.Import(s.ctx, []queentype.ImportItem{item})
	s.must(err)
	if got[0].Status != store.ImportStored || got[0].End != item.End {
		s.t.Fatalf("wrong result %+v", got[0])
	}
}

func (s *topicSequence) promote() {
	s.logf("promote the mirror")
	s.must(s.broker.PromoteMirror(s.ctx, s.q.name, store.Promotion{Force: true}))
	s.mirrored = false
	s.setDedupOptions(queentype.OptionsPatch{Merge: true, DedupSource: new(idSource)})
	for _, id := range recurringIDs {
		s.checkFind(s.q, id)
	}
	if s.chance(60) {
		s.pad()
	}
}
