package httpapi

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"queenmq/queen"
)

// listGroups serves GET /api/v1/consumer-groups?search=&limit=&offset=. It returns an array with
// one element per group and queue, for the groups whose name contains search.
func (s *Server) listGroups(x *exchange) (answer, error) {
	page, err := readPage(x.req.URL.RawQuery, "search")
	if err != nil {
		return answer{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	c, err := x.guard().Count(ctx)
	if err != nil {
		return answer{}, err
	}
	return counted(c, append(page.groups([]byte("["), c.Groups), ']')), nil
}

// groups appends the groups that match the filter and belong to the page.
func (p *listPage) groups(b []byte, all []queen.GroupLag) []byte {
	for i := range all {
		if !strings.Contains(cmp.Or(all[i].Group, noGroup), p.filter) {
			continue
		}
		var here bool
		if b, here = p.next(b); here {
			b = appendGroupLag(b, &all[i])
		}
	}
	return b
}

func appendGroupLag(b []byte, g *queen.GroupLag) []byte {
	b = append(b, `{"name":`...)
	b = appendGroup(b, g.Group)
	b = append(b, `,"queueName":`...)
	b = appendString(b, g.Queue)
	b = appendKind(b, g.Kind)
	b = append(b, `,"topics":[`...)
	b = appendString(b, g.Queue)
	b = append(b, `],"partitions":`...)
	b = appendInt(b, int64(g.Partitions))
	b = append(b, `,"positions":`...)
	b = appendInt(b, int64(g.Positions))
	b = append(b, `,"leases":`...)
	b = appendInt(b, int64(g.Leases))
	b = append(b, `,"partitionsWithLag":`...)
	b = appendInt(b, int64(g.Behind))
	b = append(b, `,"totalLag":`...)
	b = appendInt(b, g.Pending)
	b = append(b, `,"maxTimeLag":`...)
	b = appendInt(b, seconds(g.OldestAge))
	b = append(b, `,"oldestUnconsumedAt":`...)
	b = appendTimeOrNull(b, g.OldestAt)
	b = append(b, `,"committedAt":`...)
	b = appendTimeOrNull(b, g.CommittedAt)
	return append(b, '}')
}

// appendKind appends a group's kind, if the engine reports one.
func appendKind(b []byte, kind queen.GroupKind) []byte {
	if kind == "" {
		return b
	}
	return appendString(append(b, `,"kind":`...), string(kind))
}

// seconds rounds d down to whole seconds. A negative d, caused by a clock set back, becomes 0.
func seconds(d time.Duration) int64 { return max(int64(d/time.Second), 0) }

func appendTimeOrNull(b []byte, t time.Time) []byte {
	if t.IsZero() {
		return append(b, "null"...)
	}
	return appendTime(b, t)
}

// describeGroup serves GET /api/v1/consumer-groups/{group}?queue=&fromQueue=
// &fromPartition=&limit=. It returns the group's lag per partition, in one queue or in all of its
// queues. "next" gives the start of the next page.
func (s *Server) describeGroup(x *exchange) (answer, error) {
	q := queen.PositionsQuery{Group: x.names.group}
	err := eachParam(x.req.URL.RawQuery, func(name, v string) (err error) {
		switch name {
		case "queue":
			q.Queue = v
		case "fromQueue":
			q.FromQueue = v
		case "fromPartition":
			q.From, err = number(v, 0, math.MaxInt32)
		case "limit":
			q.Limit, err = number(v, 1, queen.LagPageMax)
		default:
			err = noSuchParam()
		}
		return err
	})
	if err == nil && q.From > 0 && q.FromQueue == "" && q.Queue == "" {
		err = badRequest("invalid_request", "fromPartition: requires queue or fromQueue")
	}
	if err != nil {
		return answer{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	page, err := x.guard().GroupPositions(ctx, q)
	if err != nil {
		return answer{}, err
	}
	all := page.Partitions
	if len(all) == 0 && q.FromQueue == "" && q.From == 0 {
		return answer{}, unknownGroup(x.names.group)
	}
	b := []byte(`{"name":`)
	b = appendGroup(b, x.names.group)
	b = append(b, `,"queues":[`...)
	for first := 0; first < len(all); {
		next := first + slices.IndexFunc(all[first:], func(p queen.PartitionLag) bool { return p.Queue != all[first].Queue })
		if next < first {
			next = len(all)
		}
		b = appendComma(b, first)
		b = appendGroupQueue(b, all[first:next])
		first = next
	}
	b = append(b, `],"next":`...)
	if !page.More {
		return ok(append(b, "null}"...)), nil
	}
	b = append(b, `{"fromQueue":`...)
	b = appendString(b, page.NextQueue)
	b = append(b, `,"fromPartition":`...)
	return ok(append(appendInt(b, int64(page.Next)), "}}"...)), nil
}

func unknownGroup(group string) error {
	if group == "" {
		group = noGroup
	}
	return fmt.Errorf("%w: %q has no committed offset in any queue", queen.ErrUnknownGroup, group)
}

// appendGroupQueue appends a group's lag in one queue.
func appendGroupQueue(b []byte, parts []queen.PartitionLag) []byte {
	var pending, oldest int64
	for i := range parts {
		pending += parts[i].Pending
		oldest = max(oldest, seconds(parts[i].OldestAge))
	}
	b = append(b, `{"queueName":`...)
	b = appendString(b, parts[0].Queue)
	b = appendKind(b, parts[0].Kind)
	b = append(b, `,"totalLag":`...)
	b = appendInt(b, pending)
	b = append(b, `,"maxTimeLag":`...)
	b = appendInt(b, oldest)
	b = append(b, `,"partitions":[`...)
	for i := range parts {
		p := &parts[i]
		b = appendComma(b, i)
		b = append(b, `{"partition":`...)
		b = appendString(b, p.Partition)
		b = append(b, `,"partitionId":`...)
		b = appendPartitionID(b, p.PartitionID)
		b = append(b, `,"number":`...)
		b = appendInt(b, int64(p.Number))
		b = append(b, `,"offset":`...)
		if p.Known {
			b = appendInt(b, p.Position)
		} else {
			b = append(b, "null"...)
		}
		b = append(b, `,"lag":`...)
		b = appendInt(b, p.Pending)
		b = append(b, `,"timeLag":`...)
		b = appendInt(b, seconds(p.OldestAge))
		b = append(b, `,"logStartOffset":`...)
		b = appendInt(b, p.LogStart)
		b = append(b, `,"highWatermark":`...)
		b = appendInt(b, p.LogEnd)
		b = append(b, `,"oldestUnconsumedAt":`...)
		b = appendTimeOrNull(b, p.OldestAt)
		b = append(b, `,"committedAt":`...)
		b = appendTimeOrNull(b, p.CommittedAt)
		b = append(b, `,"leaseExpiresAt":`...)
		b = appendTimeOrNull(b, p.LeaseUntil)
		b = append(b, '}')
	}
	return append(b, "]}"...)
}

// lagging serves GET /api/v1/consumer-groups/lagging?minLagSeconds=. It returns an array of the
// partitions in which a group's oldest unconsumed message is at least that old, oldest first. The
// field names follow Queen MQ.
func (s *Server) lagging(x *exchange) (answer, error) {
	least := 60
	err := eachParam(x.req.URL.RawQuery, func(name, v string) (err error) {
		if name != "minLagSeconds" {
			return noSuchParam()
		}
		least, err = amount(v, inSeconds, 0, math.MaxInt32)
		return err
	})
	if err != nil {
		return answer{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	all, at, err := x.guard().Lagging(ctx, time.Duration(least)*time.Second)
	if err != nil {
		return answer{}, err
	}
	b := []byte("[")
	for i := range all {
		p := &all[i]
		b = appendComma(b, i)
		b = append(b, `{"consumer_group":`...)
		b = appendGroup(b, p.Group)
		b = append(b, `,"queue_name":`...)
		b = appendString(b, p.Queue)
		b = append(b, `,"partition_name":`...)
		b = appendString(b, p.Partition)
		b = append(b, `,"partition_id":`...)
		b = appendPartitionID(b, p.PartitionID)
		b = append(b, `,"offset_lag":`...)
		b = appendInt(b, p.Pending)
		b = append(b, `,"time_lag_seconds":`...)
		b = appendInt(b, seconds(p.OldestAge))
		b = append(b, `,"oldest_unconsumed_at":`...)
		b = appendTimeOrNull(b, p.OldestAt)
		b = append(b, `,"last_consumed_at":`...)
		b = appendTimeOrNull(b, p.CommittedAt)
		b = append(b, '}')
	}
	a := ok(append(b, ']'))
	a.at = at
	return a, nil
}

// deleteGroup serves DELETE /api/v1/consumer-groups/{group}[/queues/{queue}]?deleteMetadata=. It
// deletes the group's committed offsets, and also its subscriptions unless deleteMetadata is false.
// A group that holds a lease is not deleted.
func (s *Server) deleteGroup(x *exchange) (answer, error) {
	subscriptions := true
	err := eachParam(x.req.URL.RawQuery, func(name, v string) (err error) {
		if name != "deleteMetadata" {
			return noSuchParam()
		}
		subscriptions, err = truth(v)
		return err
	})
	if err != nil {
		return answer{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	if err := s.engine.DeleteGroupFrom(ctx, x.names.group, x.names.queue, subscriptions); err != nil {
		return answer{}, err
	}
	b := []byte(`{"success":true,"deleted":true,"consumerGroup":`)
	b = appendGroup(b, x.names.group)
	if x.names.queue != "" {
		b = append(b, `,"queue":`...)
		b = appendString(b, x.names.queue)
	}
	return ok(append(b, '}')), nil
}

// oneTarget lists the fields of which a seek needs exactly one.
const oneTarget = "toEnd, toStart, timestamp or offset"

// seekGroup serves POST /api/v1/consumer-groups/{group}/queues/{queue}/seek {"toEnd":true |
// "toStart":true | "timestamp":"…" | "offset":N, "partition"?}. It moves the group's committed
// offset in the named partition, or in all partitions. "offset" requires "partition".
func (s *Server) seekGroup(x *exchange) (answer, error) {
	r, err := x.jsonBody()
	if err != nil {
		return answer{}, err
	}
	var to queen.SeekTo
	var partition string
	seen, targets := make(map[string]bool), 0
	err = r.object(func(member []byte) error {
		name := string(member)
		if seen[name] {
			return repeated()
		}
		seen[name] = true
		if name == "partition" {
			var err error
			partition, err = r.optionalIdentifier()
			return err
		}
		if r.null() { // same as omitting the field
			if name == "toEnd" || name == "toStart" || name == "timestamp" || name == "offset" {
				return nil
			}
			return refuse("unknown_field", notKnown)
		}
		targets++
		return seekMember(r, name, &to)
	})
	if err == nil {
		err = r.end()
	}
	switch {
	case err != nil:
		return answer{}, err
	case targets != 1:
		return answer{}, badRequest("invalid_request", "a seek requires exactly one of "+oneTarget)
	case to.Offset != nil && partition == "":
		return answer{}, badRequest("invalid_request", "offset: requires partition")
	}
	ctx, cancel := x.context()
	defer cancel()
	got, err := s.engine.Seek(ctx, x.names.group, x.names.queue, partition, to)
	if err != nil {
		return answer{}, err
	}
	b := []byte(`{"success":true,"consumerGroup":`)
	b = appendGroup(b, x.names.group)
	b = append(b, `,"queue":`...)
	b = appendString(b, x.names.queue)
	b = append(b, `,"partitions":[`...)
	for i := range got {
		b = appendComma(b, i)
		b = append(b, `{"partition":`...)
		b = appendString(b, got[i].Partition)
		b = append(b, `,"partitionId":`...)
		b = appendPartitionID(b, got[i].PartitionID)
		b = append(b, `,"number":`...)
		b = appendInt(b, int64(got[i].Number))
		b = append(b, `,"offset":`...)
		b = appendInt(b, got[i].Offset)
		b = append(b, '}')
	}
	return ok(append(b, "]}"...)), nil
}

func seekMember(r *reader, name string, to *queen.SeekTo) error {
	switch name {
	case "toEnd", "toStart":
		yes, err := r.boolean()
		if err == nil && !yes {
			err = refuse("", "must be true or omitted")
		}
		if name == "toEnd" {
			to.End = true
		} else {
			to.Start = true
		}
		return err
	case "timestamp":
		at, err := r.timestamp()
		to.Time = at
		return err
	case "offset":
		n, err := r.integer(0, math.MaxInt64)
		to.Offset = &n
		return err
	}
	return unknownName(r)
}

// setSubscription serves POST /api/v1/consumer-groups/{group}/subscription
// {"subscriptionTimestamp":"…"}. It sets where the group starts in partitions without a committed
// offset.
func (s *Server) setSubscription(x *exchange) (answer, error) {
	r, err := x.jsonBody()
	if err != nil {
		return answer{}, err
	}
	var at time.Time
	seen := false
	err = r.object(func(name []byte) error {
		if string(name) != "subscriptionTimestamp" {
			return unknownName(r)
		}
		if seen {
			return repeated()
		}
		seen = true
		at, err = r.timestamp()
		return err
	})
	if err == nil {
		err = r.end()
	}
	switch {
	case err != nil:
		return answer{}, err
	case !seen:
		return answer{}, badRequest("invalid_request", "subscriptionTimestamp is missing")
	}
	ctx, cancel := x.context()
	defer cancel()
	if err := x.guard().SetSubscription(ctx, x.names.group, at); err != nil {
		return answer{}, err
	}
	b := []byte(`{"success":true,"consumerGroup":`)
	b = appendGroup(b, x.names.group)
	b = append(b, `,"subscriptionTimestamp":`...)
	return ok(append(appendTime(b, at), '}')), nil
}
