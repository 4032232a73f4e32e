package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"queenmq/cmd/queen/internal/command"
	"queenmq/queen/api"
	"queenmq/queen/client"
)

type purgeCommand struct {
	clientFlags
	Queue string `arg:"" help:"Queue or topic to purge."`

	Partition    string `short:"p" placeholder:"NAME" help:"Purge only this partition."`
	Before       string `placeholder:"TIME" xor:"before" help:"Keep everything from the first message with this timestamp or later, such as 2026-01-02 or -7d."`
	BeforeOffset *int64 `placeholder:"N" xor:"before" help:"Keep everything from this offset. Requires --partition."`
	Yes          bool   `help:"Confirm the deletion. Required."`
}

// Validate requires a partition when an offset is given.
func (c *purgeCommand) Validate() error {
	if c.BeforeOffset != nil && c.Partition == "" {
		return errors.New("--before-offset requires --partition")
	}
	return c.clientFlags.Validate()
}

// Run deletes messages.
func (c *purgeCommand) Run(env *command.Env) error {
	if !c.Yes {
		return command.Exit(command.ExitUsage, fmt.Errorf("this permanently deletes messages of %q; confirm with --yes", c.Queue))
	}
	parts, err := c.partitionPages(env, 0, func(broker *client.Client, from int) (api.PartitionPage, error) {
		return broker.Purge(env.Ctx, c.Queue, api.PurgeRequest{FromPartition: from, Partition: c.Partition, Before: c.Before, BeforeOffset: c.BeforeOffset})
	})
	if len(parts) > 0 {
		err = afterChanges(err)
	}
	if err != nil {
		return err
	}
	t := &table{header: []string{"PURGED", "START", "END", "PARTITION"}, names: []string{"PARTITION"}}
	var purged int64
	for _, p := range parts {
		purged += p.Purged
		t.add(itoa(p.Purged), itoa(p.Start), itoa(p.End), p.Name)
	}
	t.footer = itoa(purged) + " in all"
	result := map[string]any{"queue": c.Queue, "purged": purged, "partitions": parts}
	if slices.ContainsFunc(parts, func(p partitionInfo) bool { return p.AtMost }) {
		t.footer, result["purgedAtMost"] = "at most "+t.footer, true
	}
	text, err := json.Marshal(result)
	if err != nil {
		return err
	}
	return c.show(env, text, t)
}
