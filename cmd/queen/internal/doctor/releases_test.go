package doctor

import (
	"testing"

	"queenmq/store"
)

func TestSchemaNamesBrokersOfOtherReleases(t *testing.T) {
	t.Parallel()
	f := &facts{flags: &Command{}, version: "0.3.0", db: &store.Diagnosis{Brokers: []store.BrokerRow{
		{ID: 1, Version: "0.3.0"}, {ID: 2, Version: "devel", Functions: []string{"feature_level=3"}},
	}}}
	want(t, checkSchema, f, statusOK, "up to date; broker 2 runs 0.2.0")
}
