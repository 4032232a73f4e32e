package cli

import (
	"encoding/json"
	"strings"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/terminal"
	"queenmq/queen/api"
)

// explainNewQueue tells a user at a terminal what a command has created, and how long it keeps messages.
func explainNewQueue(env *command.Env, got *api.QueueConfigured, preset string) {
	var o struct {
		DedupWindowSeconds                int
		RetentionSeconds, RetentionBytes  int64
		RetentionGroups                   []string
		RetentionEnabled, DeleteCompleted bool
	}
	if !terminal.Is(env.Stderr) || !got.Created || got.Deletes != nil || json.Unmarshal(got.Options, &o) != nil {
		return
	}
	var limits []string
	if o.DeleteCompleted || len(o.RetentionGroups) > 0 {
		limits = append(limits, "until they are completed")
	}
	if o.RetentionBytes >= 0 {
		limits = append(limits, "until their partition exceeds "+itoa(o.RetentionBytes)+" bytes")
	}
	if o.RetentionSeconds > 0 {
		limits = append(limits, "for "+periodText(1000*o.RetentionSeconds)+", read or not")
	}
	kind, kept := "queue", strings.Join(limits, " or ")
	if preset != "" {
		kind = "job queue"
	}
	if !o.RetentionEnabled {
		kept = "forever, because retentionEnabled is false"
	} else if kept == "" {
		kept = "forever, even completed ones. To limit that, set deleteCompleted=true or retentionSeconds with queen queue set"
	}
	notice(env, "%s is a %s, with %s. It keeps messages %s", excerpt(got.Queue), kind, dedupText(o.DedupWindowSeconds), kept)
}

func dedupText(windowSeconds int) string {
	if windowSeconds == 0 {
		return "deduplication off"
	}
	return "a deduplication window of " + periodText(1000*int64(windowSeconds))
}

// periodText writes milliseconds in the largest unit that divides them, such as 7d.
func periodText(ms int64) string {
	for _, unit := range []struct {
		ms   int64
		name string
	}{{86_400_000, "d"}, {3_600_000, "h"}, {60_000, "m"}, {1000, "s"}} {
		if ms%unit.ms == 0 {
			return itoa(ms/unit.ms) + unit.name
		}
	}
	return itoa(ms) + "ms"
}
