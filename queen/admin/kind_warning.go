package admin

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"queenmq/queen"
	"queenmq/queen/internal/model"
	"queenmq/queen/internal/queueopt"
)

// kindWarningGroupsMax limits the groups that KindWarning names.
const kindWarningGroupsMax = 10

// KindWarning returns a text for the user if a patch sets the kind of new groups while some existing
// ones keep another. It is empty otherwise, and if the caller cannot list the groups.
func (c Caller) KindWarning(ctx context.Context, queue string, p *queen.OptionsPatch) string {
	if p.Unordered == nil && p.KeyOrder == nil || p.New {
		return ""
	}
	count, err := c.CountQueue(ctx, queue)
	if err != nil {
		return ""
	}
	q, err := c.Queue(model.WithoutQueueCache(ctx), queue)
	if err != nil {
		return ""
	}
	q.Options = p.Apply(q.Options, queen.DefaultOptions()) // the patch may be a preview
	wanted := model.OrderOf(q.Options.Unordered, q.Options.KeyOrder)
	var groups, kept []string
	for _, order := range model.Orders() {
		var names []string
		for _, g := range count.Groups {
			if order != wanted && g.Kind != queen.GroupShare && model.OrderOf(g.Kind == queen.GroupUnordered, g.KeyOrder) == order && len(groups) < kindWarningGroupsMax {
				groups, names = append(groups, g.Group), append(names, strconv.Quote(model.GroupName(g.Group)))
			}
		}
		if names != nil {
			kept = append(kept, fmt.Sprintf("%s, so %s: %s", orderTexts[order].kind, orderTexts[order].effect, strings.Join(names, ", ")))
		}
	}
	if groups == nil {
		return ""
	}
	return fmt.Sprintf("existing groups stay %s. To make an HTTP group %s, stop its workers and delete it from this queue only. "+
		"It then starts again at the oldest stored message, even if it had completed that. For %q, run: %s",
		strings.Join(kept, ". Others stay "), orderTexts[wanted].kind, model.GroupName(groups[0]), conversionCommands(&q, groups[0]))
}

var orderTexts = map[string]struct{ kind, effect string }{
	model.OrderPartition: {"ordered", "a failed message pauses their partition"},
	model.OrderKey:       {"ordered by key", "only the messages of one key wait for each other"},
	model.OrderNone:      {"unordered", "their messages run in any order"},
}

// conversionCommands deletes a group from a queue. With deleteCompleted, it first protects the
// group's backlog, which the other groups may have completed.
func conversionCommands(q *queen.Queue, group string) string {
	deletion := model.DeleteGroupCommand(group, q.Name)
	if !q.Options.DeleteCompleted || slices.Contains(q.Options.RetentionGroups, group) {
		return deletion
	}
	groups := append(slices.Clone(q.Options.RetentionGroups), group)
	return model.SetOptionsCommand(q.Name, queueopt.RetentionGroupsAssignment(groups)) + " && " + deletion
}
