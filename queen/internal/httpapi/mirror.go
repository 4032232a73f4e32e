package httpapi

import (
	"math"
	"time"

	"queenmq/queen/admin"
	"queenmq/queen/api"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// Limits on the lists of the mirror routes.
const (
	mirrorConfigsMax = 1000
	mirrorReportsMax = 10_000
	mirrorTxnsMax    = 10_000
	mirrorAgeMsMax   = 100 * 365 * 24 * 3600 * 1000
)

// mirrorStatus serves GET /api/v1/mirror.
func (s *Server) mirrorStatus(x *exchange) (response, error) {
	ctx, cancel := x.context()
	defer cancel()
	topics, groups, err := x.caller.Mirrors(ctx)
	now := time.Now()
	if len(topics) > 0 {
		now = topics[0].Now
	}
	status := api.MirrorStatus{
		Now: api.Time{Time: now}, Topics: convert(topics, apiMirror), Groups: convert(groups, apiMirrorGroup), TopicGroups: make(map[string][]string),
	}
	for _, t := range topics {
		for _, group := range t.Groups {
			status.TopicGroups[t.Topic] = append(status.TopicGroups[t.Topic], queentype.KafkaGroupID(group))
		}
	}
	return okJSON(status), err
}

// getMirror serves GET /api/v1/mirror/topics/{queue}.
func (s *Server) getMirror(x *exchange) (response, error) {
	ctx, cancel := x.context()
	defer cancel()
	state, err := x.caller.Mirror(ctx, x.names.queue)
	return okJSON(s.apiMirrorState(&state)), err
}

// mirrorBatches serves GET /api/v1/mirror/topics/{queue}/batches.
func (s *Server) mirrorBatches(x *exchange) (response, error) {
	var partition, offset int
	err := eachParam(x.req.URL.RawQuery, func(name, v string) (err error) {
		switch name {
		case "partition":
			partition, err = number(v, 0, math.MaxInt32)
		case "offset":
			offset, err = number(v, 0, math.MaxInt)
		default:
			err = noSuchParam()
		}
		return err
	})
	if err != nil {
		return response{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	got, err := x.caller.MirrorBatches(ctx, queentype.PartitionRef{Queue: queentype.QueueRef{Name: x.names.queue}, Number: int32(partition)}, int64(offset))
	return okJSON(api.MirrorBatches{LogStart: got.LogStart, End: got.End, Batches: got.Data}), err
}

// syncMirror serves POST /api/v1/mirror/topics/{queue}.
func (s *Server) syncMirror(x *exchange) (response, error) {
	t, validate := admin.SourceTopic{Name: x.names.queue}, false
	err := x.readBodyFields(fieldReaders{
		"source": mirrorSourceInto(&t.Source), "partitions": integerInto(&t.Partitions, 1, math.MaxInt32), "validate": boolInto(&validate),
		"configs": listInto(&t.Configs, mirrorConfigsMax, func(c *admin.SourceConfig) fieldReader {
			return fieldReaders{"name": stringInto(&c.Name), "value": stringInto(&c.Value), "explicit": boolInto(&c.Explicit)}.read
		}),
	})
	if err != nil {
		return response{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	state, notes, err := x.caller.SyncMirror(ctx, t, validate)
	state.Topic = t.Name
	out := s.apiMirrorState(&state)
	out.ConfigNotes = convert(notes, func(n *admin.ConfigNote) api.ConfigNote {
		return api.ConfigNote{Name: n.Name, Value: n.Value, Reason: n.Reason}
	})
	return okJSON(out), err
}

// promoteMirror serves POST /api/v1/mirror/topics/{queue}/promote.
func (s *Server) promoteMirror(x *exchange) (response, error) {
	var p store.Promotion
	if err := x.readFields(fieldReaders{"ends": listInto(&p.Ends, listLengthMax, offsetInto), "force": boolInto(&p.Force)}); err != nil {
		return response{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	state, err := x.caller.PromoteMirror(ctx, x.names.queue, p)
	return okJSON(s.apiMirrorState(&state)), err
}

// mirrorOffsets serves POST /api/v1/mirror/groups.
func (s *Server) mirrorOffsets(x *exchange) (response, error) {
	var group *string
	var p queentype.MirrorPosition
	err := x.readBodyFields(fieldReaders{
		"group": ifPresent(&group, stringInto), "share": boolInto(&p.Share), "validate": boolInto(&p.Validate),
		"offsets": listInto(&p.Offsets, listLengthMax, func(c *queentype.Cursor) fieldReader {
			c.Offset = -1
			return fieldReaders{
				"topic": stringInto(&c.Partition.Queue.Name), "partition": integerInto(&c.Partition.Number, 0, math.MaxInt32),
				"offset": integerInto(&c.Offset, -1, math.MaxInt64),
				"metadataBase64": func(r *reader) error {
					v, err := r.base64()
					c.Metadata = string(v)
					return err
				},
			}.read
		}),
	})
	switch {
	case err != nil:
		return response{}, err
	case group == nil:
		return response{}, badRequest("invalid_request", "group is missing")
	}
	ctx, cancel := x.context()
	defer cancel()
	p.GroupID = *group
	g, err := x.caller.CopyMirrorGroup(ctx, p)
	return okJSON(api.MirrorGroupCopy{MirrorGroup: apiMirrorGroup(&g.MirrorGroup), UsedTopics: g.UsedTopics}), err
}

// mirrorTransactions serves POST /api/v1/mirror/transactions.
func (s *Server) mirrorTransactions(x *exchange) (response, error) {
	var list []store.MirrorTransaction
	err := x.readBodyFields(fieldReaders{"transactions": listInto(&list, mirrorTxnsMax, func(t *store.MirrorTransaction) fieldReader {
		t.CommittedEpoch = -1
		return fieldReaders{
			"id": stringInto(&t.ID), "producerId": offsetInto(&t.ProducerID), "committedEpoch": integerInto(&t.CommittedEpoch, -1, math.MaxInt16),
		}.read
	})})
	if err != nil {
		return response{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	return okJSON(struct{}{}), x.caller.MirrorTransactions(ctx, list)
}

// reportMirrors serves POST /api/v1/mirror/report.
func (s *Server) reportMirrors(x *exchange) (response, error) {
	var reports []store.MirrorReport
	err := x.readBodyFields(fieldReaders{"topics": listInto(&reports, mirrorReportsMax, func(m *store.MirrorReport) fieldReader {
		return fieldReaders{
			"topic": stringInto(&m.Topic), "lag": offsetInto(&m.Lag), "secondsLeft": ifPresent(&m.SecondsLeft, offsetInto), "error": stringInto(&m.Error),
			"stalled":       stringInto(&m.Stalled),
			"caughtUpMsAgo": ifPresent(&m.CaughtUpMsAgo, func(ms *int64) fieldReader { return integerInto(ms, 0, mirrorAgeMsMax) }),
		}.read
	})})
	if err != nil {
		return response{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	return okJSON(struct{}{}), x.caller.ReportMirrors(ctx, reports)
}

func offsetInto(target *int64) fieldReader { return integerInto(target, 0, math.MaxInt64) }

func mirrorSourceInto(s *store.MirrorSource) fieldReader {
	return fieldReaders{"clusterId": stringInto(&s.ClusterID), "topicId": stringInto(&s.TopicID)}.read
}

func (s *Server) apiMirrorState(m *queentype.MirrorState) api.MirrorTopicState {
	return api.MirrorTopicState{
		MirrorTopic: apiMirror(&m.Mirror), Now: api.Time{Time: m.Now}, ImportBytesMax: int(s.cfg.PushBytesMax),
		Logs: convert(m.Logs, func(p *store.MirrorPartition) api.MirrorPartition { return api.MirrorPartition(*p) }),
	}
}

func apiMirror(m *store.Mirror) api.MirrorTopic {
	optional := func(t *time.Time) *api.Time {
		if t == nil {
			return nil
		}
		return &api.Time{Time: *t}
	}
	return api.MirrorTopic{
		Topic: m.Topic, Source: api.MirrorSource(m.MirrorSource), Partitions: m.Partitions,
		StartedAt: api.Time{Time: m.StartedAt}, PromotedAt: optional(m.PromotedAt), ReportedAt: optional(m.ReportedAt),
		Lag: m.Lag, SecondsLeft: m.SecondsLeft, Error: m.Error, Stalled: m.Stalled, CaughtUpAt: optional(m.CaughtUpAt),
	}
}

func apiMirrorGroup(g *store.MirrorGroup) api.MirrorGroup {
	return api.MirrorGroup{Group: queentype.KafkaGroupID(g.Group), Share: g.Share, Active: g.Active, Behind: g.Behind, ReportedAt: api.Time{Time: g.ReportedAt}}
}
