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
// ones keep the other kind. It is empty otherwise, and if the caller cannot list the groups.
func (c Caller) KindWarning(ctx context.Context, queue string, p *queen.OptionsPatch) string {
	if p.Unordered == nil || p.New {
		return ""
	}
	kept, wanted, effect := queen.GroupUnordered, queen.GroupOrdered, "their messages run in any order"
	if *p.Unordered {
		kept, wanted, effect = wanted, kept, "a failed message pauses their partition"
	}
	count, err := c.CountQueue(ctx, queue)
	if err != nil {
		return ""
	}
	var groups, names []string
	for _, g := range count.Groups {
		if g.Kind == kept && len(groups) < kindWarningGroupsMax {
			groups, names = append(groups, g.Group), append(names, strconv.Quote(model.GroupName(g.Group)))
		}
	}
	if groups == nil {
		return ""
	}
	q, err := c.Queue(ctx, queue)
	if err != nil {
		return ""
	}
	q.Options = p.Apply(q.Options, queen.DefaultOptions()) // the patch may be a preview
	return fmt.Sprintf("existing groups stay %s, so %s: %s. To make an HTTP group %s, stop its workers and delete it from this queue only. "+
		"It then starts again at the oldest stored message, even if it had completed that. For %s, run: %s",
		kept, effect, strings.Join(names, ", "), wanted, names[0], conversionCommands(&q, groups[0]))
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
