package mirror

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// side is one of the two clusters.
type side int

const (
	onSource side = iota
	onQueen
)

func (s side) String() string { return [...]string{"the source", "Queen"}[s] }

// unexplainedMax limits the keys that a comparison remembers. The rest is left to another pass.
const unexplainedMax = 200_000

// Difference is the first record of a partition that is not the same on both sides.
type Difference struct {
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	Problem   string `json:"problem"`

	deleted bool // the source lacks the record of a compacted topic, as after an expired tombstone
}

type keyDigest [16]byte

type unexplained struct {
	offset int64
	lacks  side
}

// comparison compares the records of a partition in offset order. It does no I/O.
//
// Compaction may remove a record that a later one with its key replaces, a tombstone that has
// expired, and a record without a key. Only those may be missing on one side.
type comparison struct {
	rules rules
	now   time.Time
	// tail excuses the records that are missing before an equal one, which shows that the logs have
	// the same history up to there.
	tail bool

	equal, compacted int64
	// waiting holds the records that one side lacks, until a later record has their key.
	waiting map[keyDigest]unexplained
	// resume is the first offset that did not fit into waiting, or -1. From there on, records only
	// explain the earlier ones.
	resume int64
	// missing is the first record since the last equal one that nothing can explain. It needs tail.
	missing *Difference
}

func newComparison(r rules, now time.Time) *comparison {
	return &comparison{rules: r, now: now, waiting: make(map[keyDigest]unexplained), resume: -1}
}

// add takes the records of both sides at one offset, of which one may be nil. It returns how they differ, or "".
func (c *comparison) add(source, queen *kgo.Record) string {
	r, lacks := source, onQueen
	if r == nil {
		r, lacks = queen, onSource
	}
	c.explain(r)
	switch {
	case c.resume >= 0:
	case source != nil && queen != nil:
		problem := difference(source, queen)
		if problem == "" {
			c.equal++
		}
		if c.tail {
			c.missing = nil
			clear(c.waiting)
		}
		return problem
	case !c.rules.compacted && c.tail:
		c.missing = cmp.Or(c.missing, &Difference{Offset: r.Offset, Problem: "the record is missing on " + lacks.String()})
	case !c.rules.compacted:
		return "the record is missing on " + lacks.String()
	case r.Key == nil, r.Value == nil && c.now.Sub(r.Timestamp) >= c.rules.tombstoneRetention, c.rules.acceptMissing && lacks == onSource:
		c.compacted++
	case len(c.waiting) == unexplainedMax:
		c.resume = r.Offset
	default:
		c.waiting[digestOf(r.Key)] = unexplained{r.Offset, lacks}
	}
	return ""
}

// explain accepts the absence of an earlier record with the key of r.
func (c *comparison) explain(r *kgo.Record) {
	if len(c.waiting) == 0 || r.Key == nil {
		return
	}
	key := digestOf(r.Key)
	if _, ok := c.waiting[key]; ok {
		delete(c.waiting, key)
		c.compacted++
	}
}

// explainBeyond is explain for a record after the compared range, which only its own side has.
func (c *comparison) explainBeyond(r *kgo.Record, has side) {
	if u, ok := c.waiting[digestOf(r.Key)]; ok && u.lacks == has {
		c.explain(r)
	}
}

// firstUnexplained returns the first record whose absence no later record explains, or nil.
func (c *comparison) firstUnexplained() (first *Difference) {
	first = c.missing
	for _, u := range c.waiting {
		if first == nil || u.offset < first.Offset {
			first = &Difference{Offset: u.offset, Problem: "the record is missing on " + u.lacks.String() + ", and no later record has its key", deleted: u.lacks == onSource}
		}
	}
	return first
}

func digestOf(key []byte) keyDigest {
	sum := sha256.Sum256(key)
	return keyDigest(sum[:])
}

const differenceForm = "the %s differs: %v on the source, %v on Queen"

// difference names the first field in which two records differ, or returns "". It shows no content,
// which may be confidential.
func difference(source, queen *kgo.Record) string {
	sameHeader := func(a, b kgo.RecordHeader) bool { return a.Key == b.Key && sameBytes(a.Value, b.Value) }
	timeTypes := []string{"CreateTime", "LogAppendTime"}
	switch {
	case !sameBytes(source.Key, queen.Key):
		return bytesDifference("key", source.Key, queen.Key)
	case !sameBytes(source.Value, queen.Value):
		return bytesDifference("value", source.Value, queen.Value)
	case !slices.EqualFunc(source.Headers, queen.Headers, sameHeader):
		return fmt.Sprintf("the headers differ: %d on the source, %d on Queen", len(source.Headers), len(queen.Headers))
	case source.Attrs.TimestampType() != queen.Attrs.TimestampType():
		return fmt.Sprintf(differenceForm, "timestamp type", timeTypes[source.Attrs.TimestampType()&1], timeTypes[queen.Attrs.TimestampType()&1])
	case !source.Timestamp.Equal(queen.Timestamp):
		return fmt.Sprintf(differenceForm, "timestamp", source.Timestamp.UnixMilli(), queen.Timestamp.UnixMilli())
	}
	return ""
}

func sameBytes(a, b []byte) bool { return (a == nil) == (b == nil) && bytes.Equal(a, b) }

func bytesDifference(field string, source, queen []byte) string {
	if len(source) == len(queen) {
		for i := range source {
			if source[i] != queen[i] {
				return fmt.Sprintf("the %s differs in byte %d of %d", field, i+1, len(source))
			}
		}
	}
	return fmt.Sprintf(differenceForm, field, describeBytes(source), describeBytes(queen))
}

func describeBytes(b []byte) string {
	if b == nil {
		return "null"
	}
	return fmt.Sprintf("%d bytes", len(b))
}
