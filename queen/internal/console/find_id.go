package console

import (
	"github.com/google/uuid"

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

// searchID adds the matches to the page, and the message if there is exactly one.
func (c *Console) searchID(r *request, page fields) error {
	found, err := r.caller.FindID(r.ctx, queentype.IDQuery{Queue: r.Get("topic"), Partition: r.Get("partition"), ID: []byte(r.Get("id"))})
	if err != nil {
		return err
	}
	page["Result"] = found
	if len(found.Matches) != 1 || found.Matches[0].MessageID == uuid.Nil {
		return nil
	}
	m, err := r.caller.Message(r.ctx, r.Get("topic"), found.Matches[0].Partition, found.Matches[0].Offset)
	if err == nil {
		view := r.viewMessage(r.Get("topic"), m)
		view.Job = "" // its row has the link
		page["Message"] = view
	}
	return err
}
