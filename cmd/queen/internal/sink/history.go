package sink

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
	"unique"

	"github.com/go-json-experiment/json"

	"queenmq/queen/api"
	"queenmq/queen/client"
	"queenmq/queen/queentype"
	"queenmq/queen/schemaregistry"
	"queenmq/store/delay"
)

const (
	// fetchBytes is the size of a page of the log.
	fetchBytes = 2 << 20
	// lettersMax limits the dead letters in the histories that a sink keeps between batches.
	lettersMax = 50_000
)

// history is what a part of a partition does to the rows of the group's dead letters. It covers all of those letters and not
// only the replays of one batch, so that a replay of many takes one pass over the log.
type history struct {
	table        *table
	next         int64 // the offset up to which it has read
	completeFrom int64 // what has happened to the rows below it is not known
	rows         []*rowHistory
	letters      map[int64]letter // by offset
}

type letter struct {
	row   *rowHistory
	inLog bool
}

// rowHistory lists the records of one primary key.
type rowHistory struct {
	key     *record // has only the cells of the primary key
	changes []change
}

// change is what a record does to its row.
type change struct {
	offset   int64
	deletes  bool
	states   string // see table.states
	letter   bool   // it was a dead letter when it was read
	doubtful bool   // it does not fit the table now, so the group may have skipped it
}

// add adds the latest change. Of the applied ones that write the same columns, only the last matters.
func (h *rowHistory) add(c change) {
	if !c.letter {
		h.changes = slices.DeleteFunc(h.changes, func(old change) bool {
			return !old.letter && old.doubtful == c.doubtful && old.deletes == c.deletes && old.states == c.states
		})
	}
	h.changes = append(h.changes, c)
}

// changesAfter returns the changes after an offset that the group has applied.
func (h *rowHistory) changesAfter(offset int64, unapplied map[int64]bool) (later []change) {
	for _, c := range slices.Backward(h.changes) {
		if c.offset <= offset {
			break
		}
		if !c.letter || !unapplied[c.offset] {
			later = append(later, c)
		}
	}
	return later
}

// histories keeps the history of each partition between its batches of replays. It is safe for concurrent use.
type histories struct {
	mu          sync.Mutex
	byPartition map[int64]*history
}

// take removes the history of a partition, and returns it or nil.
func (hs *histories) take(partition int64) *history {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	h := hs.byPartition[partition]
	delete(hs.byPartition, partition)
	return h
}

// put keeps a history, and drops others if there is no memory for all.
func (hs *histories) put(partition int64, h *history) {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	kept, letters := map[int64]*history{partition: h}, len(h.letters)
	for id, other := range hs.byPartition {
		if letters+len(other.letters) <= lettersMax && id != partition {
			kept[id], letters = other, letters+len(other.letters)
		}
	}
	hs.byPartition = kept
}

// historyOf returns the history from the first of a partition's replays up to the group's offset. dead has the offsets of the
// group's dead letters.
func (l *lane) historyOf(ctx context.Context, t *table, replays []*record, dead map[int64]bool) (*history, error) {
	first := replays[0]
	h := l.histories.take(first.PartitionID)
	if h == nil || h.table.text != t.text || h.next > first.GroupOffset || slices.ContainsFunc(replays, func(r *record) bool { return h.letters[r.Offset].row == nil }) {
		h = &history{table: t, next: first.Offset, letters: map[int64]letter{}}
		if err := h.match(ctx, l.db, replays, dead, func(r *record, row *rowHistory) { h.letters[r.Offset] = letter{row: row} }); err != nil {
			return nil, err
		}
	}
	for h.next < first.GroupOffset && len(h.rows) > 0 {
		if err := l.readPage(ctx, h, first, dead); err != nil {
			return nil, err
		}
	}
	return h, nil
}

// readPage continues a history. replay is one of its partition.
func (l *lane) readPage(ctx context.Context, h *history, replay *record, dead map[int64]bool) error {
	page, err := l.fetch(ctx, replay, h.next)
	if err != nil {
		return err
	}
	if page.LogStart > h.next {
		h.completeFrom = page.LogStart
	}
	var records []*record
	size := 0
	for _, fetched := range page.Records {
		if fetched.Offset >= replay.GroupOffset || size >= rowBytesMax {
			page.Next = fetched.Offset
			break
		}
		r := fetched.record(replay.Partition)
		err := h.table.convert(ctx, r, &l.scratch.converters[0])
		if _, waits := errors.AsType[registryError](err); waits && !errors.Is(err, schemaregistry.ErrNotInRegistry) { // the group has skipped such a record
			return err
		}
		r.failure, size = err, size+r.size()
		if r.action == superseded && r.isEvent { // such as a truncate, which a user has applied by hand
			h.completeFrom = r.Offset
		}
		if h.table.hasKey(r) {
			records = append(records, r)
		}
	}
	var states []byte
	if err := h.match(ctx, l.db, records, dead, func(r *record, row *rowHistory) {
		states = h.table.states(states, r)
		row.add(change{r.Offset, r.action == deleteRow || r.action == expectNoRow, unique.Make(string(states)).Value(), dead[r.Offset], r.failure != nil})
		if dead[r.Offset] {
			h.letters[r.Offset] = letter{row, true}
		}
	}); err != nil {
		return err
	}
	next := min(max(page.Next, page.LogStart), replay.GroupOffset)
	if next <= h.next { // this broker has not seen the records yet
		return delay.Sleep(ctx, batchEvery)
	}
	h.next = next
	return nil
}

// match calls found for each record whose row the history has. It first adds the row of a record that is in dead. PostgreSQL
// compares the keys, because one can be written in several ways.
func (h *history) match(ctx context.Context, db *database, records []*record, dead map[int64]bool, found func(*record, *rowHistory)) error {
	keys := make([]*record, 0, len(h.rows)+len(records))
	for _, row := range h.rows {
		keys = append(keys, row.key)
	}
	for _, r := range records {
		keys = append(keys, &record{cells: slices.DeleteFunc(slices.Clone(r.cells), func(c cell) bool { return !h.table.Columns[c.column].Key })})
	}
	ranks, err := h.table.rank(ctx, db, keys)
	if err != nil {
		return err
	}
	known, byRank := len(h.rows), map[string]*rowHistory{}
	for i, row := range h.rows {
		byRank[ranks[i]] = row
	}
	for i, r := range records {
		key, rank := keys[known+i], ranks[known+i]
		if rank != "" && byRank[rank] == nil && dead[r.Offset] {
			for c := range key.cells { // they are parts of a page
				key.cells[c].text = bytes.Clone(key.cells[c].text)
			}
			byRank[rank] = &rowHistory{key: key}
			h.rows = append(h.rows, byRank[rank])
		}
		if rank != "" && byRank[rank] != nil {
			found(r, byRank[rank])
		}
	}
	return nil
}

// rank returns a text for each primary key, which is the same for equal keys. It is empty if PostgreSQL cannot convert the key.
func (t *table) rank(ctx context.Context, db *database, keys []*record) ([]string, error) {
	rows, err := t.queryRanks(ctx, db, keys)
	valid := keys
	if errors.As(err, new(refusedError)) {
		valid, err = t.withValidKeys(ctx, db, keys)
		if err == nil {
			rows, err = t.queryRanks(ctx, db, valid)
		}
	}
	if err != nil {
		return nil, err
	}
	ranks := make([]string, len(keys))
	for i := 0; len(valid) > 0; i++ {
		if keys[i] == valid[0] {
			ranks[i], valid, rows = string(rows[0][0]), valid[1:], rows[1:]
		}
	}
	return ranks, nil
}

func (t *table) queryRanks(ctx context.Context, db *database, keys []*record) ([][][]byte, error) {
	if err := t.prepare(ctx, db, keys); err != nil || len(keys) == 0 {
		return nil, err
	}
	var names []string
	for _, i := range t.keys {
		names = append(names, valueOf(i))
	}
	s := t.groupOf(keys).source()
	s.addNumbers()
	results, err := db.read(ctx, statement{fmt.Sprintf("SELECT dense_rank() OVER (ORDER BY %s) FROM (%s) r ORDER BY r.n", strings.Join(names, ", "), s.query()), s.params})
	if err != nil {
		return nil, err
	}
	return results[0].Rows, nil
}

// withValidKeys returns the keys that PostgreSQL can convert.
func (t *table) withValidKeys(ctx context.Context, db *database, keys []*record) ([]*record, error) {
	_, err := t.queryRanks(ctx, db, keys)
	if !errors.As(err, new(refusedError)) {
		return keys, err
	}
	if len(keys) == 1 {
		return nil, nil
	}
	before, err := t.withValidKeys(ctx, db, keys[:len(keys)/2])
	if err != nil {
		return nil, err
	}
	after, err := t.withValidKeys(ctx, db, keys[len(keys)/2:])
	return slices.Concat(before, after), err
}

// page is an entry of a fetch response.
type page struct {
	Records  []*fetched `json:"records"`
	Next     int64      `json:"nextOffset"`
	LogStart int64      `json:"logStartOffset"`
	Error    string     `json:"error"`
	Message  string     `json:"message"`
}

type fetched struct {
	Offset    int64        `json:"offset"`
	Timestamp int64        `json:"timestamp"`
	Value     []byte       `json:"payloadBase64"`
	Key       *string      `json:"key"`
	KeyBase64 []byte       `json:"keyBase64"`
	Headers   []api.Header `json:"headers"`
}

func (f *fetched) record(partition string) *record {
	m := queentype.StoredMessage{Partition: partition, Offset: f.Offset, Timestamp: time.UnixMilli(f.Timestamp), Key: api.TextOrBytes(f.Key, f.KeyBase64), Value: f.Value}
	for _, h := range f.Headers {
		m.Headers = append(m.Headers, queentype.Header{Key: h.Key + string(h.KeyBase64), Value: api.TextOrBytes(h.Value, h.ValueBase64)})
	}
	return &record{StoredMessage: m}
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
