package main

import (
	"context"
	"errors"
	"strings"

	"steps"
)

// shareSteps returns the steps for kafka-share-groups, which Kafka 3.9 does not have.
func (p *program) shareSteps() []steps.Step {
	if strings.HasPrefix(p.version, "3.") {
		return nil
	}
	name := p.topic + "-share" // of both the topic and the group
	says := func(ctx context.Context, pattern string, args ...string) error {
		return p.says(ctx, pattern, "share-groups", append(args, "--group", name)...)
	}
	return []steps.Step{
		{Name: "share-groups-reset-consume", Run: func(ctx context.Context) error {
			_, err := p.at(ctx, "a\nb\nc\n", "producer", "--topic", name)
			return errors.Join(err,
				says(ctx, name+`\s+0\s+0`, "--reset-offsets", "--topic", name, "--to-earliest", "--execute"),
				p.says(ctx, "a\nb\nc\n", "share-consumer", "--topic", name, "--group", name, "--max-messages", "3", "--timeout-ms", "60000"),
			)
		}},
		{Name: "share-groups-list-describe", Run: func(ctx context.Context) error {
			return errors.Join(
				p.says(ctx, name+`\s+Empty`, "share-groups", "--list", "--state"),
				says(ctx, name+`\s+0\s+3\s+0`, "--describe"),
				says(ctx, `Empty\s+0`, "--describe", "--state"),
			)
		}},
		{Name: "share-groups-delete", Run: func(ctx context.Context) error {
			return errors.Join(
				says(ctx, `Successful`, "--delete-offsets", "--topic", name),
				says(ctx, `was successful`, "--delete"),
				p.says(ctx, ``, "topics", "--delete", "--topic", name),
			)
		}},
	}
}
