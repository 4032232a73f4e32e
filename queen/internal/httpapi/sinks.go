package httpapi

import (
	"math"

	"github.com/google/uuid"

	"queenmq/queen/api"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// startSink serves POST /api/v1/sinks/start.
func (s *Server) startSink(x *exchange) (response, error) {
	var start store.SinkStart
	var oid int64
	err := x.readBodyFields(fieldReaders{
		"topic": stringInto(&start.Topic), "consumerGroup": stringInto(&start.Group),
		"kind": stringInto(&start.Kind), "oid": integerInto(&oid, 1, math.MaxUint32), "name": stringInto(&start.Name),
	})
	if err != nil {
		return response{}, err
	}
	start.OID = uint32(oid)
	ctx, cancel := x.context()
	defer cancel()
	group, err := x.caller.StartSink(ctx, start)
	return okJSON(api.SinkStarted{Group: group}), err
}

// reportSink serves POST /api/v1/sinks/report.
func (s *Server) reportSink(x *exchange) (response, error) {
	var report store.SinkReport
	var instance string
	err := x.readBodyFields(fieldReaders{
		"topic": stringInto(&report.Topic), "consumerGroup": stringInto(&report.Group), "instance": stringInto(&instance),
		"waits": listInto(&report.Waits, queentype.SinkWaitsMax, func(w *store.SinkWait) fieldReader {
			return fieldReaders{
				"reason": stringInto(&w.Reason), "partition": ifPresent(&w.Partition, stringInto), "offset": ifPresent(&w.Offset, offsetInto),
				"waitedMs": integerInto(&w.WaitedMs, 0, queentype.SinkWaitedMax.Milliseconds()),
			}.read
		}),
	})
	if err != nil {
		return response{}, err
	}
	report.Instance, err = uuid.Parse(instance)
	if err != nil {
		return response{}, badRequest("invalid_request", "instance must be a UUID")
	}
	ctx, cancel := x.context()
	defer cancel()
	return okJSON(struct{}{}), x.caller.ReportSink(ctx, report)
}

// sinkOrder serves POST /api/v1/sinks/order.
func (s *Server) sinkOrder(x *exchange) (response, error) {
	var q api.SinkOrderRequest
	err := x.readBodyFields(fieldReaders{
		"topic": stringInto(&q.Topic), "consumerGroup": stringInto(&q.Group),
		"partitionId": integerInto(&q.PartitionID, 0, math.MaxInt64), "offset": offsetInto(&q.Offset),
	})
	if err != nil {
		return response{}, err
	}
	ctx, cancel := x.context()
	defer cancel()
	got, err := x.caller.SinkOrder(ctx, q.Topic, q.Group, q.PartitionID, q.Offset)
	order := api.SinkOrder{Partitions: got.Partitions, OlderPartitions: got.OlderPartitions, DeadOffsets: got.DeadOffsets, TrimmedTo: got.TrimmedTo}
	if got.GrownAt != nil {
		order.GrownAtMicros = got.GrownAt.UnixMicro()
	}
	if got.Placement != nil {
		problem, fix := queentype.ExplainKeyDisagreement(&store.KeyDisagreement{Queue: q.Topic, Placement: *got.Placement})
		order.KeyDisagreement = problem + ". To fix it, " + fix
	}
	return okJSON(order), err
}

// waitingSink is part of an overview.
type waitingSink struct {
	Queue   string `json:"queue"`
	Group   string `json:"consumerGroup,omitempty"`
	Warning string `json:"warning"`
}

func apiWaitingSink(s *store.WaitingSink) waitingSink {
	problem, _ := queentype.ExplainWaitingSink(s)
	return waitingSink{s.Topic, queentype.SinkGroupName(s.Group), "the " + problem}
}
