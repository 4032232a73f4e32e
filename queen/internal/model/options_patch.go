package model

import (
	"cmp"
	"maps"
)

// Apply returns the patched options. For a new queue, pass its defaults as stored too.
func (p OptionsPatch) Apply(stored, defaults QueueOptions) QueueOptions {
	o := defaults
	if p.Merge {
		o = stored
	}
	if p.DedupWindowSeconds != nil {
		o.WindowFrom = cmp.Or(p.WindowFrom, WindowConfigured)
	}
	applyFields(&o, &p)
	o.Configs = maps.Clone(o.Configs)
	for name, v := range p.Configs {
		if v == nil {
			delete(o.Configs, name)
			continue
		}
		if o.Configs == nil {
			o.Configs = map[string]string{}
		}
		o.Configs[name] = *v
	}
	return o
}

var applyFields = FieldCopier[QueueOptions, OptionsPatch]("WindowFrom", "Configs")

// Configured is the result of a configure request.
type Configured struct {
	Queue   Queue        // after the change
	Before  QueueOptions // read under the same row lock; the defaults if Created
	Created bool         // the queue did not exist
}
