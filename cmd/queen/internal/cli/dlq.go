package cli

import (
	"errors"
	"fmt"
	"net/url"
	"strconv"

	"queenmq/cmd/queen/internal/command"
)

type dlqCommands struct {
	List   dlqListCommand   `cmd:"" help:"List dead letters, oldest first."`
	Replay dlqReplayCommand `cmd:"" help:"Append dead letters to their partitions again."`
	Purge  dlqPurgeCommand  `cmd:"" help:"Delete dead letters permanently."`
}

// deadLetterFilter holds the arguments that select dead letters.
type deadLetterFilter struct {
	Queue     string `arg:"" help:"Queue that the dead letters belong to."`
	Partition string `short:"p" placeholder:"NAME" help:"Select only this partition."`
	Group     string `short:"g" placeholder:"NAME" help:"Select only this consumer group. Use __QUEUE_MODE__ for consumers without a group."`
}

func (c *deadLetterFilter) query() url.Values {
	q := url.Values{"queue": {c.Queue}}
	if c.Partition != "" {
		q.Set("partition", c.Partition)
	}
	if c.Group != "" {
		q.Set("consumerGroup", c.Group)
	}
	return q
}

type dlqListCommand struct {
	clientFlags
	deadLetterFilter
	From  string `placeholder:"TIME" help:"List only messages dead-lettered at or after this time, such as 2026-01-02T03:04:05Z, 2026-01-02 or -1h."`
	To    string `placeholder:"TIME" help:"List only messages dead-lettered before this time."`
	Limit int    `short:"n" default:"100" placeholder:"N" help:"Maximum number of dead letters (default: ${default})."`
	Skip  int    `default:"0" placeholder:"N" help:"Number of dead letters to skip (default: ${default})."`
}

// Run lists dead letters.
func (c *dlqListCommand) Run(env *command.Env) error {
	q := c.query()
	q.Set("limit", strconv.Itoa(c.Limit))
	q.Set("offset", strconv.Itoa(c.Skip))
	for name, v := range map[string]string{"from": c.From, "to": c.To} {
		if v != "" {
			q.Set(name, v)
		}
	}
	response, err := c.request(env, "GET", endpoint(q, "dlq"), nil, 0)
	if err != nil {
		return err
	}
	return c.show(env, response, func() (*table, error) {
		var got struct {
			Messages []struct {
				poppedMessage
				DeadLetterID string  `json:"deadLetterId"`
				Failures     int     `json:"retryCount"`
				FailedAt     string  `json:"failedAt"`
				Reason       *string `json:"errorMessage"`
			} `json:"messages"`
			Total int `json:"total"`
		}
		t := &table{header: []string{"ID", "PARTITION", "GROUP", "FAILURES", "GIVEN UP", "REASON", "TRANSACTION ID", "KEY", "DATA"}}
		err := decodeResponse(response, &got)
		for _, m := range got.Messages {
			t.add(m.DeadLetterID, m.Partition, m.Group, itoa(m.Failures), m.FailedAt, orDash(m.Reason), m.messageID.cell(), m.messageKey.cell(), m.messageValue.cell())
		}
		t.footer = fmt.Sprintf("%d of %d", len(got.Messages), got.Total)
		return t, err
	})
}

type dlqReplayCommand struct {
	clientFlags
	deadLetterFilter
	ID    []string `arg:"" optional:"" sep:"none" name:"id" help:"Dead letter IDs, as printed by queen dlq list (default: the oldest dead letters)."`
	Limit int      `short:"n" default:"100" placeholder:"N" help:"Maximum number of dead letters (default: ${default})."`
	Force bool     `help:"On a compacted topic, replay even over a newer value or deletion of the key."`
}

// Run replays up to --limit dead letters. Running it again continues with the rest.
func (c *dlqReplayCommand) Run(env *command.Env) error {
	var body jsonObject
	body.text("queue", c.Queue)
	body.text("partition", c.Partition)
	body.text("consumerGroup", c.Group)
	if len(c.ID) > 0 {
		b := []byte("[")
		for i, id := range c.ID {
			if i > 0 {
				b = append(b, ',')
			}
			b = append(b, quote(id)...)
		}
		body.raw("ids", append(b, ']'))
	}
	if c.Force {
		body.raw("force", []byte("true"))
	}
	body.raw("limit", []byte(itoa(c.Limit)))
	response, err := c.request(env, "POST", endpoint(nil, "dlq", "replay"), body.end(), 0)
	if err != nil {
		return err
	}
	var got struct {
		Replayed int `json:"replayed"`
		Results  []struct {
			DeadLetterID string  `json:"deadLetterId"`
			Success      bool    `json:"success"`
			ID           *string `json:"transaction_id"`
			IDBase64     string  `json:"transaction_id_base64"`
			Partition    string  `json:"partition"`
			Offset       int64   `json:"offset"`
			Error        string  `json:"error"`
		} `json:"results"`
	}
	if err := decodeResponse(response, &got); err != nil {
		return err
	}
	t := &table{header: []string{"ID", "PARTITION", "OFFSET", "TRANSACTION ID"}, footer: itoa(got.Replayed) + " replayed"}
	for _, r := range got.Results {
		id := messageID{ID: r.ID, IDBase64: r.IDBase64}
		if r.Success {
			t.add(r.DeadLetterID, r.Partition, itoa(r.Offset), id.cell())
		} else {
			t.add(r.DeadLetterID, "-", "-", r.Error)
		}
	}
	if err := c.show(env, response, func() (*table, error) { return t, nil }); err != nil {
		return err
	}
	if len(got.Results) < len(c.ID) {
		return command.Exit(command.ExitNotFound, fmt.Errorf("%d of the %d IDs match no dead letter of %s; list the dead letters with queen dlq list", len(c.ID)-len(got.Results), len(c.ID), strconv.Quote(c.Queue)))
	}
	if got.Replayed < len(got.Results) {
		return fmt.Errorf("%d of %d dead letters were not replayed", len(got.Results)-got.Replayed, len(got.Results))
	}
	return nil
}

type dlqPurgeCommand struct {
	clientFlags
	deadLetterFilter
	Letter string `name:"letter" placeholder:"ID" help:"Delete only the dead letter with this ID."`
	Yes    bool   `help:"Confirm the deletion. Required."`
}

// Run deletes dead letters.
func (c *dlqPurgeCommand) Run(env *command.Env) error {
	if !c.Yes {
		return command.Exit(command.ExitUsage, errors.New("this permanently deletes dead letters; confirm with --yes"))
	}
	q := c.query()
	if c.Letter != "" {
		q.Set("id", c.Letter)
	}
	response, err := c.request(env, "DELETE", endpoint(q, "dlq"), nil, 0)
	if err != nil {
		return err
	}
	return c.show(env, response, func() (*table, error) {
		var got struct {
			Deleted int `json:"deleted"`
		}
		err := decodeResponse(response, &got)
		return &table{header: []string{"FORGOTTEN"}, rows: [][]string{{itoa(got.Deleted)}}}, err
	})
}
