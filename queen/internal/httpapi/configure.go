package httpapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"strings"

	"queenmq/queen/admin"
	"queenmq/queen/api"
	"queenmq/queen/internal/catalog"
	"queenmq/queen/queentype"
)

// stillOptions maps the Queen MQ options that this broker does not implement to their "off" values.
// The published clients always send these options, so that value is accepted. Any other is
// rejected.
var stillOptions = map[string]string{
	"priority":          "0",
	"windowBuffer":      "0",
	"maxSize":           "0",
	"encryptionEnabled": "false",
}

// configureBody is a parsed configure request.
type configureBody struct {
	queue  string
	preset string
	patch  queentype.OptionsPatch
	seen   map[string]bool
}

// configure serves POST /api/v1/configure {"queue", "options"?, "preset"?, "mode"?, "dryRun"?}. An omitted or null option
// keeps its value. With "mode":"replace" it returns to its default, and is listed under "reset" in the response if
// that changed it. With "mode":"create", the queue must be new. For "mode":"declare", see queentype.OptionsPatch.Declare,
// and for "convert", Converting.
func (s *Server) configure(x *exchange) (response, error) {
	r, err := x.jsonBody()
	if err != nil {
		return response{}, err
	}
	c := configureBody{patch: queentype.OptionsPatch{Merge: true}, seen: make(map[string]bool)}
	if err := r.object(func(name []byte) error { return c.member(r, string(name)) }); err != nil {
		return response{}, err
	}
	if err := r.end(); err != nil {
		return response{}, err
	}
	if !c.seen["queue"] {
		return response{}, badRequest("invalid_request", "queue is missing")
	}
	given := c.patch
	if c.preset != "" {
		if err := catalog.ApplyPreset(&c.patch, c.preset); err != nil {
			return response{}, err
		}
	}
	ctx, cancel := x.stepContext()
	defer cancel()
	got, err := x.caller.Configure(ctx, c.queue, c.patch)
	if errors.Is(err, queentype.ErrQueueConflict) { // only this route has it, and brokers never forward it
		return response{}, &problem{status: http.StatusConflict, word: "queue_conflict", text: err.Error()}
	}
	if err != nil {
		return response{}, x.withDifferences(ctx, err, c.queue, func(q *queentype.Queue) []string {
			return catalog.OptionDifferences(q, given, c.preset, errors.Is(err, catalog.ErrExistsForKafka))
		})
	}
	request := catalog.PatchRequest(&given)
	request.Set = catalog.PatchRequest(&c.patch).Set
	warnings := append(request.Warnings(&got.Queue), lookupWarning(&got))
	if got.Redeclared == nil {
		warnings = append(warnings, catalog.HistoryWarning(&c.patch, &got.Queue))
	} else {
		warnings = append(warnings, catalog.OptionDifferences(&got.Queue, given, "", false)...)
	}
	o := &got.Queue.Options
	result := api.QueueConfigured{
		Success: true, Configured: !c.patch.Validate, Queue: got.Queue.Name, Created: got.Created,
		Namespace: orNull(o.Namespace), Task: orNull(o.Task), Options: encodeOptions(o), Reset: c.resetOptions(&got),
	}
	if c.patch.Validate {
		result.Deletes, err = previewRetention(ctx, x, &got)
	} else {
		warnings = append(warnings, s.workerWarnings(ctx, x, &got.Queue)...)
	}
	result.Warning = warningOf(warnings...)
	return okJSON(result), err
}

// previewRetention returns the field "deletes" of a dry run.
func previewRetention(ctx context.Context, x *exchange, change *queentype.Configured) (*api.Deletion, error) {
	d, err := x.caller.PreviewRetention(ctx, change)
	return &api.Deletion{Messages: d.Messages, Unfinished: d.Unfinished, Bytes: d.Bytes}, err
}

// workerWarnings returns the warnings about a queue's workers after a change of its options.
func (s *Server) workerWarnings(ctx context.Context, x *exchange, q *queentype.Queue) []string {
	return s.engine.WorkerWarnings(ctx, q.ID,
		func(queue string) bool { return x.caller.Can(admin.DescribeQueueConfigs, queue, "") },
		func(queue, group string) bool { return x.caller.Can(admin.DescribeLag, queue, group) })
}

// lookupWarning says that a declaration has changed or converted a queue, or that the new queue has replaced an unused topic.
// Any other new queue has no partitions.
func lookupWarning(got *queentype.Configured) string {
	if got.Redeclared != nil {
		return fmt.Sprintf("the declaration of %q has changed %s", got.Queue.Name, strings.Join(got.Redeclared, ", "))
	}
	if got.Converted {
		return fmt.Sprintf("%q existed, but nobody had configured it. The declaration applies to it and to its stored messages", got.Queue.Name)
	}
	if !got.Created || got.Queue.Partitions == 0 {
		return ""
	}
	partitions := "accepts any partition name"
	if got.Queue.Fixed {
		partitions = "routes by key like a topic unless its first write names a new partition"
	}
	return fmt.Sprintf("%q was an unused topic that a Kafka client's lookup had created. It now has a queue's defaults, and %s", got.Queue.Name, partitions)
}

// ParseOptions reads the JSON object "options" of a request to /api/v1/configure.
func ParseOptions(object []byte) (queentype.OptionsPatch, error) {
	const depthMax = 8
	r, err := newReader(object, depthMax)
	if err != nil {
		return queentype.OptionsPatch{}, err
	}
	c := configureBody{seen: map[string]bool{}}
	if err := c.member(r, "options"); err != nil {
		return queentype.OptionsPatch{}, err
	}
	return c.patch, r.end()
}

// resetOptions returns the names of the options that went back to their default because the request omitted them.
func (c *configureBody) resetOptions(got *queentype.Configured) []string {
	reset := []string{}
	if c.patch.Merge || got.Created {
		return reset
	}
	before, after := &got.Before, &got.Queue.Options
	for _, row := range queentype.Options {
		// The order by key that a preset has ended is a reset too.
		omitted := !row.In(&c.patch) || row.Field == "Order" && c.patch.PresetSets("Order") && before.Order == queentype.OrderKey
		for _, o := range membersOf(row) {
			if omitted && !reflect.DeepEqual(o.value(before), o.value(after)) {
				reset = append(reset, o.Name)
			}
		}
	}
	return reset
}

func (c *configureBody) member(r *reader, name string) error {
	if c.seen[name] {
		return repeated()
	}
	c.seen[name] = true
	switch name {
	case "queue":
		v, err := r.str()
		c.queue = string(v)
		return err
	case "mode":
		v, err := r.optional()
		if v != "" {
			v, err = keyword(v, "replace", "merge", "create", "declare", "convert")
		}
		c.patch.Merge, c.patch.New, c.patch.Declare = v != "replace", v == "create", v == "declare"
		c.patch.Converting = v == "convert"
		return err
	case "dryRun":
		var err error
		null := r.skipNull()
		if !null {
			c.patch.Validate, err = r.boolean()
		}
		return err
	case "preset":
		v, err := r.optional()
		c.preset = strings.ToLower(v)
		return err
	case "options":
		null := r.skipNull()
		if null {
			return nil
		}
		return r.object(func(option []byte) error { return c.option(r, string(option)) })
	}
	for _, o := range queentype.Options {
		if o.TopLevel && o.Name == name {
			v, err := r.optional()
			if v != "" { // null is the same as omitting the field
				o.Set(&c.patch, v)
			}
			return err
		}
	}
	return refuse("unknown_field", notKnown)
}

// option reads a member of "options". Null is the same as omitting it.
func (c *configureBody) option(r *reader, name string) error {
	if c.seen["options."+name] {
		return repeated()
	}
	c.seen["options."+name] = true
	null := r.skipNull()
	for _, o := range queueOptions {
		if o.Name == name && null {
			return nil
		} else if o.Name == name {
			v, err := o.read(r)
			if err != nil {
				return err
			}
			return o.set(&c.patch, v)
		}
	}
	off, known := stillOptions[name]
	if !known {
		return unknownOption(name)
	} else if null {
		return nil
	}
	v, err := r.raw()
	if err == nil && string(v) != off {
		err = refuse("not_served", "is not supported; omit it or set it to %s", off)
	}
	return err
}

// unknownOption rejects a name, and suggests an option that differs only in case or separators.
func unknownOption(name string) error {
	name = strings.NewReplacer("_", "", "-", "", ".", "").Replace(name)
	for _, o := range queueOptions {
		if strings.EqualFold(name, o.Name) {
			return refuse("unknown_option", "is not an option; did you mean %s?", o.Name)
		}
	}
	return refuse("unknown_option", "is not an option; see GET /api/v1/openapi.json")
}
