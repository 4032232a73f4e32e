package httpapi

import (
	"math"
	"net/http"

	"queenmq/queen/api"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/queentype"
)

// readFields is readBodyFields for routes whose body may be absent.
func (x *exchange) readFields(fields fieldReaders) error {
	if len(x.body) == 0 {
		return nil
	}
	return x.readBodyFields(fields)
}

// topicBody holds the fields of the topic routes.
type topicBody struct {
	partitions int
	configs    map[string]*string
}

func (t *topicBody) readPartitions(r *reader) error {
	n, err := r.integer(1, math.MaxInt32)
	t.partitions = int(n)
	return err
}

func (t *topicBody) readConfigs(r *reader) error {
	t.configs = map[string]*string{}
	return r.dictionary(func(name []byte) error {
		if _, seen := t.configs[string(name)]; seen {
			return repeated()
		}
		read := r.raw
		c := r.next()
		null := r.skipNull()
		switch {
		case null:
			t.configs[string(name)] = nil
			return nil
		case c == '"' || c == '{' || c == '[':
			read = r.str
		}
		v, err := read()
		t.configs[string(name)] = ptr(string(v))
		return err
	})
}

// createTopic serves POST /api/v1/resources/queues/{queue}.
func (s *Server) createTopic(x *exchange) (response, error) {
	if err := x.caller.Checker().RequireCreate(x.names.queue); err != nil { // before the body is parsed
		return response{}, err
	}
	var t topicBody
	switch err := x.readFields(fieldReaders{"partitions": t.readPartitions, "configs": t.readConfigs}); {
	case err != nil:
		return response{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	q, err := x.caller.CreateTopic(ctx, x.names.queue, t.partitions, t.configs)
	if err != nil {
		return response{}, x.withDifferences(ctx, err, x.names.queue, func(q *queentype.Queue) []string { return s.topicDifferences(x, &t, err, q) })
	}
	created := apiQueue(&q)
	created.Warning = warningOf(catalog.ConfigsRequest(t.configs).Warnings(&q)...)
	return response{status: http.StatusCreated, body: encode(created)}, nil
}

// growTopic serves POST /api/v1/resources/queues/{queue}/partitions. It takes the new total
// rather than an increment, so that a retry cannot add partitions twice.
func (s *Server) growTopic(x *exchange) (response, error) {
	var t topicBody
	switch err := x.readFields(fieldReaders{"total": t.readPartitions}); {
	case err != nil:
		return response{}, err
	case t.partitions == 0:
		return response{}, badRequest("invalid_request", "total is missing")
	}
	ctx, cancel := x.context()
	defer cancel()
	q, err := x.caller.AddPartitions(ctx, x.names.queue, t.partitions, false)
	if err != nil {
		return response{}, err
	}
	grown := apiQueue(&q)
	grown.Warning = warningOf(append(catalog.ScopeWarning(&q, true), s.engine.KeyDependents(ctx, q.ID).GrowthWarning(q.Name))...)
	return okJSON(grown), nil
}

// topicConfigs serves GET and POST /api/v1/resources/queues/{queue}/configs. Only POST has
// a body with changes.
func (s *Server) topicConfigs(x *exchange) (response, error) {
	var t topicBody
	var dryRun bool
	switch err := x.readFields(fieldReaders{"configs": t.readConfigs, "dryRun": func(r *reader) (err error) { dryRun, err = r.boolean(); return err }}); {
	case err != nil:
		return response{}, err
	case x.req.Method == http.MethodPost && t.configs == nil:
		return response{}, badRequest("invalid_request", "configs is missing")
	}
	ctx, cancel := x.stepContext()
	defer cancel()
	q, err := x.caller.DescribeConfigs(ctx, x.names.queue)
	var deletes *api.Deletion
	switch {
	case x.req.Method != http.MethodPost:
	case dryRun:
		var change queentype.Configured
		change, err = x.caller.CheckConfigs(ctx, x.names.queue, t.configs)
		if err == nil {
			q = change.Queue
			deletes, err = previewRetention(ctx, x, &change)
		}
	default:
		q, err = x.caller.AlterConfigs(ctx, x.names.queue, t.configs)
	}
	if err != nil {
		return response{}, err
	}
	warnings := catalog.ConfigsRequest(t.configs).Warnings(&q)
	if len(t.configs) > 0 {
		warnings = append(warnings, s.workerWarnings(ctx, x, &q)...)
	}
	values, overridden := s.cfg.Topics.Configs(&q)
	return okJSON(api.TopicConfigs{
		Queue: q.Name, Configs: values, Overridden: append([]string{}, overridden...),
		Warning: warningOf(warnings...), Deletes: deletes,
	}), nil
}
