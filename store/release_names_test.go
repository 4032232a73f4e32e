package store_test

import (
	"testing"

	"queenmq/store"
)

func TestOlderBrokersAreNamedByTheirRelease(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ version, function, want string }{
		{"1bac6ca", "append_1", "0.1.0"},
		{"devel", "append_1", "0.1.0"},
		{"c8842a8f8", "feature_level=3", "0.2.0"},
		{"devel", "feature_level=3", "0.2.0"},
		{"", "feature_level=3", "0.2.0"},
		{"c8842a8-dirty", "feature_level=3", "c8842a8-dirty"},
		{"v7-acme", "feature_level=3", "v7-acme"},
		{"1", "append_1", "1"},
		{"devel", "feature_level=4", "devel"},
		{"0.3.0", "feature_level=4", "0.3.0"},
	} {
		if got := (store.BrokerRow{Version: c.version, Functions: []string{c.function}}).Release(); got != c.want {
			t.Errorf("version %q with %s is shown as %q, want %q", c.version, c.function, got, c.want)
		}
	}
}
