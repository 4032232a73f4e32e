package main

import (
	"context"
	"errors"
	"strings"

	"steps"
)

// groupConfigs sets, lists and deletes a config of a group that does not exist.
func (p *program) groupConfigs(ctx context.Context) error {
	name := steps.Name("console-configured")
	group := []string{"--entity-type", "groups", "--entity-name", name}
	return errors.Join(
		p.says(ctx, `(?i)completed updating config`, "configs", append(group, "--alter", "--add-config", "consumer.session.timeout.ms=50000")...),
		p.says(ctx, name+`.*\s+consumer\.session\.timeout\.ms=50000`, "configs", "--entity-type", "groups", "--describe"),
		p.says(ctx, `share\.delivery\.count\.limit=5`, "configs", append(group, "--describe", "--all")...),
		p.says(ctx, `(?i)completed updating config`, "configs", append(group, "--alter", "--delete-config", "consumer.session.timeout.ms")...),
	)
}

// groupConfigSteps returns the step for group configs, which the tools have from version 4.
func (p *program) groupConfigSteps() []steps.Step {
	if strings.HasPrefix(p.version, "3.") {
		return nil
	}
	return []steps.Step{{Name: "group-configs", Run: p.groupConfigs}}
}
