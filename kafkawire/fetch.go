package kafkawire

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/kafkawire/internal/errcode"
	"queenmq/kafkawire/internal/fetchsession"
	"queenmq/kafkawire/internal/frame"
	"queenmq/queen/access"
	"queenmq/queen/queentype"
)

// fetch handles Fetch (1) v4–18. v7 adds sessions and v13 topic ids. The long poll happens
// in Engine.Read, and an error in any partition ends it immediately.
//
// Clients below v10 get an error instead of zstd batches. Follower fetches are treated as
// consumer fetches. Preferred replicas and the leader hints of KIP-951 are not sent.
func (c *conn) fetch(ctx context.Context, r *request) (kmsg.Response, error) {
	req := r.body.(*kmsg.FetchRequest)
	resp := req.ResponseKind().(*kmsg.FetchResponse)
	reading, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	plan, code := c.srv.sessions.Begin(req, time.Now(), stop)
	if code != errcode.None {
		resp.ErrorCode = code
		return resp, nil
	}
	defer plan.End()
	// The wait can be long. Shrink the reservation from the worst case of decoding to the
	// memory still in use.
	req.Topics, req.ForgottenTopics = nil, nil
	req.MaxWaitMillis = c.parkFetch(r, fetchBytes+partitionBytes*int64(plan.Size), req.MaxWaitMillis)
	throttled := c.fetchThrottle(r)
	if throttled > 0 {
		req.MaxWaitMillis, req.MaxBytes = 0, 1 // reads the watermarks, which the response needs
	}
	results, err := c.readPlan(reading, r, req, plan)
	if errors.Is(err, fetchsession.ErrClosed) && ctx.Err() == nil {
		resp.ErrorCode = errcode.FetchSessionIDNotFound
		return resp, nil
	}
	if err != nil {
		return nil, err
	}
	for i := 0; throttled > 0 && i < len(results); i++ {
		results[i].Batches = nil
	}
	sessionID, include := plan.Finish(results, time.Now())
	resp.SessionID, resp.ThrottleMillis = sessionID, max(throttled, c.charge(r, access.ConsumerByteRate, recordBytes(results)))
	response := &fetchResponse{FetchResponse: resp, results: results}
	if err := c.reserveResponse(r, response.memoryEstimate(include)); err != nil {
		response.release()
		return nil, err
	}
	return response.fill(plan.Partitions, include), nil
}

// walkFetch checks the array lengths of a Fetch body without allocating.
func walkFetch(b []byte, version int16, cfg *Config) error {
	since := func(first int16, bytes int) int {
		if version < first {
			return 0
		}
		return bytes
	}
	w := frame.Walker{Rest: b, Flexible: version >= 12}
	w.Skip(4 - since(15, 4) + 4 + 4 + 4 + 1 + since(7, 4+4)) // replica, wait, bytes, isolation, session
	left := cfg.FetchPartitionsMax
	each := func(bytes int, tagged bool) {
		for topics := w.ArrayLen(); topics > 0 && w.Err == nil; topics-- {
			if version >= 13 {
				w.Skip(16)
			} else {
				w.SkipString()
			}
			partitions := max(0, w.ArrayLen())
			left -= 1 + partitions
			if left < 0 && w.Err == nil {
				w.Err = frame.Errorf("Fetch names more than %d topics and partitions; spread them over more consumers", cfg.FetchPartitionsMax)
			}
			for ; partitions > 0 && w.Err == nil; partitions-- {
				w.Skip(bytes)
				if tagged {
					w.SkipTags()
				}
			}
			w.SkipTags()
		}
	}
	each(4+since(9, 4)+8+since(12, 4)+since(5, 8)+4, true)
	if version >= 7 {
		each(4, false) // forgotten topics
	}
	if version >= 11 {
		w.SkipString() // rack
	}
	w.SkipTags()
	return w.Err
}

// Estimated memory of a waiting Fetch, per request and per partition.
const (
	fetchBytes     = 512
	partitionBytes = 256
)

func failedPartition(code int16) fetchsession.Result {
	return fetchsession.Result{Code: code, ReadAnswer: queentype.ReadAnswer{LogStart: -1, HighWatermark: -1, LastStable: -1}}
}

// readPlan returns a result for each of plan.Partitions, to which it adds those that change during the wait.
// An error means that the client disconnected, or that the session was closed.
func (c *conn) readPlan(ctx context.Context, r *request, req *kmsg.FetchRequest, plan *fetchsession.Plan) ([]fetchsession.Result, error) {
	wait := min(max(0, time.Duration(req.MaxWaitMillis)*time.Millisecond), c.srv.cfg.FetchWaitMax)
	for deadline := time.Now().Add(wait); ; {
		results, err := c.readPartitions(ctx, r, req, plan, wait)
		switch {
		case errors.Is(err, queentype.ErrReadAgain):
			wait = max(time.Until(deadline), time.Nanosecond) // 0 would read all partitions, and wait for slow objects
		case errors.Is(err, errReadRevoked):
			wait = 0
		default:
			return results, err
		}
	}
}

// readPartitions makes one engine call for readPlan.
func (c *conn) readPartitions(ctx context.Context, r *request, req *kmsg.FetchRequest, plan *fetchsession.Plan, wait time.Duration) ([]fetchsession.Result, error) {
	session := plan.Select(wait > 0 && req.MinBytes > 0)
	parts := plan.Partitions
	results := make([]fetchsession.Result, len(parts))
	items := make([]queentype.ReadItem, 0, len(parts))
	at := make([]int, 0, len(parts))
	denied := c.deniedTopics(ctx, r, access.Read, len(parts), func(i int) queentype.QueueRef {
		return queueRef(parts[i].Topic, parts[i].TopicID)
	})
	for i, p := range parts {
		if code := cmp.Or(checkFetchPartition(req.Version, p), fetchCode(denied[queueRef(p.Topic, p.TopicID)])); code != errcode.None {
			results[i], wait = failedPartition(code), 0
			continue
		}
		at = append(at, i)
		items = append(items, queentype.ReadItem{
			Partition: partitionRef(p.Topic, p.TopicID, p.Number), Offset: p.Offset, MaxBytes: int(max(0, p.MaxBytes)),
			CurrentEpoch: p.CurrentEpoch, LastFetchedEpoch: p.LastFetchedEpoch,
		})
	}
	if len(items) == 0 && session == nil {
		return results, nil
	}
	bytesMax := c.fetchBytesMax(r, req.MaxBytes)
	ctx, stop := c.watchReads(ctx, r, items)
	defer stop()
	got, err := c.srv.engine.Read(ctx, queentype.ReadRequest{
		Items: items, MaxWait: wait, ReadCommitted: req.IsolationLevel == readCommitted,
		MinBytes: min(int(max(0, req.MinBytes)), bytesMax), MaxBytes: bytesMax, Session: session,
	})
	if errors.Is(err, queentype.ErrReadAgain) {
		return nil, err
	}
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
		if !errors.Is(err, queentype.ErrClosing) {
			return nil, fmt.Errorf("fetch canceled: %w", err)
		}
	}
	if err != nil && session != nil {
		plan.Select(false) // the failure concerns the idle partitions too
		return slices.Repeat([]fetchsession.Result{failedPartition(fetchCode(c.logUnexpected(r, err)))}, len(plan.Partitions)), nil
	}
	for k, i := range at {
		if err != nil {
			results[i] = failedPartition(fetchCode(c.logUnexpected(r, err)))
			continue
		}
		if errors.Is(got[k].Err, queentype.ErrObjectStore) && c.srv.degraded() {
			c.stop(got[k].Err) // behind a load balancer, only a new connection can reach another broker
		}
		results[i] = fetchsession.Result{ReadAnswer: got[k], Code: fetchCode(c.logUnexpected(r, got[k].Err))}
		if req.Version < 10 && containsZstd(got[k].Batches) {
			results[i].Code, results[i].Batches = errcode.UnsupportedCompression, nil
		}
	}
	return results, nil
}

// fetchBytesMax applies the server's limit and the client's quota to a requested response size.
func (c *conn) fetchBytesMax(r *request, requested int32) int {
	return c.meter(r, access.ConsumerByteRate).Allowance(min(int(max(0, requested)), c.srv.cfg.FetchBytesMax))
}

// unparkedWaitMillis limits the wait of a fetch that does not fit poolWaiting, and so holds memory
// that other requests need. It is the default wait of Java's consumer.
const unparkedWaitMillis = 500

// parkFetch shrinks the reservation of a fetch to n bytes, and returns how long it may wait.
func (c *conn) parkFetch(r *request, n int64, waitMillis int32) int32 {
	c.park(r, n)
	if r.memory.bytes() > r.memory[poolWaiting] {
		return min(waitMillis, unparkedWaitMillis)
	}
	return waitMillis
}

var errReadRevoked = errors.New("the client may no longer read one of the topics")

// watchReads returns a context that ends with errReadRevoked if an item is no longer allowed.
func (c *conn) watchReads(ctx context.Context, r *request, items []queentype.ReadItem) (context.Context, context.CancelFunc) {
	return c.srv.cfg.Access.Watch(ctx, func(*access.Image) error {
		if len(c.deniedTopics(ctx, r, access.Read, len(items), func(i int) queentype.QueueRef { return items[i].Partition.Queue })) > 0 {
			return errReadRevoked
		}
		return nil
	})
}

func recordBytes(results []fetchsession.Result) (n int) {
	for i := range results {
		n += batchBytes(results[i].Batches)
	}
	return n
}

// checkFetchPartition validates a partition without consulting the engine.
func checkFetchPartition(version int16, p fetchsession.Partition) int16 {
	switch {
	case version >= 13 && p.TopicID == [16]byte{}:
		return errcode.UnknownTopicID
	case version < 13 && !validTopicName(p.Topic):
		return errcode.UnknownTopicOrPartition
	}
	return errcode.None
}

func containsZstd(batches [][]byte) bool {
	for _, b := range batches {
		if compression(b) == zstd {
			return true
		}
	}
	return false
}
