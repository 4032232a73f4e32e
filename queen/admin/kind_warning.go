package admin

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"queenmq/queen/queentype"
	"queenmq/store"
)

// kindWarningGroupsMax limits the groups that KindWarning names.
const kindWarningGroupsMax = 10

// KindWarning returns a text for the user if a patch sets the kind of new groups while some existing
// ones keep another. It is empty otherwise, and if the caller cannot list the groups.
func (c Caller) KindWarning(ctx context.Context, queue string, p *queentype.OptionsPatch) string {
	if p.Order == nil || p.New {
		return ""
	}
	count, err := c.CountQueue(ctx, queue)
	if err != nil {
		return ""
	}
	q, err := c.currentQueueFor(ctx, DescribeQueue, queue)
	if err != nil {
		return ""
	}
	wanted := p.Apply(q.Options, queentype.DefaultOptions()).Order // the patch may be a preview
	var groups, kept []string
	for _, order := range queentype.Orders() {
		var names []string
		for _, g := range count.Groups {
			if order != wanted && g.Kind != store.GroupShare && queentype.OrderOf(g.Kind == store.GroupUnordered, g.KeyOrder) == order && len(groups) < kindWarningGroupsMax {
				groups, names = append(groups, g.Group), append(names, strconv.Quote(queentype.GroupName(g.Group)))
			}
		}
		if names != nil {
			kept = append(kept, fmt.Sprintf("%s, so %s: %s", orderTexts[order].kind, orderTexts[order].effect, strings.Join(names, ", ")))
		}
	}
	if groups == nil {
		return ""
	}
	return fmt.Sprintf("existing groups stay %s. To make the HTTP groups %s and keep their positions, run: %s",
		strings.Join(kept, ". Others stay "), orderTexts[wanted].kind, queentype.Command("queue convert", []string{q.Name, "order=" + wanted}, nil))
}

var orderTexts = map[string]struct{ kind, effect string }{
	queentype.OrderPartition: {"ordered", "a failed message pauses their partition"},
	queentype.OrderKey:       {"ordered by key", "only the messages of one key wait for each other"},
	queentype.OrderNone:      {"unordered", "their messages run in any order"},
}
