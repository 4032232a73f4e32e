package sink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/go-json-experiment/json"

	"queenmq/queen/client"
	"queenmq/queen/schemaregistry"
	"queenmq/store/delay"
)

// fetchBytes is the size of a page of the log.
const fetchBytes = 2 << 20

var errReplayTooOld = badRecordError{errors.New("the replay was not written: the topic no longer has this record, so a later one may have changed its row. " +
	"If the record is still current, produce it again")}

// checkReplays marks the replayed dead letters that must not be written. The table cannot show that a row is newer,
// least of all a deleted one. So this reads the records that the group has finished since.
func (l *lane) checkReplays(ctx context.Context, t *table, records []*record) error {
	byPartition := map[int64][]*record{}
	for _, r := range records {
		if r.GroupOffset > 0 && r.failure == nil {
			byPartition[r.PartitionID] = append(byPartition[r.PartitionID], r)
		}
	}
	for _, replays := range byPartition {
		replays, err := l.withValidKeys(ctx, t, replays) // writing the others fails
		if err == nil && len(replays) > 0 {
			err = l.findLaterRecords(ctx, t, replays)
		}
		if err != nil {
			return fmt.Errorf("read the records after a replayed dead letter: %w", err)
		}
	}
	return nil
}

// findLaterRecords is checkReplays for one partition.
//
// Retention and compaction delete a key's older records first. So if the log still has the replay itself, it has the later ones too.
func (l *lane) findLaterRecords(ctx context.Context, t *table, replays []*record) error {
	first, inLog := replays[0], map[int64]bool{}
	for next := first.Offset; next < first.GroupOffset && len(replays) > 0; {
		page, err := l.fetch(ctx, first, next)
		if err != nil {
			return err
		}
		if page.LogStart > next { // records were deleted that the scan has not seen
			clear(inLog)
		}
		var later []*record
		bytes := 0
		for i := range page.Records {
			r := &page.Records[i].record
			if r.Offset >= first.GroupOffset || bytes >= rowBytesMax {
				page.Next = r.Offset
				break
			}
			r.DataBase64, r.Partition = page.Records[i].Payload, first.Partition
			err := t.convert(ctx, r, &l.scratch)
			if _, waits := errors.AsType[registryError](err); waits && !errors.Is(err, schemaregistry.ErrNotInRegistry) { // the group has skipped such a record
				return err
			}
			bytes += r.size()
			if _, found := slices.BinarySearchFunc(replays, r.Offset, func(r *record, offset int64) int { return cmp.Compare(r.Offset, offset) }); found {
				inLog[r.Offset] = true
			}
			if t.hasKey(r) {
				later = append(later, r)
			}
		}
		if err := l.supersede(ctx, t, replays, later); err != nil {
			return err
		}
		replays = slices.DeleteFunc(replays, func(r *record) bool { return r.superseded })
		if max(page.Next, page.LogStart) <= next && delay.Sleep(ctx, batchEvery) != nil { // this broker has not seen the records yet
			return context.Cause(ctx)
		}
		next = max(page.Next, page.LogStart)
	}
	for _, r := range replays {
		if !inLog[r.Offset] {
			r.failure = errReplayTooOld
		}
	}
	return nil
}

// supersede marks each replay for which one of the records has the same key and a higher offset. PostgreSQL compares the
// keys, because one can be written in several ways.
func (l *lane) supersede(ctx context.Context, t *table, replays, records []*record) error {
	records, err := l.withValidKeys(ctx, t, records)
	if err != nil || len(records) == 0 {
		return err
	}
	ranks, err := l.db.query(ctx, t.rankKeys(slices.Concat(records, replays)))
	if err != nil {
		return err
	}
	last := map[string]int64{}
	for i, r := range records {
		last[string(ranks[i][0])] = r.Offset
	}
	for i, r := range replays {
		r.superseded = last[string(ranks[len(records)+i][0])] > r.Offset
	}
	return nil
}

// withValidKeys returns the records whose primary keys PostgreSQL can convert.
func (l *lane) withValidKeys(ctx context.Context, t *table, records []*record) ([]*record, error) {
	if len(records) == 0 {
		return nil, nil
	}
	_, err := l.db.query(ctx, t.rankKeys(records))
	if _, bad := errors.AsType[badRecordError](err); !bad {
		return records, err
	}
	if len(records) == 1 {
		return nil, nil
	}
	before, err := l.withValidKeys(ctx, t, records[:len(records)/2])
	if err != nil {
		return nil, err
	}
	after, err := l.withValidKeys(ctx, t, records[len(records)/2:])
	return slices.Concat(before, after), err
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
	record
	Payload []byte `json:"payloadBase64"`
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
