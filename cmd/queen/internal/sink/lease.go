package sink

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/go-json-experiment/json"

	"queenmq/queen/api"
	"queenmq/queen/client"
	"queenmq/queen/queentype"
	"queenmq/queen/sinkwire"
	"queenmq/store/delay"
)

const (
	pollWait      = 10 * time.Second
	partitionsMax = 256 // of a pop
	// requestTimeoutMin is the least time for a request, apart from its wait.
	requestTimeoutMin = 5 * time.Second
	// blockedFor is the time between two tries of a record that waits, as for a column.
	blockedFor = 2 * time.Second
	// lagRecheck is the time between two looks at the lag of an idle sink.
	lagRecheck = 250 * time.Millisecond
)

var errLag = errors.New("the group has records that it cannot get yet: a sink holds them or has left them to its lease, the group is paused, or a Kafka transaction is open")

// popHead is the JSON with which the response to a pop starts.
type popHead struct {
	Success bool     `json:"success"`
	LeaseID string   `json:"leaseId"`
	Missing []string `json:"missing"`
	Warning string   `json:"warning"`
}

// request sends a request that may wait for the given time. An error that no retry can fix is fatal.
func (s *sink) request(ctx context.Context, wait time.Duration, send func(context.Context, *client.Client) error) error {
	err := s.Brokers.Try(ctx, wait+max(s.Lease/3, requestTimeoutMin), send)
	switch {
	case client.HasCode(err, "no_such_route"), client.HasCode(err, "unknown_parameter"):
		return errOldBroker
	case err != nil && ctx.Err() == nil && !s.Brokers.Retriable(err):
		return fatalError{err}
	}
	return err
}

// pop leases the next batch, which may be empty. It returns errIdle once the idle timeout has passed and nothing is left.
func (l *lane) pop(ctx context.Context) (*batch, error) {
	sent, wait := time.Now(), pollWait
	idleAt := l.activeAt.Load().Add(l.IdleTimeout)
	switch {
	case !l.popped: // so that a missing topic is logged at once
		wait = 0
	case l.IdleTimeout > 0 && l.busy.Load() > 0:
		wait = min(wait, max(l.IdleTimeout, batchEvery))
	case l.IdleTimeout > 0:
		wait = min(wait, max(idleAt.Sub(sent), 0))
	}
	query := url.Values{
		"consumerGroup": {l.db.group()}, "order": {"partition"}, "format": {sinkwire.Format},
		"batch": {strconv.Itoa(l.size)}, "partitions": {strconv.Itoa(partitionsMax)},
		"leaseSeconds": {strconv.Itoa(int(l.Lease.Seconds()))}, "wait": {strconv.FormatBool(wait > 0)}, "timeout": {strconv.FormatInt(wait.Milliseconds()+1, 10)},
	}

	// A response that has begun is read to its end. Its lease would otherwise have to expire.
	requests, cancel := context.WithCancel(l.writes)
	defer cancel()
	keep := context.AfterFunc(ctx, cancel)
	defer keep()
	requests = httptrace.WithClientTrace(requests, &httptrace.ClientTrace{GotFirstResponseByte: func() { keep() }})

	var got popHead
	err := l.request(requests, wait, func(ctx context.Context, c *client.Client) error {
		body, err := c.WithBuffer(&l.scratch.response).Do(ctx, "POST", client.Path(query, "pop", "queue", l.Topic), nil)
		if err != nil {
			return err
		}
		return l.scratch.readPop(body, &got)
	})
	if err != nil {
		return nil, fmt.Errorf("pop from %q: %w", l.Topic, err)
	}
	l.popped = true
	l.noteTopic(&got)
	if len(l.scratch.records) > 0 {
		l.report.resumed(groupLag)
		return &batch{lease: got.LeaseID, records: l.scratch.records, bytes: l.scratch.response.Len(), blocked: map[int64]*blockage{}}, nil
	}
	// Only a pop that did not wait shows that there is no record, because the broker has then asked the database.
	if l.IdleTimeout > 0 && wait == 0 && l.busy.Load() == 0 && sent.Sub(*l.activeAt.Load()) >= l.IdleTimeout {
		return &batch{}, l.checkIdle(ctx)
	}
	if time.Since(sent) < wait/2 { // a broker that is stopping does not wait
		delay.Sleep(ctx, batchEvery)
	}
	return &batch{}, nil
}

// readPop reads a response into head and s.records.
func (s *scratch) readPop(body []byte, head *popHead) error {
	clear(s.records)
	s.records = s.records[:0]
	line, messages, _ := bytes.Cut(body, []byte("\n"))
	if json.Unmarshal(line, head) != nil || !head.Success || len(messages) > 0 && head.LeaseID == "" {
		return client.ErrBadResponse
	}
	err := sinkwire.Read(messages, func() *queentype.StoredMessage {
		s.records = append(s.records, record{})
		return &s.records[len(s.records)-1].StoredMessage
	})
	if err != nil {
		return client.ErrBadResponse
	}
	return nil
}

// checkIdle returns errIdle if the topic exists and the group has no lag. A script takes the end of the sink for a complete copy.
func (l *lane) checkIdle(ctx context.Context) error {
	var depth api.Depth
	err := l.request(ctx, 0, func(ctx context.Context, c *client.Client) (err error) {
		depth, err = c.Depth(ctx, l.Topic, url.Values{"group": {l.db.group()}})
		return err
	})
	switch {
	case client.HasCode(err, "unknown_queue"):
		return fatalError{l.missingTopic()}
	case err == nil && depth.TotalPending == 0:
		return errIdle
	case err != nil:
		return fmt.Errorf("read the group's lag: %w", err)
	}
	if time.Since(*l.activeAt.Load()) > l.IdleTimeout+lagRecheck { // the other lane may have been receiving them
		l.report.waiting(groupLag, errLag, "lag", depth.TotalPending)
	}
	delay.Sleep(ctx, lagRecheck)
	return nil
}

// noteTopic logs what a response says about the topic.
func (l *lane) noteTopic(got *popHead) {
	if slices.Contains(got.Missing, l.Topic) {
		l.report.waiting(topicMissing, l.missingTopic())
	} else {
		l.report.resumed(topicMissing)
	}
	if got.Warning != "" {
		l.report.once.Do(func() { l.Log.Warn(got.Warning) })
	}
}

func (s *sink) missingTopic() error {
	return fmt.Errorf("the topic %q does not exist. If that is unexpected, check its name and the broker's URL", s.Topic)
}

// hold extends a batch's lease while write runs, and then returns the records that are still unfinished.
func (l *lane) hold(b *batch, write func() error) error {
	ctx, stop := context.WithCancel(l.writes)
	var extending sync.WaitGroup
	extending.Go(func() {
		for pause := l.Lease / 3; delay.Sleep(ctx, pause) == nil; {
			pause = l.Lease / 3
			if err := l.extend(ctx, b); err != nil {
				pause = l.Lease / 20
			}
		}
	})
	err := write()
	stop()
	extending.Wait()
	l.release(b)
	return err
}

func (l *lane) extend(ctx context.Context, b *batch) error {
	return l.Brokers.Try(ctx, max(l.Lease/5, time.Second), func(ctx context.Context, c *client.Client) error {
		_, err := c.ExtendLease(ctx, b.lease, l.Lease)
		return err
	})
}

// release postpones the last record of each partition, which returns all its unfinished ones without counting their delivery.
// That is right even if a commit has an unknown outcome. If the partition is finished, the broker refuses the ack, but
// learns from it that the lease has ended. Replays have counts of their own, so each of them is postponed.
//
// It gives up once the lease has expired, or the sink has stopped.
func (l *lane) release(b *batch) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(l.writes), l.Lease)
	defer cancel()
	defer context.AfterFunc(l.writes, func() { time.AfterFunc(time.Second, cancel) })()

	var lasts []int // indexes of b.records
	for i := range b.records {
		if i+1 == len(b.records) || b.records[i+1].PartitionID != b.records[i].PartitionID || b.records[i].isReplay() {
			lasts = append(lasts, i)
		}
	}
	for failures := 0; len(lasts) > 0; {
		err := l.request(ctx, 0, func(ctx context.Context, c *client.Client) (err error) {
			lasts, err = l.postpone(ctx, c, b, lasts)
			return err
		})
		if err == nil {
			continue
		}
		failures++
		if _, fatal := errors.AsType[fatalError](err); fatal || delay.Sleep(ctx, l.Brokers.Pause(failures, err)) != nil {
			return
		}
	}
}

// postpone is one request of release. It returns the records that are left to postpone.
func (l *lane) postpone(ctx context.Context, c *client.Client, b *batch, lasts []int) (left []int, err error) {
	acks := make([]api.Ack, len(lasts))
	for n, i := range lasts {
		r := &b.records[i]
		acks[n] = api.Ack{TransactionIDBase64: r.TransactionID, PartitionID: r.PartitionID, LeaseID: &b.lease, Group: l.db.group(), Status: "postpone"}
		if b.blocked[r.PartitionID] != nil {
			acks[n].DelayMs = new(blockedFor.Milliseconds())
			l.activeUntil(time.Now().Add(blockedFor))
		}
	}
	results, err := c.Ack(ctx, acks...)
	if len(results) != len(lasts) {
		return lasts, cmp.Or(err, client.ErrBadResponse)
	}
	for n, i := range lasts {
		switch refusal := client.ItemError(results[n].Code, results[n].Error); {
		case refusal.Status >= http.StatusInternalServerError:
			left, err = append(left, i), refusal
		case results[n].Canceled && !b.records[i].isReplay() && i > 0 && b.records[i-1].PartitionID == acks[n].PartitionID: // that ack has not ended the lease
			left = append(left, i-1)
		}
	}
	return left, err
}
