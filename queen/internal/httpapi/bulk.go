package httpapi

import (
	"slices"
	"time"

	"queenmq/queen/api"
	"queenmq/queen/queentype"
)

// filterText collects the fields of a filter from a query string or a body.
type filterText map[string]string

// set stores a query parameter, or refuses one that is no part of a filter.
func (f filterText) set(name, v string) error {
	if !slices.Contains(queentype.FilterFields[:], name) {
		return noSuchParam()
	}
	f[name] = v
	return nil
}

// addTo adds the filter's fields to those of a body. A field that is null is absent.
func (f filterText) addTo(fields fieldReaders) fieldReaders {
	for _, name := range queentype.FilterFields {
		fields[name] = func(r *reader) error {
			if r.skipNull() {
				return nil
			}
			v, err := r.identifier() // a partition or a time may be a number
			f[name] = string(v)
			return err
		}
	}
	return fields
}

func (f filterText) parse(use queentype.FilterUse) (queentype.Filter, error) {
	filter, err := queentype.ParseFilter(f, use, time.Now())
	if err != nil {
		return filter, badRequest("invalid_request", err.Error())
	}
	return filter, nil
}

func optionalInto(target *string) fieldReader {
	return func(r *reader) (err error) {
		*target, err = r.optional()
		return err
	}
}

// stateInto refuses an empty state, which would select all.
func stateInto(target *queentype.JobState) fieldReader {
	return func(r *reader) error {
		v, err := r.str()
		if err == nil && len(v) == 0 {
			return refuse("", "is empty; name a state, or leave it out to select all")
		}
		*target = queentype.JobState(v)
		return err
	}
}

func bulkPosition(step queentype.BulkStep, dryRun bool) api.BulkPosition {
	if dryRun {
		return api.BulkPosition{Matched: &step.Matched, Next: step.Next}
	}
	return api.BulkPosition{Next: step.Next}
}

// changeJobs returns the handler of POST /api/v1/consumer-groups/{group}/queues/{queue}/retry-jobs or cancel-jobs
// {"state"?, "error"?, "from"?, "to"?, "partition"?, "dryRun"?, "cursor"?}. If state is set, the route fixes it.
func changeJobs(action queentype.JobAction) func(*Server, *exchange) (response, error) {
	return func(_ *Server, x *exchange) (_ response, err error) {
		a, filter := action, filterText{}
		a.Queue, a.Group = x.names.queue, x.names.group
		fields := filter.addTo(fieldReaders{"dryRun": boolInto(&a.DryRun), "cursor": optionalInto(&a.Cursor), "state": stateInto(&a.State)})
		if err := x.readFields(fields); err != nil {
			return response{}, err
		}
		if action.State != "" && a.State != action.State {
			return response{}, badRequest("invalid_request", "this route takes only held jobs; for another state, use retry-jobs or cancel-jobs")
		}
		a.Filter, err = filter.parse(queentype.ToChange)
		if err != nil {
			return response{}, err
		}
		ctx, cancel := x.context()
		defer cancel()
		step, err := x.caller.ChangeJobs(ctx, a)
		return okJSON(api.JobsChanged{
			Changed: step.Changed, Skipped: step.Skipped, Capped: step.Capped, Failed: step.Failed, Note: step.Note, States: step.States,
			BulkPosition: bulkPosition(step, a.DryRun),
		}), err
	}
}
