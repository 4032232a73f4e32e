package httpapi

import (
	"math"
	"slices"
	"strings"

	"queenmq/queen"
	"queenmq/queen/api"
	"queenmq/queen/parse"
)

// secondsMax limits options given in seconds, which PostgreSQL stores as 32-bit integers.
const secondsMax = math.MaxInt32

// The values of the ackMode option.
const (
	ackIndividual = "individual"
	ackCumulative = "cumulative"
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
	queue string
	patch queen.OptionsPatch
	seen  map[string]bool
}

// configure serves POST /api/v1/configure {"queue", "options"?, "mode"?}. By default it replaces
// all options: an omitted or null option returns to its default, and is listed under "reset" in the
// response if that changed it. With "mode":"merge", such options keep their values.
func (s *Server) configure(x *exchange) (answer, error) {
	r, err := x.jsonBody()
	if err != nil {
		return answer{}, err
	}
	c := configureBody{seen: make(map[string]bool)}
	if err := r.object(func(name []byte) error { return c.member(r, string(name)) }); err != nil {
		return answer{}, err
	}
	if err := r.end(); err != nil {
		return answer{}, err
	}
	if !c.seen["queue"] {
		return answer{}, badRequest("invalid_request", "queue is missing")
	}
	ctx, cancel := x.context()
	defer cancel()
	got, err := x.guard().Configure(ctx, c.queue, c.patch)
	if err != nil {
		return answer{}, err
	}
	o := &got.Queue.Options
	return okJSON(api.QueueConfigured{
		Success: true, Configured: true, Queue: got.Queue.Name, Created: got.Created,
		Namespace: orNull(o.Namespace), Task: orNull(o.Task),
		Options: appendOptions(nil, o), Reset: append([]string{}, c.reset(&got)...),
	}), nil
}

// reset lists the options that went back to their default because the request
// did not name them.
func (c *configureBody) reset(got *queen.Configured) []string {
	if c.patch.Merge || got.Created {
		return nil
	}
	var keys []string
	was, is := &got.Before, &got.Queue.Options
	note := func(left, changed bool, key string) {
		if left && changed {
			keys = append(keys, key)
		}
	}
	note(c.patch.DedupWindowSeconds == nil, was.DedupWindowSeconds != is.DedupWindowSeconds, "dedupWindowSeconds")
	note(c.patch.DedupSource == nil, was.DedupSource != is.DedupSource, "dedupSource")
	note(c.patch.DedupMaxIDs == nil, was.DedupMaxIDs != is.DedupMaxIDs, "dedupMaxIds")
	note(c.patch.MaxMessageBytes == nil, was.MaxMessageBytes != is.MaxMessageBytes, "maxMessageBytes")
	note(c.patch.RetentionMs == nil, was.RetentionMs != is.RetentionMs, "retentionSeconds")
	note(c.patch.RetentionBytes == nil, was.RetentionBytes != is.RetentionBytes, "retentionBytes")
	note(c.patch.Namespace == nil, was.Namespace != is.Namespace, "namespace")
	note(c.patch.Task == nil, was.Task != is.Task, "task")
	note(c.patch.LeaseSeconds == nil, was.LeaseSeconds != is.LeaseSeconds, "leaseTime")
	note(c.patch.RetryLimit == nil, was.RetryLimit != is.RetryLimit, "retryLimit")
	note(c.patch.RetryDelayMs == nil, was.RetryDelayMs != is.RetryDelayMs, "retryDelay")
	note(c.patch.DelaySeconds == nil, was.DelaySeconds != is.DelaySeconds, "delayedProcessing")
	note(c.patch.RetentionGroups == nil, !slices.Equal(was.RetentionGroups, is.RetentionGroups), "retentionGroups")
	note(c.patch.CompletedRetentionSeconds == nil, was.CompletedRetentionSeconds != is.CompletedRetentionSeconds, "completedRetentionSeconds")
	note(c.patch.MaxDeliveries == nil, was.MaxDeliveries != is.MaxDeliveries, "maxDeliveries")
	note(c.patch.CumulativeAck == nil, was.CumulativeAck != is.CumulativeAck, "ackMode")
	note(c.patch.DLQDisabled == nil, was.DLQDisabled != is.DLQDisabled, "deadLetterQueue")
	note(c.patch.DLQAfterRetriesDisabled == nil, was.DLQAfterRetriesDisabled != is.DLQAfterRetriesDisabled, "dlqAfterMaxRetries")
	note(c.patch.RetentionDisabled == nil, was.RetentionDisabled != is.RetentionDisabled, "retentionEnabled")
	note(c.patch.Configs == nil, was.Storage() != is.Storage(), "storage")
	return keys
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
			v, err = keyword(v, "replace", "merge")
		}
		c.patch.Merge = v == "merge"
		return err
	case "options":
		if r.null() {
			return nil
		}
		return r.object(func(option []byte) error { return c.option(r, string(option)) })
	case "namespace", "task":
		// null is the same as omitting the field.
		v, err := r.optional()
		switch {
		case err != nil || v == "":
		case name == "namespace":
			c.patch.Namespace = &v
		default:
			c.patch.Task = &v
		}
		return err
	}
	return refuse("unknown_field", notKnown)
}

func (c *configureBody) option(r *reader, name string) error {
	if c.seen["options."+name] {
		return repeated()
	}
	c.seen["options."+name] = true
	if r.null() { // same as omitting the option
		if !knownOption(name) {
			return unknownOption(name)
		}
		return nil
	}
	switch name {
	case "dedupWindowSeconds":
		return takeAmount(r, inSeconds, 0, secondsMax, &c.patch.DedupWindowSeconds)
	case "dedupSource":
		v, err := r.str()
		c.patch.DedupSource = ptr(parse.LowerPrefix(string(v)))
		return err
	case "dedupMaxIds":
		return takeInteger(r, 0, math.MaxInt64, &c.patch.DedupMaxIDs)
	case "retentionSeconds":
		n, err := r.amount(inSeconds, 0, secondsMax)
		if n == 0 {
			c.patch.RetentionMs = ptr(int64(-1)) // keep everything
		} else {
			c.patch.RetentionMs = ptr(n * 1000)
		}
		return err
	case "retentionBytes":
		return takeAmount(r, inBytes, -1, math.MaxInt64, &c.patch.RetentionBytes)
	case "completedRetentionSeconds":
		return takeAmount(r, inSeconds, 0, secondsMax, &c.patch.CompletedRetentionSeconds)
	case "leaseTime":
		return takeAmount(r, inSeconds, 1, secondsMax, &c.patch.LeaseSeconds)
	case "retryLimit":
		return takeInteger(r, 0, math.MaxInt32, &c.patch.RetryLimit)
	case "maxDeliveries":
		return takeInteger(r, 0, math.MaxInt32, &c.patch.MaxDeliveries)
	case "ackMode":
		v, err := r.keyword(ackIndividual, ackCumulative)
		c.patch.CumulativeAck = ptr(v == ackCumulative)
		return err
	case "storage":
		v, err := r.keyword(queen.StorageModes()...)
		c.patch.Configs = map[string]*string{queen.StorageConfig: &v}
		return err
	case "deadLetterQueue":
		return takeNegated(r, &c.patch.DLQDisabled)
	case "dlqAfterMaxRetries":
		return takeNegated(r, &c.patch.DLQAfterRetriesDisabled)
	case "retentionEnabled":
		return takeNegated(r, &c.patch.RetentionDisabled)
	case "retryDelay":
		return takeAmount(r, inMillis, 0, math.MaxInt64, &c.patch.RetryDelayMs)
	case "delayedProcessing":
		return takeAmount(r, inSeconds, 0, secondsMax, &c.patch.DelaySeconds)
	case "retentionGroups":
		groups := []string{}
		err := r.array(func(i int) error {
			if i == queen.RetentionGroupsMax {
				return refuse("", "more than %d groups", i)
			}
			v, err := r.str()
			groups = append(groups, groupOf(string(v)))
			return err
		})
		c.patch.RetentionGroups = &groups
		return err
	case "maxMessageBytes":
		return takeAmount(r, inBytes, queen.MessageBytesMin, queen.MessageBytesMax, &c.patch.MaxMessageBytes)
	}
	if !knownOption(name) {
		return unknownOption(name)
	}
	v, err := r.raw()
	if err == nil && string(v) != stillOptions[name] {
		err = refuse("not_served", "is not supported; omit it or set it to %s", stillOptions[name])
	}
	return err
}

// optionNames lists the options that the broker enforces.
var optionNames = []string{
	"dedupWindowSeconds", "dedupSource", "dedupMaxIds", "retentionSeconds", "retentionBytes",
	"completedRetentionSeconds", "maxMessageBytes", "leaseTime", "retryLimit", "retryDelay", "delayedProcessing", "retentionGroups",
	"maxDeliveries", "ackMode", "deadLetterQueue", "dlqAfterMaxRetries", "retentionEnabled", "storage",
}

func knownOption(name string) bool {
	_, still := stillOptions[name]
	return still || slices.Contains(optionNames, name)
}

// unknownOption rejects a name, and suggests an option that differs only in case or separators.
func unknownOption(name string) error {
	name = strings.NewReplacer("_", "", "-", "", ".", "").Replace(name)
	for _, option := range optionNames {
		if strings.EqualFold(name, option) {
			return refuse("unknown_option", "is not an option; did you mean %s?", option)
		}
	}
	return refuse("unknown_option", "is not an option; see GET /api/v1/openapi.json")
}

// takeInteger reads a whole number into an option.
func takeInteger[T int | int64](r *reader, least, most int64, into **T) error {
	n, err := r.integer(least, most)
	*into = ptr(T(n))
	return err
}

// takeAmount reads a duration or a size into an option.
func takeAmount[T int | int64](r *reader, in unit, least, most int64, into **T) error {
	n, err := r.amount(in, least, most)
	*into = ptr(T(n))
	return err
}

// takeNegated reads a boolean into an option that stores its opposite.
func takeNegated(r *reader, into **bool) error {
	enabled, err := r.boolean()
	*into = ptr(!enabled)
	return err
}

func ptr[T any](v T) *T { return &v }

func appendBool(b []byte, v bool) []byte {
	if v {
		return append(b, "true"...)
	}
	return append(b, "false"...)
}

// appendOptions appends a queue's options. retentionSeconds is rounded up, because Kafka clients
// set retention in milliseconds. retentionMs is exact. Unlimited retention is 0 in retentionSeconds
// and -1 in retentionMs.
func appendOptions(b []byte, o *queen.QueueOptions) []byte {
	b = append(b, `{"dedupWindowSeconds":`...)
	b = appendInt(b, int64(o.DedupWindowSeconds))
	b = append(b, `,"windowFrom":`...)
	b = appendString(b, string(o.WindowFrom))
	b = append(b, `,"dedupSource":`...)
	b = appendString(b, o.DedupSource)
	b = append(b, `,"dedupMaxIds":`...)
	b = appendInt(b, o.DedupMaxIDs)
	b = append(b, `,"maxMessageBytes":`...)
	b = appendInt(b, int64(o.MaxMessageBytes))
	b = append(b, `,"retentionSeconds":`...)
	seconds := int64(0)
	if o.RetentionMs >= 0 {
		seconds = o.RetentionMs / 1000
		if o.RetentionMs%1000 != 0 {
			seconds++
		}
	}
	b = appendInt(b, seconds)
	b = append(b, `,"retentionMs":`...)
	b = appendInt(b, o.RetentionMs)
	b = append(b, `,"retentionBytes":`...)
	b = appendInt(b, o.RetentionBytes)
	b = append(b, `,"completedRetentionSeconds":`...)
	b = appendInt(b, int64(o.CompletedRetentionSeconds))
	b = append(b, `,"leaseTime":`...)
	b = appendInt(b, int64(o.LeaseSeconds))
	b = append(b, `,"retryLimit":`...)
	b = appendInt(b, int64(o.RetryLimit))
	b = append(b, `,"retryDelay":`...)
	b = appendInt(b, o.RetryDelayMs)
	b = append(b, `,"delayedProcessing":`...)
	b = appendInt(b, int64(o.DelaySeconds))
	b = append(b, `,"maxDeliveries":`...)
	b = appendInt(b, int64(o.MaxDeliveries))
	b = append(b, `,"ackMode":`...)
	if o.CumulativeAck {
		b = appendString(b, ackCumulative)
	} else {
		b = appendString(b, ackIndividual)
	}
	b = append(b, `,"deadLetterQueue":`...)
	b = appendBool(b, !o.DLQDisabled)
	b = append(b, `,"dlqAfterMaxRetries":`...)
	b = appendBool(b, !o.DLQAfterRetriesDisabled)
	b = append(b, `,"retentionEnabled":`...)
	b = appendBool(b, !o.RetentionDisabled)
	if mode := o.Storage(); mode != queen.StorageDefault {
		b = appendString(append(b, `,"storage":`...), mode)
	}
	b = append(b, `,"retentionGroups":[`...)
	for i, g := range o.RetentionGroups {
		b = appendComma(b, i)
		if g == "" {
			g = noGroup
		}
		b = appendString(b, g)
	}
	return append(b, "]}"...)
}
