package groups

import (
	"errors"
	"strings"
	"testing"
	"time"

	"queenmq/queen/queentype"
)

func TestValuesAreChecked(t *testing.T) {
	t.Parallel()
	for name, values := range map[string]struct{ good, bad string }{
		"consumer.session.timeout.ms":      {"45000| 60000 ", "44999|60001|5e4||99999999999999999999"},
		"consumer.heartbeat.interval.ms":   {"5000|15000", "4999|15001"},
		"share.session.timeout.ms":         {"45000|60000", "44999|60001"},
		"share.heartbeat.interval.ms":      {"5000|15000", "4999|15001"},
		"share.record.lock.duration.ms":    {"15000|60000", "14999|60001"},
		"share.delivery.count.limit":       {"2|10", "1|11"},
		"share.partition.max.record.locks": {"100|4000", "99|4001"},
		"share.renew.acknowledge.enable":   {"TRUE|false", "1|"},
		"share.isolation.level":            {"read_committed|read_uncommitted", "committed|\x00"},
		"share.auto.offset.reset": {
			"latest|earliest|by_duration:PT0S|by_duration:p1d",
			"none|by_duration|by_duration:|by_duration:P|by_duration:P1DT|by_duration:-PT1H|by_duration:P1M",
		},
	} {
		for v := range strings.SplitSeq(values.good, "|") {
			if _, err := (configBounds{}).normalize(name, v); err != nil {
				t.Errorf("%s=%q: %v", name, v, err)
			}
		}
		for v := range strings.SplitSeq(values.bad, "|") {
			if _, err := (configBounds{}).normalize(name, v); !errors.Is(err, queentype.ErrInvalidConfig) || !strings.Contains(err.Error(), name) {
				t.Errorf("%s=%q: %v, want an error that names the config", name, v, err)
			}
		}
	}
}

func TestValuesBecomeSettings(t *testing.T) {
	t.Parallel()
	want := queentype.GroupSettings{ShareLockDuration: 30 * time.Second, ShareDeliveryLimit: 5, ShareLocksMax: 2000, ShareRenew: true, DeadLetters: true}
	unknown := settingsOf(map[string]string{"later": "1", "share.auto.offset.reset": "by_duration:x", "queen.dead.letters.enable": "some"})
	if settingsOf(nil) != want || unknown != want {
		t.Errorf("defaults %+v, and with unknown values %+v; want %+v", settingsOf(nil), unknown, want)
	}
	got := settingsOf(map[string]string{
		"consumer.session.timeout.ms": "46000", "consumer.heartbeat.interval.ms": "6000",
		"share.session.timeout.ms": "47000", "share.heartbeat.interval.ms": "7000",
		"share.auto.offset.reset": "by_duration:P1DT2H3M4,5S", "share.isolation.level": "read_committed",
		"share.record.lock.duration.ms": "16000", "share.delivery.count.limit": "3", "share.partition.max.record.locks": "101",
		"share.renew.acknowledge.enable": "false", "queen.dead.letters.enable": "false",
	})
	want = queentype.GroupSettings{
		ConsumerSession: 46 * time.Second, ConsumerHeartbeat: 6 * time.Second, ShareSession: 47 * time.Second, ShareHeartbeat: 7 * time.Second,
		ShareReset: queentype.ResetByDuration, ShareResetAge: 26*time.Hour + 3*time.Minute + 4500*time.Millisecond, ShareReadCommitted: true,
		ShareLockDuration: 16 * time.Second, ShareDeliveryLimit: 3, ShareLocksMax: 101,
	}
	if got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if age, _ := parseAge("P99999999999D"); age != resetAgeMax {
		t.Errorf("a huge age is %v, want %v", age, resetAgeMax)
	}
}
