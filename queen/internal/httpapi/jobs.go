package httpapi

import (
	"context"
	"math"
	"slices"
	"time"
	"unicode/utf8"

	"queenmq/queen/api"
	"queenmq/queen/queentype"
)

// listJobs serves GET /api/v1/jobs/{queue}?state=&consumerGroup=&error=&from=&to=&partition=&limit=&cursor=.
func (s *Server) listJobs(x *exchange) (response, error) {
	q, filter := queentype.JobQuery{Queue: x.names.queue, State: queentype.JobRetrying}, filterText{}
	err := eachParam(x.req.URL.RawQuery, func(name, v string) (err error) {
		switch name {
		case "consumerGroup":
			q.Group = groupOf(v)
		case "state":
			q.State = queentype.JobState(v)
		case "limit":
			q.Limit, err = number(v, 1, queentype.JobPageMax)
		case "cursor":
			q.Cursor = v
		default:
			err = filter.set(name, v)
		}
		return err
	})
	if err == nil {
		q.Filter, err = filter.parse(queentype.ToList)
	}
	if err != nil {
		return response{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	q.Room = &x.responseMemory
	page, err := x.caller.Jobs(ctx, q)
	return okJSON(api.JobList{Jobs: convert(page.Jobs, apiJob), Total: page.Total, TotalCapped: page.TotalCapped, Next: page.Next, GroupPaused: page.Paused}), err
}

// jobRef reads the job that a request names by {queue}/{id}?consumerGroup=&partition=&offset=. It passes any other parameter to other.
func (x *exchange) jobRef(other func(name, v string) error) (queentype.JobRef, error) {
	ref := queentype.JobRef{Queue: x.names.queue, ID: []byte(x.names.key)}
	err := eachParam(x.req.URL.RawQuery, func(name, v string) error {
		switch name {
		case "consumerGroup":
			ref.Group = groupOf(v)
		case "partition":
			ref.Partition = v
		case "offset":
			n, err := number(v, 0, math.MaxInt)
			ref.Offset = new(int64(n))
			return err
		default:
			return other(name, v)
		}
		return nil
	})
	return ref, err
}

// getJob serves GET /api/v1/jobs/{queue}/{id}?wait=.
func (s *Server) getJob(x *exchange) (response, error) {
	var waitMs int64
	ref, err := x.jobRef(func(name, v string) (err error) {
		if name != "wait" {
			return noSuchParam()
		}
		waitMs, err = amount(v, inMillis, 0, s.cfg.WaitMax.Milliseconds())
		return err
	})
	if err != nil {
		return response{}, err
	}
	wait := time.Duration(waitMs) * time.Millisecond
	ctx, cancel := x.context()
	defer cancel()
	if wait > 0 { // a shutdown ends only a request that waits
		ctx, cancel = s.waiting(x.req.Context(), wait)
		defer cancel()
	}
	job, err := x.caller.AwaitJob(ctx, ref, wait)
	b := encode(apiJob(&job))
	if job.Result != nil { // encode would compact it
		b = slices.Concat(b[:len(b)-len("}")], []byte(`,"result":`), job.Result, []byte("}"))
	}
	return ok(b), err
}

// retryJob serves POST /api/v1/jobs/{queue}/{id}/retry.
func (s *Server) retryJob(x *exchange) (response, error) { return x.changeJob(x.caller.RetryJob) }

// cancelJob serves POST /api/v1/jobs/{queue}/{id}/cancel.
func (s *Server) cancelJob(x *exchange) (response, error) { return x.changeJob(x.caller.CancelJob) }

func (x *exchange) changeJob(change func(context.Context, queentype.JobRef) (queentype.JobChange, error)) (response, error) {
	ref, err := x.jobRef(func(string, string) error { return noSuchParam() })
	if err != nil {
		return response{}, err
	}
	// A group in the body must not be ignored, or the job of another group would change.
	inQuery := func(*reader) error { return refuse("unknown_field", "belongs in the query string") }
	if err := x.readFields(fieldReaders{"consumerGroup": inQuery, "partition": inQuery, "offset": inQuery}); err != nil {
		return response{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	c, err := change(ctx, ref)
	return okJSON(api.JobChange{Changed: c.Changed, PreviousState: string(c.Was), Note: c.Note, Job: apiJob(&c.Job)}), err
}

func apiJob(j *queentype.Job) api.Job {
	job := api.Job{
		Queue: j.Queue, Group: groupName(j.Group), Partition: j.Partition, PartitionID: j.PartitionID, Offset: j.Offset, CreatedAt: timeOrNull(j.CreatedAt),
		State: string(j.State), Outcome: j.Outcome, Attempts: j.Attempts, Failures: j.Failures, LastError: j.LastError, FailedAt: timeOrNull(j.FailedAt),
		NextRunAt: timeOrNull(j.NextRun), LeaseExpiresAt: timeOrNull(j.LeaseEnd), DeadLetterID: j.DeadLetterID, GroupPaused: j.Paused,
		WaitsFor: string(j.WaitsFor), ResultError: j.ResultError,
	}
	if j.Behind != nil {
		job.Behind = new(apiJob(j.Behind))
	}
	if utf8.Valid(j.ID) {
		job.TransactionID = new(string(j.ID))
	} else {
		job.TransactionIDBase64 = slices.Clone(j.ID)
	}
	if !utf8.Valid(j.Key) {
		job.KeyBase64 = j.Key
	} else if j.Key != nil {
		job.Key = new(string(j.Key))
	}
	return job
}

// pauseGroup serves POST /api/v1/consumer-groups/{group}/queues/{queue}/pause.
func (s *Server) pauseGroup(x *exchange) (response, error) { return x.setPaused(true) }

// resumeGroup serves POST /api/v1/consumer-groups/{group}/queues/{queue}/resume.
func (s *Server) resumeGroup(x *exchange) (response, error) { return x.setPaused(false) }

func (x *exchange) setPaused(paused bool) (response, error) {
	if err := x.readFields(fieldReaders{}); err != nil {
		return response{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	changed, err := x.caller.PauseGroup(ctx, x.names.group, x.names.queue, paused)
	return okJSON(api.GroupPause{Group: groupName(x.names.group), Queue: x.names.queue, Paused: paused, Changed: changed}), err
}

// convertGroup serves POST /api/v1/consumer-groups/{group}/queues/{queue}/convert {"pause"?, "keepOwnOrder"?}.
func (s *Server) convertGroup(x *exchange) (response, error) {
	var how queentype.Conversion
	if err := x.readFields(fieldReaders{
		"pause":        func(r *reader) (err error) { how.Pause, err = r.boolean(); return err },
		"keepOwnOrder": func(r *reader) (err error) { how.KeepOwnOrder, err = r.boolean(); return err },
	}); err != nil {
		return response{}, err
	}
	ctx, cancel := x.stepContext()
	defer cancel()
	changed, err := x.caller.ConvertGroup(ctx, x.names.group, x.names.queue, how)
	return okJSON(map[string]any{"consumerGroup": groupName(x.names.group), "queue": x.names.queue, "changed": changed}), err
}
