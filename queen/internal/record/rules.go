package record

import (
	"fmt"
	"math"
	"strings"
	"time"

	"queenmq/queen/queentype"
)

// recordErrorsMax limits the errors reported for one batch.
const recordErrorsMax = 1000

// invalidRecordPrefix is left out of a record's error, because the batch's error code says it.
var invalidRecordPrefix = queentype.ErrInvalidRecord.Error() + ": "

// rules are a queue's requirements for each record of a Kafka batch.
type rules struct {
	shared            Admission // with the other writers
	oldest, newest    int64
	beforeMs, afterMs int64
}

// RulesOf reads the rules from a queue's options; now is the broker's clock.
func RulesOf(o *queentype.QueueOptions, now time.Time) rules {
	ms := now.UnixMilli()
	r := rules{shared: AdmissionOf(o), oldest: math.MinInt64, newest: math.MaxInt64, beforeMs: o.TimestampBeforeMaxMs, afterMs: o.TimestampAfterMaxMs}
	if o.LogAppendTime {
		return r // the producer's timestamps are overwritten
	}
	if o.TimestampBeforeMaxMs < ms {
		r.oldest = ms - o.TimestampBeforeMaxMs
	}
	if o.TimestampAfterMaxMs < math.MaxInt64-ms {
		r.newest = ms + o.TimestampAfterMaxMs
	}
	return r
}

// Check applies the rules to a batch that passed CheckBatch. It reads the records only if
// info shows a violation.
func (l rules) Check(b []byte, info BatchInfo, decompressedMax int) error {
	ahead := info.MaxTimestamp != noTimestamp && info.MaxTimestamp > l.newest
	if !ahead && info.MinTimestamp >= l.oldest && Admit(l.shared, MessageFacts{Keyless: info.Keyless}) == nil {
		return nil
	}
	e := &queentype.RecordErrors{}
	keyless, outOfRange := 0, 0
	err := Each(b, decompressedMax, func(r Record) error {
		text := ""
		switch refusal := Admit(l.shared, MessageFacts{Keyless: r.Key == nil}); {
		case refusal != nil:
			text = strings.TrimPrefix(refusal.Error(), invalidRecordPrefix)
			keyless++
		case r.Timestamp != noTimestamp && r.Timestamp > l.newest:
			text = fmt.Sprintf("timestamp %d is more than %d ms ahead of the broker's clock (message.timestamp.after.max.ms)", r.Timestamp, l.afterMs)
			outOfRange++
		case r.Timestamp != noTimestamp && r.Timestamp < l.oldest:
			text = fmt.Sprintf("timestamp %d is more than %d ms behind the broker's clock (message.timestamp.before.max.ms)", r.Timestamp, l.beforeMs)
			outOfRange++
		}
		if text != "" && len(e.Records) < recordErrorsMax {
			e.Records = append(e.Records, queentype.RecordError{Index: int(r.OffsetDelta), Message: text})
		}
		return nil
	})
	if err != nil {
		return err
	}
	e.Kind = queentype.ErrInvalidRecord
	e.Text = fmt.Sprintf("%d of %d records have no key, which a compacted topic needs", keyless, info.Records)
	if outOfRange > 0 {
		e.Kind = queentype.ErrInvalidTimestamp
		e.Text = fmt.Sprintf("%d of %d records have a timestamp too far from the broker's clock (message.timestamp.before.max.ms, message.timestamp.after.max.ms)", outOfRange, info.Records)
	}
	return e
}
