package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/mirror"
	"queenmq/cmd/queen/internal/terminal"
	"queenmq/queen/api"
)

// showText prints a response as JSON or as text, according to --output.
func (c *clientFlags) showText(env *command.Env, response []byte, text string) error {
	if c.wantsJSON(env) {
		return writeJSON(env, response)
	}
	_, err := io.WriteString(env.Stdout, text)
	return err
}

// showValue is showText for a result that no broker sent.
func (c *clientFlags) showValue(env *command.Env, value any, text string) error {
	encoded, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return c.showText(env, encoded, text)
}

// showResult prints the outcome of a copy or a promotion, and returns its error.
func (c *clientFlags) showResult(env *command.Env, r mirror.Result) error {
	topics := namedTable("TOPIC", "STATE", "PARTITIONS", "COPIED", "LAG", "ERROR")
	for _, t := range r.Topics {
		topics.add(t.Topic, t.State, itoa(t.Partitions), itoa(t.Copied), itoa(t.Lag), orDash(&t.Error))
	}
	return cmp.Or(c.showValue(env, r, tablesText(env, topics, mirrorGroupsTable(r.Groups, "copied"))), r.Err())
}

func namedTable(header ...string) *table { return &table{header: header, names: header[:1]} }

// tablesText joins the first table and those of the others that have rows.
func tablesText(env *command.Env, first *table, others ...*table) string {
	text := first.textFor(env)
	for _, t := range others {
		if len(t.rows) > 0 {
			text += "\n" + t.textFor(env)
		}
	}
	return text
}

func mirrorGroupsTable(groups []mirror.GroupResult, healthy string) *table {
	t := namedTable("GROUP", "KIND", "STATE", "PARTITIONS", "BEHIND", "ERROR")
	for _, g := range groups {
		state := mirrorGroupState(g.Active, healthy)
		if g.Error != "" {
			state = "failed"
		}
		t.add(g.Group, mirrorGroupKind(g.Share), state, itoa(g.Offsets), itoa(g.Behind), orDash(&g.Error))
	}
	return t
}

func mirrorGroupKind(share bool) string {
	if share {
		return "share"
	}
	return "consumer"
}

func mirrorGroupState(active bool, otherwise string) string {
	if active {
		return "used-here"
	}
	return otherwise
}

func checkText(env *command.Env, r mirror.Result) string {
	topics := namedTable("TOPIC", "STATE", "PARTITIONS", "OFFSETS TO COPY", "SIZE", "ERROR")
	var offsets, bytes int64
	var notes []api.ConfigNote
	noted := make(map[api.ConfigNote][]string)
	for _, t := range r.Topics {
		size := "-"
		if t.Bytes != nil {
			size = terminal.ByteSize(*t.Bytes)
		}
		topics.add(t.Topic, t.State, itoa(t.Partitions), itoa(t.Lag), size, orDash(&t.Error))
		if t.State == "new" || t.State == "mirrored" {
			offsets, bytes = offsets+t.Lag, bytes+orZero(t.Bytes)
		}
		for _, note := range t.ConfigNotes {
			if noted[note] == nil {
				notes = append(notes, note)
			}
			noted[note] = append(noted[note], t.Topic)
		}
	}
	topics.footer = fmt.Sprintf("Offsets to copy: %d.", offsets)
	if bytes > 0 {
		topics.footer += " Size on the source, without replicas: " + terminal.ByteSize(bytes) + "."
	}
	configs := namedTable("CONFIG", "VALUE", "TOPICS", "ON QUEEN")
	slices.SortStableFunc(notes, func(a, b api.ConfigNote) int { return strings.Compare(a.Name, b.Name) })
	for _, note := range notes {
		where := noted[note][0]
		if more := len(noted[note]) - 1; more > 0 {
			where += fmt.Sprintf(" and %d more", more)
		}
		configs.add(note.Name, note.Value, where, note.Reason)
	}
	text := tablesText(env, topics, mirrorGroupsTable(r.Groups, "to-copy"), configs)
	if acls, quotas := orZero(r.Access.ACLs), orZero(r.Access.Quotas); acls+quotas > 0 {
		text += fmt.Sprintf("\nACLs: %d, quotas: %d. queen mirror run --acls copies them.\n", acls, quotas)
	}
	if users := r.Access.UsersToCreate; len(users) > 0 {
		text += "\nPasswords cannot be copied. Create these users with queen user add: " + terminal.Escape(strings.Join(users, ", ")) + "\n"
	}
	return text
}

func statusText(env *command.Env, s api.MirrorStatus) string {
	ago := func(t *api.Time) string {
		if t == nil {
			return "never"
		}
		return max(0, s.Now.Sub(t.Time)).Round(time.Second).String() + " ago"
	}
	topics := namedTable("TOPIC", "STATE", "PARTITIONS", "LAG", "TIME LEFT", "REPORTED", "ERROR")
	for _, t := range s.Topics {
		state, lag, left, reported := "mirrored", itoa(t.Lag), "-", ago(t.ReportedAt)
		switch {
		case t.PromotedAt != nil:
			state, lag, reported, t.Error = "promoted", "-", "-", ""
		case t.Error != "":
			state = "stopped"
		case t.Stalled != "":
			state, lag, t.Error = "stalled", "unknown", t.Stalled
		case t.ReportedAt == nil:
			lag = "-"
		case s.Now.Sub(t.ReportedAt.Time) > reportAgeMax:
			topics.footer = "A lag is only as new as its report. Check that queen mirror run is running and reaches the source."
		case t.Lag > 0:
			left = secondsCell(t.SecondsLeft, "unknown")
		}
		topics.add(t.Topic, state, itoa(t.Partitions), lag, left, reported, orDash(&t.Error))
	}
	if len(s.Topics) == 0 {
		topics.footer = "No topic is mirrored. Start with queen mirror check --from HOST:PORT."
	}
	groups := namedTable("GROUP", "KIND", "STATE", "BEHIND", "REPORTED")
	for _, g := range s.Groups {
		groups.add(g.Group, mirrorGroupKind(g.Share), mirrorGroupState(g.Active, "copied"), itoa(g.Behind), ago(&g.ReportedAt))
	}
	return tablesText(env, topics, groups)
}

// reportAgeMax is the age above which status doubts that a mirror is running.
const reportAgeMax = 30 * time.Second

func verificationText(env *command.Env, v mirror.Verification) string {
	topics := namedTable("TOPIC", "RESULT", "RECORDS", "COMPACTED", "EXPIRED", "UNCOPIED", "ERROR")
	differences := namedTable("TOPIC", "PARTITION", "OFFSET", "FIRST DIFFERENCE")
	for _, t := range v.Topics {
		topics.add(t.Topic, t.Result, itoa(t.Records), itoa(t.Compacted), itoa(t.Expired), itoa(t.Uncopied), orDash(&t.Error))
		for _, d := range t.Differences {
			differences.add(t.Topic, itoa(int(d.Partition)), itoa(d.Offset), d.Problem)
		}
		if t.Uncopied > 0 {
			topics.footer = "UNCOPIED offsets are on the source only, after the end of the copy. They were not compared."
		}
	}
	return tablesText(env, topics, differences)
}
