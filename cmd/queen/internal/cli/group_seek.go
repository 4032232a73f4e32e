package cli

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/terminal"
	"queenmq/queen/api"
	"queenmq/queen/client"
)

type groupSeekCommand struct {
	clientFlags
	Group string `arg:"" help:"Group to move. Use __QUEUE_MODE__ for the default group."`
	Queue string `arg:"" help:"Queue in which to move the offsets."`

	ToEnd     bool   `help:"Seek to the end, skipping all stored messages."`
	ToStart   bool   `help:"Seek to the oldest message."`
	ToTime    string `placeholder:"TIME" help:"Seek to the first message with this timestamp or later, such as 2026-01-02T03:04:05Z, 2026-01-02 or -1h. It must not lie in the future."`
	ToOffset  *int64 `placeholder:"N" help:"Seek to this offset. Requires --partition."`
	Partition string `short:"p" placeholder:"NAME" help:"Seek only in this partition."`
	DryRun    bool   `help:"Only show the new offsets, and count the unfinished messages that the seek would skip."`
	Yes       bool   `help:"Do not ask before skipping unfinished messages. The command asks only on a terminal."`
}

// Validate requires exactly one seek target.
func (c *groupSeekCommand) Validate() error {
	targets := 0
	for _, set := range []bool{c.ToEnd, c.ToStart, c.ToTime != "", c.ToOffset != nil} {
		if set {
			targets++
		}
	}
	switch {
	case targets != 1:
		return errors.New("specify exactly one of --to-end, --to-start, --to-time and --to-offset")
	case c.ToOffset != nil && c.Partition == "":
		return errors.New("--to-offset requires --partition")
	}
	return c.clientFlags.Validate()
}

// Run says what a seek will skip, and then moves the group.
func (c *groupSeekCommand) Run(env *command.Env) error {
	request := api.SeekRequest{ToEnd: c.ToEnd, ToStart: c.ToStart, Timestamp: c.ToTime, Offset: c.ToOffset, Partition: c.Partition, DryRun: true}
	result, err := c.seek(env, &request)
	if err != nil {
		return err
	}
	if result.Gone > 0 {
		notice(env, "the log no longer reaches back that far in %d of %d partitions, so the deleted messages will not come again", result.Gone, len(result.Partitions))
	}
	if result.Skipped > 0 {
		notice(env, "unfinished messages that this seek skips: %d", result.Skipped)
	}
	if !c.DryRun {
		if result.Skipped > 0 && !c.Yes {
			if err := askOnTerminal(env, "Skip them?"); err != nil {
				return err
			}
		}
		expected := result.Skipped
		request.DryRun = false
		result, err = c.seek(env, &request)
		if err != nil {
			return err
		}
		if result.Skipped != expected {
			notice(env, "the queue changed meanwhile; unfinished messages that the seek has skipped: %d", result.Skipped)
		}
	}
	warn(env, result.Warning)
	response, err := json.Marshal(result)
	if err != nil {
		return err
	}
	t := &table{header: []string{"OFFSET", "PARTITION"}, names: []string{"PARTITION"}}
	for _, p := range result.Partitions {
		t.add(itoa(p.Offset), p.Partition)
	}
	return c.show(env, response, t)
}

// seek sends the request for each page of partitions, and joins the results. It replaces a relative time in the request with the broker's.
func (c *groupSeekCommand) seek(env *command.Env, request *api.SeekRequest) (all api.SeekResult, err error) {
	if c.Partition == "" {
		request.FromPartition = new(0)
	}
	_, err = c.call(env, func(broker *client.Client) error {
		for {
			page, err := broker.Seek(env.Ctx, c.Group, c.Queue, *request)
			if err != nil {
				return err
			}
			page.Warning, page.Skipped, page.Gone = all.Warning+page.Warning, all.Skipped+page.Skipped, all.Gone+page.Gone
			if all.Partitions != nil {
				page.Partitions = append(all.Partitions, page.Partitions...)
			}
			all = page
			if page.Timestamp != nil {
				request.Timestamp = page.Timestamp.String()
			}
			if page.Next <= orZero(request.FromPartition) {
				return nil
			}
			request.FromPartition = &page.Next
		}
	})
	if err != nil && all.Success && !request.DryRun {
		warn(env, all.Warning)
		notice(env, "stopped after moving the group in at least %d partitions", len(all.Partitions))
		err = afterChanges(err)
	}
	return all, err
}

// askOnTerminal asks a question if the input and the output are terminals. It returns an error unless the user agrees.
func askOnTerminal(env *command.Env, question string) error {
	if !terminal.Interactive(env.Stdin, env.Stdout) {
		return nil
	}
	fmt.Fprint(env.Stderr, question, " [y/N] ")
	answer := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(env.Stdin).ReadString('\n') // the end of the input declines
		answer <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case <-env.Ctx.Done():
	case line := <-answer:
		if line == "y" || line == "yes" {
			return nil
		}
	}
	return errors.New("nothing was changed; answer y, or confirm with --yes")
}
