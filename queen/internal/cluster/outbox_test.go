package cluster

import (
	"slices"
	"testing"

	"queenmq/queen/internal/health"
	"queenmq/store"
)

// Each letter is a broker: serving, degraded, or an embedded engine, which exchanges no reports.
func TestSomeBrokerAlwaysDrainsTheOutbox(t *testing.T) {
	states := map[rune]health.State{'s': health.Serving, 'd': health.Degraded, 'e': health.Serving}
	for brokers, want := range map[string][]int{"sss": {0}, "dss": {1}, "dds": {2}, "ddd": {0}, "des": {0}, "dse": {0, 1}, "eds": {0}} {
		var got []int
		for self, kind := range brokers {
			var others []store.BrokerRow
			peers := map[int32]health.Peer{}
			for id, other := range brokers {
				if id == self {
					continue
				}
				others = append(others, store.BrokerRow{ID: int32(id)})
				if kind != 'e' && other != 'e' {
					peers[int32(id)] = health.Peer{Report: health.Report{State: states[other], RoundTrip: 1}}
				}
			}
			if drainsOutbox(int32(self), states[kind], others, peers) {
				got = append(got, self)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: %v drain, want %v", brokers, got, want)
		}
	}
}
