package groups

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"queenmq/queen/queentype"
)

// configKey is a config with the rules for its values.
type configKey struct {
	queentype.GroupConfigKey
	low, high       int  // the default bounds of an INT
	floor, ceiling  int  // how far the cluster may move them
	listenerDefault bool // the setting stays zero unless the config is set
	// parse stores a value in s and reports whether it is well formed.
	parse func(s *queentype.GroupSettings, v string) bool
}

// valueBytesMax limits the value of a config.
const valueBytesMax = 128

const noEffect = "Has no effect."

// configKeys is sorted by name. The bounds, and how far they can move, are those of Apache Kafka 4.4.
var configKeys = []configKey{
	integer("consumer.assignment.interval.ms", 0, 0, 15_000, noEffect, func(*queentype.GroupSettings, int) {}),
	boolean("consumer.assignor.offload.enable", false, noEffect, func(*queentype.GroupSettings, bool) {}),
	timeout("consumer.heartbeat.interval.ms", 5_000, 15_000, "How often KIP-848 members send heartbeats.",
		func(s *queentype.GroupSettings, d time.Duration) { s.ConsumerHeartbeat = d }),
	timeout("consumer.session.timeout.ms", 45_000, 60_000, "How long a silent KIP-848 member stays in the group.",
		func(s *queentype.GroupSettings, d time.Duration) { s.ConsumerSession = d }),
	boolean("queen.dead.letters.enable", true, "Whether the rejected records of a share group become dead letters.",
		func(s *queentype.GroupSettings, b bool) { s.DeadLetters = b }),
	{
		GroupConfigKey: queentype.GroupConfigKey{
			Name: "queen.order", Type: "STRING", Default: queentype.OrderNone, Values: "none or key",
			Doc: "Whether a share group gets the records of each key in sequence. Unless this is set, it does in a topic with order=key.",
		},
		// SQL applies it, so it has no setting.
		parse: func(_ *queentype.GroupSettings, v string) bool {
			return v == queentype.OrderNone || v == queentype.OrderKey
		},
	},
	integer("share.assignment.interval.ms", 0, 0, 15_000, noEffect, func(*queentype.GroupSettings, int) {}),
	boolean("share.assignor.offload.enable", false, noEffect, func(*queentype.GroupSettings, bool) {}),
	{
		GroupConfigKey: queentype.GroupConfigKey{
			Name: "share.auto.offset.reset", Type: "STRING", Default: "latest", Values: "latest, earliest or by_duration:PnDTnHnMn.nS",
			Doc: "Where a share group starts in a topic that it has not read before. Unless this is set, it starts at the oldest job of a job queue.",
		},
		parse: parseOffsetReset,
	},
	integer("share.delivery.count.limit", 5, 2, 10, "How often a record is delivered before it is rejected.",
		func(s *queentype.GroupSettings, n int) { s.ShareDeliveryLimit = n }).movable(2, 25),
	timeout("share.heartbeat.interval.ms", 5_000, 15_000, "How often share group members send heartbeats.",
		func(s *queentype.GroupSettings, d time.Duration) { s.ShareHeartbeat = d }),
	{
		GroupConfigKey: queentype.GroupConfigKey{
			Name: "share.isolation.level", Type: "STRING", Default: "read_uncommitted", Values: "read_uncommitted or read_committed",
			Doc: "Whether a share group gets the records of open and aborted transactions.",
		},
		parse: parseIsolationLevel,
	},
	integer("share.partition.max.record.locks", 2_000, 100, 4_000, "How many records of a partition may be delivered but unfinished.",
		func(s *queentype.GroupSettings, n int) { s.ShareLocksMax = n }).movable(100, 10_000),
	integer("share.record.lock.duration.ms", 30_000, 15_000, 60_000, "How long a member holds a record before it is delivered again.",
		func(s *queentype.GroupSettings, n int) { s.ShareLockDuration = time.Duration(n) * time.Millisecond }).movable(1_000, 3_600_000),
	boolean("share.renew.acknowledge.enable", true, "Whether members may renew their record locks.",
		func(s *queentype.GroupSettings, b bool) { s.ShareRenew = b }),
	timeout("share.session.timeout.ms", 45_000, 60_000, "How long a silent member stays in a share group.",
		func(s *queentype.GroupSettings, d time.Duration) { s.ShareSession = d }),
}

// ConfigKeys returns all group configs, sorted by name.
func ConfigKeys() []queentype.GroupConfigKey { return describe(configKeys) }

func describe(keys []configKey) (described []queentype.GroupConfigKey) {
	for _, k := range keys {
		described = append(described, k.GroupConfigKey)
	}
	return described
}

func integer(name string, standard, low, high int, doc string, set func(*queentype.GroupSettings, int)) configKey {
	return configKey{
		GroupConfigKey: queentype.GroupConfigKey{
			Name: name, Type: "INT", Default: strconv.Itoa(standard), Values: fmt.Sprintf("%d to %d", low, high), Doc: doc,
			NoEffect: doc == noEffect,
		},
		low: low, high: high, ceiling: math.MaxInt32,
		parse: func(s *queentype.GroupSettings, v string) bool {
			n, err := strconv.ParseInt(v, 10, 32)
			if err == nil {
				set(s, int(n))
			}
			return err == nil
		},
	}
}

func (k configKey) movable(floor, ceiling int) configKey {
	k.floor, k.ceiling = floor, ceiling
	return k
}

// timeout describes a member timeout. In Kafka, their defaults are also their lower bounds.
func timeout(name string, low, high int, doc string, set func(*queentype.GroupSettings, time.Duration)) configKey {
	k := integer(name, low, low, high, doc, func(s *queentype.GroupSettings, n int) { set(s, time.Duration(n)*time.Millisecond) })
	k.listenerDefault, k.floor = true, 1
	return k
}

func boolean(name string, standard bool, doc string, set func(*queentype.GroupSettings, bool)) configKey {
	return configKey{
		GroupConfigKey: queentype.GroupConfigKey{
			Name: name, Type: "BOOLEAN", Default: strconv.FormatBool(standard), Values: "true or false", Doc: doc, NoEffect: doc == noEffect,
		},
		parse: func(s *queentype.GroupSettings, v string) bool {
			set(s, v == "true")
			return v == "true" || v == "false"
		},
	}
}

func parseIsolationLevel(s *queentype.GroupSettings, v string) bool {
	s.ShareReadCommitted = v == "read_committed"
	return s.ShareReadCommitted || v == "read_uncommitted"
}

// normalize validates the value of the named config and returns the form to store.
func (b configBounds) normalize(name, value string) (string, error) {
	i := slices.IndexFunc(configKeys, func(k configKey) bool { return k.Name == name })
	switch {
	case strings.HasPrefix(name, "errors.deadletterqueue."):
		return "", fmt.Errorf("%w: %.100s is not supported: rejected records become dead letters of their own topic; see queen.dead.letters.enable",
			queentype.ErrInvalidConfig, name)
	case i < 0:
		return "", fmt.Errorf("%w: unknown group config name: %.100s", queentype.ErrInvalidConfig, name)
	}
	return b.apply(configKeys[i]).normalize(value)
}

func (k configKey) normalize(value string) (string, error) {
	v := strings.TrimSpace(value)
	valid := len(v) <= valueBytesMax
	switch k.Type {
	case "BOOLEAN":
		v = strings.ToLower(v)
	case "INT":
		n, err := strconv.Atoi(v)
		v, valid = strconv.Itoa(n), err == nil && k.low <= n && n <= k.high
	}
	if !valid || !k.parse(&queentype.GroupSettings{}, v) {
		return "", fmt.Errorf("%w: %s is %.100q, but must be %s", queentype.ErrInvalidConfig, k.Name, value, k.Values)
	}
	return v, nil
}

// isoDuration matches the unsigned ISO 8601 durations that java.time.Duration accepts.
var isoDuration = regexp.MustCompile(`^P(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:[.,]\d{0,9})?)S)?)?$`)

// resetAgeMax keeps an age from overflowing. It reaches back before any record's timestamp.
const resetAgeMax = 200 * 365 * 24 * time.Hour

func parseOffsetReset(s *queentype.GroupSettings, v string) (ok bool) {
	switch age, byDuration := strings.CutPrefix(v, "by_duration:"); {
	case v == "latest":
		s.ShareReset, ok = queentype.ResetLatest, true
	case v == "earliest":
		s.ShareReset, ok = queentype.ResetEarliest, true
	case byDuration:
		s.ShareReset = queentype.ResetByDuration
		s.ShareResetAge, ok = parseAge(strings.ToUpper(age))
	}
	return ok
}

func parseAge(v string) (time.Duration, bool) {
	parts := isoDuration.FindStringSubmatch(v)
	if parts == nil || v == "P" || strings.HasSuffix(v, "T") {
		return 0, false
	}
	var total float64
	for i, unit := range []time.Duration{24 * time.Hour, time.Hour, time.Minute, time.Second} {
		n, _ := strconv.ParseFloat(strings.Replace(parts[i+1], ",", ".", 1), 64) // 0 for an absent part
		total += n * float64(unit)
	}
	return time.Duration(min(total, float64(resetAgeMax))), true
}

// settingsOf applies stored values to the defaults. It skips names and values that it does
// not understand, which a newer broker may have stored.
func settingsOf(values map[string]string) queentype.GroupSettings {
	var s queentype.GroupSettings
	for _, k := range configKeys {
		if v, ok := values[k.Name]; ok && k.parse(&s, v) {
			continue
		}
		if !k.listenerDefault {
			k.parse(&s, k.Default)
		}
	}
	return s
}
