package console

import (
	"bytes"
	"slices"
	"strings"

	"github.com/google/uuid"

	"queenmq/queen/admin"
	"queenmq/queen/queentype"
)

// suggestionsMax limits the topic names offered for completion.
const suggestionsMax = 200

func (c *Console) findID(r *request) error {
	all, err := r.caller.AllQueues(r.ctx)
	if err != nil {
		return err
	}
	var names []string
	for _, q := range all[:min(len(all), suggestionsMax)] {
		names = append(names, q.Name)
	}
	page := fields{"Topics": names, "Result": nil, "Message": nil}
	if r.Get("id") != "" {
		r.fail(c.searchID(r, page))
	}
	return r.render("find", page)
}

// idResult is the result of looking an id up.
type idResult struct {
	queentype.IDSearch
	Partitions int    // that have a match
	QueueWide  bool   // a match is deduplicated in all partitions
	ID         string // the typed id, or the reading of it that has matches
}

// searchID adds the matches to the page, and the message if there is exactly one.
func (c *Console) searchID(r *request, page fields) error {
	result, err := r.lookUpID()
	if err != nil {
		return err
	}
	matches := result.Matches
	result.Partitions = len(slices.CompactFunc(slices.Clone(matches), func(a, b queentype.IDMatch) bool { return a.PartitionID == b.PartitionID }))
	result.QueueWide = slices.ContainsFunc(matches, func(m queentype.IDMatch) bool { return m.QueueWide })
	page["Result"] = result
	if len(matches) != 1 || matches[0].MessageID == uuid.Nil {
		return nil
	}
	m, err := r.caller.Message(r.ctx, r.Get("topic"), matches[0].Partition, matches[0].Offset)
	if err == nil {
		view := r.viewMessage(r.Get("topic"), m)
		view.Job = "" // its row has the link
		page["Message"] = view
	}
	return err
}

// lookUpID tries the exact id first, because any bytes are a valid id. Then it takes the text for a copy
// from a page, which may have spaces around it, and be in hex or have escapes.
func (r *request) lookUpID() (idResult, error) {
	q := queentype.IDQuery{Queue: r.Get("topic"), Partition: r.Get("partition"), ID: []byte(r.Get("id"))}
	exact, err := r.caller.FindID(r.ctx, q)
	if err != nil || len(exact.Matches) > 0 || exact.Rejection != "" || exact.TimedOut {
		return idResult{IDSearch: exact, ID: r.Get("id")}, err
	}
	trimmed := strings.TrimSpace(r.Get("id"))
	for _, id := range [][]byte{[]byte(trimmed), admin.ParseShown(trimmed)} {
		if len(id) == 0 || bytes.Equal(id, q.ID) {
			continue
		}
		q.ID = id
		found, err := r.caller.FindID(r.ctx, q)
		if err != nil || len(found.Matches) > 0 || found.Rejection != "" {
			return idResult{IDSearch: found, ID: string(id)}, err
		}
	}
	return idResult{IDSearch: exact, ID: r.Get("id")}, nil
}
