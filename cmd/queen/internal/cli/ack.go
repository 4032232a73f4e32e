package cli

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"queenmq/cmd/queen/internal/command"
	"queenmq/queen/api"
	"queenmq/queen/client"
	"queenmq/queen/parse"
)

type ackCommand struct {
	clientFlags

	PartitionID string   `arg:"" optional:"" help:"Partition ID, as printed by queen pop. If omitted, the output of queen pop -o json is read from stdin."`
	ID          []string `arg:"" optional:"" sep:"none" name:"id" help:"Transaction IDs of the messages."`

	Lease  string `placeholder:"ID" help:"Lease ID, as printed by queen pop. Required unless the messages are read from stdin."`
	Group  string `short:"g" placeholder:"NAME" help:"Consumer group. Omit it for the default group."`
	Status string `short:"s" default:"completed" enum:"completed,failed,retry,postpone,dlq" help:"Processing result: ${enum}. failed counts toward the queue's retry limit, retry does not, postpone does not count toward maxDeliveries either, and dlq dead-letters the messages immediately."`
	Reason string `placeholder:"TEXT" help:"Error text to record with status failed or dlq. With completed, why the job has no result."`
	Result string `placeholder:"JSON" help:"Result to store with status completed, for queen job get."`

	Delay *time.Duration `placeholder:"DURATION" help:"With status failed, retry or postpone, deliver the messages again after this time (default: the queue's retry delay for failed, otherwise none)."`
}

// Validate requires message IDs and their lease when a partition ID is given.
func (c *ackCommand) Validate() error {
	if c.PartitionID != "" && len(c.ID) == 0 {
		return errors.New("specify which messages to acknowledge: queen ack PARTITION-ID ID … --lease LEASE-ID, or pipe in the output of queen pop -o json")
	}
	if c.PartitionID != "" && c.Lease == "" {
		return errors.New("add --lease with the lease ID that queen pop printed; to skip a job that you have not popped, use queen job cancel")
	}
	if c.Result != "" {
		if err := api.CheckResult([]byte(c.Result)); err != nil {
			return fmt.Errorf("--result: %w", err)
		}
	}
	return c.clientFlags.Validate()
}

// Run sends the acknowledgments, prints every result, and fails if any had no effect.
func (c *ackCommand) Run(env *command.Env) error {
	acks, err := c.acks(env)
	if err != nil {
		return err
	}
	var out []api.AckResult
	response, err := c.call(env, func(broker *client.Client) (err error) {
		out, err = broker.Ack(env.Ctx, acks...)
		return err
	})
	if err != nil {
		return err
	}
	failed := 0
	t := &table{header: []string{"TRANSACTION ID", "OUTCOME"}}
	for _, o := range out {
		outcome := c.Status
		switch {
		case !o.Success:
			failed++
			outcome = o.Error
		case o.Held:
			outcome += ", and held until queen job retry or queen job cancel"
		}
		t.add(idCell(o.TransactionID, o.TransactionIDBase64), outcome)
	}
	if err := c.show(env, response, t); err != nil {
		return err
	}
	if failed > 0 {
		return fmt.Errorf("%d of %d acknowledgments had no effect", failed, len(out))
	}
	return nil
}

// ackInputBytesMax limits the output of queen pop that queen ack reads.
const ackInputBytesMax = 256 << 20

// acks builds the acknowledgments from the arguments or from stdin.
func (c *ackCommand) acks(env *command.Env) (acks []api.Ack, err error) {
	if c.PartitionID != "" {
		partition, err := strconv.ParseInt(c.PartitionID, 10, 64)
		if err != nil {
			partition = -1 // matches nothing, so the broker rejects each acknowledgment
		}
		for _, id := range c.ID {
			acks = append(acks, api.Ack{TransactionID: &id, PartitionID: partition, Status: c.Status})
		}
	} else {
		var got api.Batch
		text, err := io.ReadAll(io.LimitReader(parse.Text(env.Stdin), ackInputBytesMax))
		if err == nil && len(bytes.TrimSpace(text)) == 0 { // an empty pop prints nothing
			return nil, command.Exit(command.ExitNotFound, errors.New("nothing to acknowledge: stdin is empty"))
		}
		if err == nil {
			err = json.Unmarshal(text, &got)
		}
		if err != nil {
			return nil, fmt.Errorf("stdin is not the output of queen pop -o json: %w; to pass messages as arguments, use queen ack PARTITION-ID ID … --lease LEASE-ID", err)
		}
		for _, m := range got.Messages {
			acks = append(acks, m.Ack(c.Status))
		}
	}
	for i := range acks {
		a := &acks[i]
		a.Group, a.Error, a.Result = cmp.Or(c.Group, a.Group), c.Reason, json.RawMessage(c.Result)
		if c.Delay != nil {
			a.DelayMs = new(c.Delay.Milliseconds())
		}
		if c.Lease != "" {
			a.LeaseID = &c.Lease
		}
	}
	return acks, nil
}
