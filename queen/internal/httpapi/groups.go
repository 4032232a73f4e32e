package httpapi

import (
	"fmt"
	"math"
	"time"

	"queenmq/queen/api"
	"queenmq/queen/queentype"
)

// listGroups serves GET /api/v1/consumer-groups?search=&limit=&offset=. It returns an array with
// one element per group and queue, for the groups whose name contains search.
func (s *Server) listGroups(x *exchange) (response, error) {
	page, err := readPage(x.req.URL.RawQuery, "search")
	if err != nil {
		return response{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	c, err := x.caller.Count(ctx)
	if err != nil {
		return response{}, err
	}
	return okJSONAt(c.At, page.groups(c.Groups)), nil
}

// groups returns the groups that match the filter and belong to the page.
func (p *listPage) groups(all []queentype.GroupLag) []api.GroupLag {
	return convert(pageOf(p, all, func(g *queentype.GroupLag) string { return groupName(g.Group) }), apiGroupLag)
}

func apiGroupLag(g *queentype.GroupLag) api.GroupLag {
	return api.GroupLag{
		Name: groupName(g.Group), Queue: g.Queue, Kind: string(g.Kind), Order: keyOrder(g.KeyOrder), Paused: g.Paused, Topics: []string{g.Queue},
		Partitions: g.Partitions, Positions: g.Positions, Leases: g.Leases, PartitionsWithLag: g.Behind,
		TotalLag: g.Pending, MaxTimeLag: seconds(g.OldestAge),
		OldestUnconsumedAt: timeOrNull(g.OldestAt), CommittedAt: timeOrNull(g.CommittedAt),
	}
}

// seconds rounds d down to whole seconds. A negative d, caused by a clock set back, becomes 0.
func seconds(d time.Duration) int64 { return max(int64(d/time.Second), 0) }

// describeGroup serves GET /api/v1/consumer-groups/{group}?queue=&fromQueue=
// &fromPartition=&limit=. It returns the group's lag per partition, in one queue or in all of its
// queues. "next" gives the start of the next page.
func (s *Server) describeGroup(x *exchange) (response, error) {
	q := queentype.PositionsQuery{Group: x.names.group}
	err := eachParam(x.req.URL.RawQuery, func(name, v string) (err error) {
		switch name {
		case "queue":
			q.Queue = v
		case "fromQueue":
			q.FromQueue = v
		case "fromPartition":
			q.From, err = number(v, 0, math.MaxInt32)
		case "limit":
			q.Limit, err = number(v, 1, queentype.LagPageMax)
		default:
			err = noSuchParam()
		}
		return err
	})
	if err == nil && q.From > 0 && q.FromQueue == "" && q.Queue == "" {
		err = badRequest("invalid_request", "fromPartition: requires queue or fromQueue")
	}
	if err != nil {
		return response{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	q.SkipWaiting = true
	page, err := x.caller.GroupPositions(ctx, q)
	if err != nil {
		return response{}, err
	}
	if len(page.Partitions) == 0 && q.FromQueue == "" && q.From == 0 {
		return response{}, unknownGroup(x.names.group)
	}
	group := api.Group{Name: groupName(x.names.group), Queues: apiGroupQueues(page.Partitions)}
	if page.More {
		group.Next = &api.GroupCursor{FromQueue: page.NextQueue, FromPartition: page.Next}
	}
	return okJSON(group), nil
}

func unknownGroup(group string) error {
	return fmt.Errorf("%w: %q has no committed offset in any queue", queentype.ErrUnknownGroup, groupName(group))
}

// apiGroupQueues groups partitions by queue. They must be ordered by queue.
func apiGroupQueues(parts []queentype.PartitionLag) []api.GroupQueue {
	queues := []api.GroupQueue{}
	for i := range parts {
		p := &parts[i]
		if i == 0 || p.Queue != parts[i-1].Queue {
			queues = append(queues, api.GroupQueue{Queue: p.Queue, Kind: string(p.Kind), Order: keyOrder(p.KeyOrder), Paused: p.Paused})
		}
		part := api.GroupPartition{
			Partition: p.Partition, PartitionID: p.PartitionID, Number: p.Number,
			Lag: p.Pending, TimeLag: seconds(p.OldestAge), LogStartOffset: p.LogStart, HighWatermark: p.LogEnd,
			OldestUnconsumedAt: timeOrNull(p.OldestAt), CommittedAt: timeOrNull(p.CommittedAt), LeaseExpiresAt: timeOrNull(p.LeaseUntil),
		}
		if p.Known {
			part.Offset = &p.Position
		}
		q := &queues[len(queues)-1]
		q.TotalLag += part.Lag
		q.MaxTimeLag = max(q.MaxTimeLag, part.TimeLag)
		q.Partitions = append(q.Partitions, part)
	}
	return queues
}

// lagging serves GET /api/v1/consumer-groups/lagging?minLagSeconds=. It returns an array of the
// partitions in which a group's oldest unconsumed message is at least that old, oldest first. The
// field names follow Queen MQ.
func (s *Server) lagging(x *exchange) (response, error) {
	least := 60
	err := eachParam(x.req.URL.RawQuery, func(name, v string) (err error) {
		if name != "minLagSeconds" {
			return noSuchParam()
		}
		least, err = amount(v, inSeconds, 0, math.MaxInt32)
		return err
	})
	if err != nil {
		return response{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	all, at, err := x.caller.Lagging(ctx, time.Duration(least)*time.Second)
	if err != nil {
		return response{}, err
	}
	return okJSONAt(at, convert(all, func(p *queentype.PartitionLag) api.LaggingPartition {
		return api.LaggingPartition{
			Group: groupName(p.Group), Queue: p.Queue, Partition: p.Partition, PartitionID: p.PartitionID,
			Lag: p.Pending, TimeLag: seconds(p.OldestAge),
			OldestUnconsumedAt: timeOrNull(p.OldestAt), CommittedAt: timeOrNull(p.CommittedAt),
		}
	})), nil
}

// deleteGroup serves DELETE /api/v1/consumer-groups/{group}[/queues/{queue}]?deleteMetadata=&force=.
// It deletes the group's committed offsets, and also its subscriptions unless deleteMetadata is false.
func (s *Server) deleteGroup(x *exchange) (response, error) {
	d, subscriptions := queentype.GroupDeletion{Group: x.names.group, Queue: x.names.queue}, true
	err := eachParam(x.req.URL.RawQuery, func(name, v string) (err error) {
		switch name {
		case "deleteMetadata":
			subscriptions, err = truth(v)
		case "force":
			d.Force, err = truth(v)
		default:
			err = noSuchParam()
		}
		return err
	})
	if err != nil {
		return response{}, err
	}
	ctx, cancel := x.stepContext()
	defer cancel()
	d.KeepSubscriptions = !subscriptions
	if err := x.caller.DeleteGroup(ctx, d); err != nil {
		return response{}, err
	}
	return okJSON(api.GroupDeleted{Success: true, Deleted: true, Group: groupName(x.names.group), Queue: x.names.queue}), nil
}

// oneTarget lists the fields of which a seek needs exactly one.
const oneTarget = "toEnd, toStart, timestamp or offset"

// seekGroup serves POST /api/v1/consumer-groups/{group}/queues/{queue}/seek {"toEnd":true |
// "toStart":true | "timestamp":"…" | "offset":N, "partition"?, "fromPartition"?, "dryRun"?}. It moves the group's committed
// offset in the named partition, in a page of partitions, or in all. "offset" requires "partition".
func (s *Server) seekGroup(x *exchange) (response, error) {
	r, err := x.jsonBody()
	if err != nil {
		return response{}, err
	}
	var to queentype.SeekTo
	var partition string
	from := int64(-1)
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
		null := r.skipNull()
		if null { // same as omitting the field
			if name == "toEnd" || name == "toStart" || name == "timestamp" || name == "offset" || name == "fromPartition" || name == "dryRun" {
				return nil
			}
			return refuse("unknown_field", notKnown)
		}
		if name == "fromPartition" {
			var err error
			from, err = r.integer(0, math.MaxInt32)
			return err
		}
		if name == "dryRun" {
			var err error
			to.DryRun, err = r.boolean()
			return err
		}
		targets++
		return seekMember(r, name, &to)
	})
	if err == nil {
		err = r.end()
	}
	switch {
	case err != nil:
		return response{}, err
	case targets != 1:
		return response{}, badRequest("invalid_request", "a seek requires exactly one of "+oneTarget)
	case to.Offset != nil && partition == "":
		return response{}, badRequest("invalid_request", "offset: requires partition")
	case from >= 0 && partition != "":
		return response{}, badRequest("invalid_request", "fromPartition: cannot be combined with partition")
	}
	ctx, cancel := x.stepContext()
	defer cancel()
	var warning string
	if from <= 0 {
		warning = s.newGroupWarning(ctx, x, to.DryRun)
	}
	switch {
	case from >= 0:
		return seekPage(ctx, x, int(from), to, warning)
	case partition == "":
		return seekAll(ctx, x, to, warning)
	}
	moved, err := x.caller.Seek(ctx, x.names.group, x.names.queue, partition, to)
	if err != nil {
		return response{}, err
	}
	return okJSON(seekResult(x, to, moved, warning)), nil
}

func seekMember(r *reader, name string, to *queentype.SeekTo) error {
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
func (s *Server) setSubscription(x *exchange) (response, error) {
	r, err := x.jsonBody()
	if err != nil {
		return response{}, err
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
		return response{}, err
	case !seen:
		return response{}, badRequest("invalid_request", "subscriptionTimestamp is missing")
	}
	ctx, cancel := x.stepContext()
	defer cancel()
	if err := x.caller.SetSubscription(ctx, x.names.group, at); err != nil {
		return response{}, err
	}
	return okJSON(api.Subscription{Success: true, Group: groupName(x.names.group), Timestamp: api.Time{Time: at}}), nil
}

// keyOrder returns the field order of a group.
func keyOrder(byKey bool) string {
	if byKey {
		return queentype.OrderKey
	}
	return ""
}
