package httpapi

import (
	"context"
	"encoding/base64"
	"net/http"
	"slices"

	"github.com/google/uuid"

	"queenmq/queen"
	"queenmq/queen/api"
)

// idFinder is the optional part of an Engine that findID needs.
type idFinder interface {
	FindID(context.Context, queen.IDQuery) (queen.IDSearch, error)
}

// findID serves GET /api/v1/resources/queues/{queue}/ids.
func (s *Server) findID(x *exchange) (answer, error) {
	finder, supported := s.engine.(idFinder)
	if !supported {
		return answer{}, &problem{status: http.StatusNotFound, word: "no_such_route", text: "this server's engine cannot find ids"}
	}
	q := queen.IDQuery{Queue: x.names.queue}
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
			if q.ID, err = base64.StdEncoding.DecodeString(v); err != nil {
				return refuse("", "is not valid base64")
			}
		default:
			return noSuchParam()
		}
		return nil
	})
	if err != nil {
		return answer{}, err
	}
	if len(q.ID) == 0 {
		return answer{}, badRequest("invalid_request", "transactionId is missing")
	}
	ctx, cancel := x.context()
	defer cancel()
	found, err := finder.FindID(ctx, q)
	if err != nil {
		return answer{}, err
	}
	stored := slices.ContainsFunc(found.Matches, func(m queen.IDMatch) bool { return m.Stored })
	return okJSON(api.IDSearch{Stored: stored, Complete: found.Complete, Matches: convert(found.Matches, apiIDMatch)}), nil
}

func apiIDMatch(m *queen.IDMatch) api.IDMatch {
	match := api.IDMatch{
		Partition: m.Partition, PartitionID: m.PartitionID, Offset: m.Offset, CreatedAt: api.Time{Time: m.StoredAt},
		Stored: m.Stored, DeduplicatedUntil: timeOrNull(m.DeduplicatedUntil),
	}
	if m.MessageID != uuid.Nil {
		match.MessageID = m.MessageID.String()
	}
	return match
}
