package catalog

import (
	"slices"

	"queenmq/queen/queentype"
)

// optionByKey returns the option with a key, or nil.
func optionByKey(key string) *queentype.Option {
	if i := slices.IndexFunc(queentype.Options, func(o *queentype.Option) bool { return o.Key() == key }); i >= 0 {
		return queentype.Options[i]
	}
	return nil
}

// optionText holds a queue's options, and writes them in the names that a request used.
type optionText struct {
	*queentype.QueueOptions
	configs bool // prefer the names of topic configs
}

func (t optionText) assignment(o *queentype.Option) string {
	if t.configs && o.Config != "" {
		return o.ConfigAssignment(t.QueueOptions)
	}
	return o.Assignment(t.QueueOptions)
}

// RetentionGroupsAssignment returns the option retentionGroups as an argument of SetOptionsCommand.
func RetentionGroupsAssignment(groups []string) string {
	return optionByKey("retentionGroups").Assignment(&queentype.QueueOptions{RetentionGroups: groups})
}
