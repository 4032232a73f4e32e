package fetchsession

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/queen/queentype"
)

// session is the fetch state of one consumer. It is guarded by Cache.mu.
type session struct {
	id           int32
	epoch        int32 // expected next
	usesTopicIDs bool  // created by Fetch v13 or later
	lastUsed     time.Time

	// stop cancels the request in flight, and is nil if there is none. While it is set, the partitions count
	// against the limit even if the session was removed, and only that request uses the fields below.
	stop context.CancelCauseFunc

	lookup   map[Key]*sessionPartition
	active   []*sessionPartition // to be read; the others were at their end, and reads reports their changes
	reads    queentype.ReadSession
	lastRank int64
}

// sessionPartition is a partition of a session, with the offsets last sent to the client.
type sessionPartition struct {
	request       Partition
	highWatermark int64
	logStart      int64
	rank          int64 // partitions are served in this order
	active        bool
}

func (sp *sessionPartition) record(sent *Result) {
	sp.highWatermark, sp.logStart = sent.HighWatermark, sent.LogStart
	if sent.Code != errcode.None {
		sp.highWatermark = -1 // so that the recovery is reported too
	}
}

// update applies the added, changed and forgotten partitions of a request.
func (ses *session) update(req *kmsg.FetchRequest) {
	for i := range req.Topics {
		t := &req.Topics[i]
		for j := range t.Partitions {
			ses.set(partitionOf(t, &t.Partitions[j]))
		}
	}
	for _, t := range req.ForgottenTopics {
		for _, number := range t.Partitions {
			key := Key{Topic: t.Topic, TopicID: t.TopicID, Number: number}
			if sp := ses.lookup[key]; sp != nil {
				sp.active = false
				delete(ses.lookup, key)
			}
		}
	}
	ses.dropInactive()
}

// set adds a partition, or changes its parameters.
func (ses *session) set(p Partition) *sessionPartition {
	sp := ses.lookup[p.Key]
	if sp == nil {
		sp = &sessionPartition{highWatermark: -1, logStart: -1}
		ses.lookup[p.Key] = sp
		ses.moveToEnd(sp)
	}
	sp.request = p
	ses.activate(sp)
	return sp
}

func (ses *session) moveToEnd(sp *sessionPartition) {
	ses.lastRank++
	sp.rank = ses.lastRank
}

func (ses *session) activate(sp *sessionPartition) {
	if !sp.active {
		sp.active, ses.active = true, append(ses.active, sp)
	}
}

func (ses *session) dropInactive() {
	ses.active = slices.DeleteFunc(ses.active, func(sp *sessionPartition) bool { return !sp.active })
}
