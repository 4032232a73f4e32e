package admin

import (
	"context"
	"slices"

	"queenmq/queen/internal/jobs"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// IdleGroup is a group that holds the deletion of completed messages back, with the advice for the user.
type IdleGroup struct {
	store.IdleGroup
	Advice queentype.IdleAdvice
}

// IdleGroups returns the idle groups that the caller may see. Those that keep the most messages come first.
func (c Caller) IdleGroups(ctx context.Context) (groups []IdleGroup, _ error) {
	found, err := c.engine.IdleGroups(ctx)
	visible := slices.DeleteFunc(slices.Clone(found.Groups), func(g store.IdleGroup) bool {
		named := slices.Contains(slices.Concat(g.RetentionGroups, g.WorkerGroups), g.Group) // the advice then quotes that option
		return !c.Can(DescribeLag, g.Queue, g.Group) || named && !c.Can(DescribeQueueConfigs, g.Queue, "")
	})
	for i, g := range visible {
		groups = append(groups, IdleGroup{g, queentype.ExplainIdleGroup(&visible[i], visible)})
	}
	return groups, err
}

// ExplainWorkerWarning says why a queue needs attention, and how to fix that. The fix ends with a shell command.
func ExplainWorkerWarning(w *store.WorkerWarning) (problem, fix string) {
	return jobs.ExplainWorkerWarning(w)
}
