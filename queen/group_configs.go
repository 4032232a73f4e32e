package queen

import (
	"queenmq/queen/internal/groupconfig"
	"queenmq/queen/queentype"
)

// Package [queentype] documents the fields and methods of these types.
type (
	GroupSettings     = queentype.GroupSettings
	GroupConfigChange = queentype.GroupConfigChange
	GroupConfigKey    = queentype.GroupConfigKey
)

// GroupConfigKeys returns all group configs, sorted by name.
func GroupConfigKeys() []GroupConfigKey { return groupconfig.Keys() }

// DefaultGroupSettings returns the settings of a group without configs.
func DefaultGroupSettings() GroupSettings { return groupconfig.Defaults() }

// GroupConfigBoundKeys returns the cluster settings that bound the numeric group configs, such as
// group.share.min.record.lock.duration.ms, sorted by name.
func GroupConfigBoundKeys() []GroupConfigKey { return groupconfig.BoundKeys() }
