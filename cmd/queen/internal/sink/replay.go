package sink

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/go-json-experiment/json"

	"queenmq/queen/api"
	"queenmq/queen/client"
	"queenmq/store/delay"
)

// fetchBytes is the size of a page of the log.
const fetchBytes = 2 << 20

var errReplayTooOld = badRecordError{errors.New("the replay was not written: the topic no longer has this record, so a later one may have changed its row. " +
	"If the record is still current, produce it again")}

// replay is a replayed dead letter that would replace a row.
type replay struct {
	*record
	inLog bool
}

// checkReplays marks the replayed dead letters that must not be written. The table cannot show that a row is newer,
// least of all a deleted one. So this reads the records that the group has finished since.
func (l *lane) checkReplays(ctx context.Context, to destination, records []*record) error {
	byPartition := map[int64]map[string][]*replay{}
	for _, r := range records {
		if r.GroupOffset == 0 || r.failure != nil {
			continue
		}
		if key, ok := to.identity(r); ok {
			if byPartition[r.PartitionID] == nil {
				byPartition[r.PartitionID] = map[string][]*replay{}
			}
			byPartition[r.PartitionID][key] = append(byPartition[r.PartitionID][key], &replay{record: r})
		}
	}
	for _, byKey := range byPartition {
		if err := l.findLaterRecords(ctx, to, byKey); err != nil {
			return fmt.Errorf("read the records after a replayed dead letter: %w", err)
		}
	}
	return nil
}

// findLaterRecords is checkReplays for one partition. The replays of a key are in order.
//
// Retention and compaction delete a key's older records first. So if the log still has the replay itself when the scan
// has passed its successors, it had them too.
func (l *lane) findLaterRecords(ctx context.Context, to destination, byKey map[string][]*replay) error {
	var first *replay
	for _, replays := range byKey {
		if first == nil || replays[0].Offset < first.Offset {
			first = replays[0]
		}
	}
	for next := first.Offset; next < first.GroupOffset && len(byKey) > 0; {
		page, err := l.fetch(ctx, first.record, next)
		if err != nil {
			return err
		}
		if page.LogStart > next { // records were deleted that the scan has not seen
			for _, replays := range byKey {
				for _, r := range replays {
					r.inLog = false
				}
			}
		}
		for i := range page.Records {
			later := page.Records[i].record(first.record)
			err := to.convert(ctx, later, &l.scratch)
			if _, unavailable := errors.AsType[registryError](err); unavailable {
				return err
			}
			if key, ok := to.identity(later); ok && later.Offset < first.GroupOffset {
				supersede(byKey, key, later.Offset)
			}
		}
		if max(page.Next, page.LogStart) <= next && delay.Sleep(ctx, batchEvery) != nil { // the broker is still loading the records
			return context.Cause(ctx)
		}
		next = max(page.Next, page.LogStart)
	}
	for _, replays := range byKey {
		for _, r := range replays {
			if !r.inLog {
				r.failure = errReplayTooOld
			}
		}
	}
	return nil
}

// supersede notes that the log has a record with a key at an offset, and removes the earlier replays of that key.
func supersede(byKey map[string][]*replay, key string, offset int64) {
	replays := slices.DeleteFunc(byKey[key], func(r *replay) bool {
		r.inLog, r.superseded = r.inLog || r.Offset == offset, r.Offset < offset
		return r.superseded
	})
	if len(replays) == 0 {
		delete(byKey, key)
	} else {
		byKey[key] = replays
	}
}

// page is an entry of a fetch response.
type page struct {
	Records  []fetched `json:"records"`
	Next     int64     `json:"nextOffset"`
	LogStart int64     `json:"logStartOffset"`
	Error    string    `json:"error"`
	Message  string    `json:"message"`
}

type fetched struct {
	api.Message
	Payload []byte `json:"payloadBase64"`
}

// record returns the message as a record of the same partition as another.
func (f *fetched) record(other *record) *record {
	f.DataBase64, f.Partition = f.Payload, other.Partition
	return &record{LeasedMessage: &api.LeasedMessage{Message: f.Message}}
}

// fetch reads the partition of a record from an offset on.
func (l *lane) fetch(ctx context.Context, in *record, offset int64) (*page, error) {
	body, err := json.Marshal(map[string]any{
		"base64": true, "entries": []any{map[string]any{"queue": l.Topic, "partition": in.Partition, "offset": offset, "maxBytes": fetchBytes}},
	})
	if err != nil {
		return nil, err
	}
	var got struct {
		Entries []page `json:"entries"`
	}
	err = l.request(ctx, 0, func(ctx context.Context, c *client.Client) error {
		response, err := c.Do(ctx, "POST", client.Path(nil, "fetch"), body)
		if err == nil && (json.Unmarshal(response, &got) != nil || len(got.Entries) != 1) {
			return client.ErrBadResponse
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	p := &got.Entries[0]
	if p.Error != "" && p.LogStart <= offset {
		return nil, errors.New(p.Message)
	}
	return p, nil
}
