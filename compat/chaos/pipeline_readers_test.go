//go:build long

package chaos

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/chaos/txncheck"
)

func readOf(r *kgo.Record) txncheck.Read {
	return txncheck.Read{Record: txncheck.Record{Offset: r.Offset, Value: string(r.Value)}, Partition: partition(r.Topic, r.Partition), At: time.Now()}
}

// observe adds reads to the history. Without reads it only registers the reader.
func (p *pipeline) observe(reader string, reads ...txncheck.Read) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.history.Readers[reader] = append(p.history.Readers[reader], reads...)
}

// followKafka reads all stages from one broker with read_committed.
func (p *pipeline) followKafka(ctx context.Context, r *rand.Rand, n *Node) error {
	name := "Kafka reader at " + n.Name
	p.observe(name)
	cl, err := kgo.NewClient(p.options(append(n.onlyAt(n.Kafka.Addr()), kgo.ConsumeTopics(stages...))...)...)
	if err != nil {
		return err
	}
	defer cl.Close()
	for wait(ctx, r, pipelinePause) {
		cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) { p.observe(name, readOf(r)) })
	}
	return nil
}

// fetchEntry is one partition in an HTTP fetch.
type fetchEntry struct {
	Queue     string `json:"queue"`
	Partition int32  `json:"partition,string"`
	Offset    int64  `json:"offset"`
}

// followHTTP reads all stages from one broker with the HTTP API.
func (p *pipeline) followHTTP(ctx context.Context, r *rand.Rand, n *Node) error {
	name := "HTTP reader at " + n.Name
	p.observe(name)
	var entries []fetchEntry
	for _, topic := range stages {
		for i := range int32(stagePartitions) {
			entries = append(entries, fetchEntry{Queue: topic, Partition: i})
		}
	}
	for wait(ctx, r, 2*pipelinePause) {
		// Errors are expected under faults. The checker reports a reader that stays behind.
		reads, _ := fetchNext(ctx, n, entries)
		p.observe(name, reads...)
	}
	return nil
}

// fetchNext fetches once and advances the offsets in entries.
func fetchNext(ctx context.Context, n *Node, entries []fetchEntry) (reads []txncheck.Read, err error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	_, text, err := n.send(ctx, n.HTTP.Addr(), http.MethodPost, "fetch", fields{"entries": entries})
	if err != nil {
		return nil, err
	}
	var got struct {
		Entries []struct {
			Records []struct {
				Offset  int64
				Payload json.RawMessage
			}
		}
	}
	if err := json.Unmarshal(text, &got); err != nil {
		return nil, err
	}
	for i, e := range got.Entries {
		for _, r := range e.Records {
			reads = append(reads, readOf(&kgo.Record{Topic: entries[i].Queue, Partition: entries[i].Partition, Offset: r.Offset, Value: r.Payload}))
			entries[i].Offset = r.Offset + 1
		}
	}
	return reads, nil
}

// committedLog derives the committed records from the markers in the raw log, so that the
// result does not depend on the broker's list of aborted transactions. It fails unless every
// last stable offset equals its high watermark.
func (p *pipeline) committedLog(ctx context.Context) (txncheck.Log, error) {
	cl, err := kgo.NewClient(p.options(kgo.FetchIsolationLevel(kgo.ReadUncommitted()), kgo.KeepControlRecords())...)
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	stable, stableErr := kadm.NewClient(cl).ListCommittedOffsets(ctx, stages...)
	ends, err := kadm.NewClient(cl).ListEndOffsets(ctx, stages...)
	err = errors.Join(err, stableErr, stable.Error(), ends.Error())
	left := int64(0)
	ends.Each(func(end kadm.ListedOffset) {
		left += end.Offset
		if s := stable[end.Topic][end.Partition].Offset; s != end.Offset && err == nil {
			err = fmt.Errorf("%s/%d has last stable offset %d and high watermark %d", end.Topic, end.Partition, s, end.Offset)
		}
	})
	if err != nil {
		return nil, err
	}
	cl.AddConsumeTopics(stages...)
	log, open := txncheck.Log{}, map[string][]txncheck.Record{}
	for left > 0 && ctx.Err() == nil {
		cl.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			if r.Offset >= ends[r.Topic][r.Partition].Offset {
				return
			}
			left--
			read := readOf(r)
			switch key := fmt.Sprintf("producer %d in %s", r.ProducerID, read.Partition); {
			case r.Attrs.IsControl():
				if binary.BigEndian.Uint16(r.Key[2:]) == uint16(kmsg.ControlRecordKeyTypeCommit) {
					log[read.Partition] = append(log[read.Partition], open[key]...)
				}
				delete(open, key)
			case r.Attrs.IsTransactional():
				open[key] = append(open[key], read.Record)
			default:
				log[read.Partition] = append(log[read.Partition], read.Record)
			}
		})
	}
	if left > 0 || len(open) > 0 {
		return nil, fmt.Errorf("%d offsets were not delivered; records without a marker: %v", left, open)
	}
	for _, records := range log {
		slices.SortFunc(records, func(a, b txncheck.Record) int { return cmp.Compare(a.Offset, b.Offset) })
	}
	return log, nil
}
