package queentype

import "time"

// GroupSettings are the effective configs of a consumer group or share group.
type GroupSettings struct {
	// The timeouts of members. Zero selects the default of the Kafka listener.
	ConsumerSession, ConsumerHeartbeat time.Duration
	ShareSession, ShareHeartbeat       time.Duration

	ShareReset         OffsetReset
	ShareResetAge      time.Duration // for ResetByDuration
	ShareReadCommitted bool
	ShareLockDuration  time.Duration
	ShareDeliveryLimit int
	ShareLocksMax      int // per partition
	ShareRenew         bool
	DeadLetters        bool // rejected records become dead letters
}

// GroupConfigChange is an atomic change of one group's configs, or of the cluster's bounds.
type GroupConfigChange struct {
	Set    map[string]string
	Delete []string // unknown names are ignored
	// Replace also deletes the configs that Set omits.
	Replace      bool
	ValidateOnly bool
}

// GroupConfigKey describes one group config, or one bound.
type GroupConfigKey struct {
	Name    string
	Type    string // "INT", "BOOLEAN" or "STRING", as Kafka names them
	Default string
	Values  string // the valid values, in words
	Doc     string
	// NoEffect marks a config that is only stored for Kafka's tools.
	NoEffect bool
}
