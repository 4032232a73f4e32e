package httpapi

import (
	"encoding/base64"
	"slices"

	"github.com/google/uuid"

	"queenmq/queen/api"
	"queenmq/queen/queentype"
)

// findID serves GET /api/v1/resources/queues/{queue}/ids.
func (s *Server) findID(x *exchange) (response, error) {
	q := queentype.IDQuery{Queue: x.names.queue}
	err := eachParam(x.req.URL.RawQuery, func(name, v string) (err error) {
		switch name {
		case "partition":
			q.Partition = v
		case "transactionId":
			q.ID = []byte(v)
		case "transactionIdBase64":
			if q.ID != nil {
				return refuse("", "cannot be combined with transactionId")
			}
			q.ID, err = base64.StdEncoding.DecodeString(v)
			if err != nil {
				return refuse("", "is not valid base64")
			}
		default:
			return noSuchParam()
		}
		return nil
	})
	if err != nil {
		return response{}, err
	}
	if len(q.ID) == 0 {
		return response{}, badRequest("invalid_request", "transactionId is missing")
	}
	ctx, cancel := x.context()
	defer cancel()
	found, err := x.caller.FindID(ctx, q)
	if err != nil {
		return response{}, err
	}
	stored := slices.ContainsFunc(found.Matches, func(m queentype.IDMatch) bool { return m.Stored })
	return okJSON(api.IDSearch{
		Stored: stored, Complete: found.Complete, TimedOut: found.TimedOut, Rejection: found.Rejection, Matches: convert(found.Matches, apiIDMatch),
		Partition: q.Partition,
	}), nil
}

func apiIDMatch(m *queentype.IDMatch) api.IDMatch {
	match := api.IDMatch{
		Partition: m.Partition, PartitionID: m.PartitionID, Offset: m.Offset, CreatedAt: api.Time{Time: m.StoredAt},
		Stored: m.Stored, DeduplicatedUntil: timeOrNull(m.DeduplicatedUntil), AllPartitions: m.QueueWide, InTransaction: m.InTransaction,
	}
	if m.MessageID != uuid.Nil {
		match.MessageID = m.MessageID.String()
	}
	return match
}
