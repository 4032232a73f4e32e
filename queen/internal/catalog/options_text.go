package catalog

import "queenmq/queen/queentype"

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
