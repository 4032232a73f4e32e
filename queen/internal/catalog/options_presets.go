package catalog

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"queenmq/queen/queentype"
)

// PresetJobs names the options of a job queue.
const PresetJobs = "jobs"

// presets holds the values of each preset by the options' HTTP names.
var presets = map[string]map[string]any{
	// A job that keeps failing is tried 25 times in about 12 hours.
	PresetJobs: {
		"order": queentype.OrderNone, "deleteCompleted": true, "retryLimit": 24, "maxDeliveries": 25,
		"retryDelay": 1000, "retryBackoff": 2.0, "retryDelayMax": 3_600_000, "retryJitter": 20,
	},
}

// ApplyPreset adds the values of a preset to a patch, for the options that it does not set yet.
func ApplyPreset(p *queentype.OptionsPatch, name string) error {
	values, known := presets[name]
	if !known {
		return fmt.Errorf("%w: there is no preset %.40q; use %s", queentype.ErrInvalidConfig, name, strings.Join(slices.Sorted(maps.Keys(presets)), " or "))
	}
	given := *p
	// A preset's limits must not cancel the values that the patch does set.
	if limit, _ := values["maxDeliveries"].(int); p.RetryLimit != nil && p.MaxDeliveries == nil {
		p.MaxDeliveries = new(min(max(limit, *p.RetryLimit+1), queentype.RetryLimitMax))
	}
	if limit, _ := values["retryDelayMax"].(int); p.RetryDelayMs != nil && p.RetryDelayMaxMs == nil {
		p.RetryDelayMaxMs = new(max(int64(limit), *p.RetryDelayMs))
	}
	p.Preset, p.FromPreset = name, nil
	for _, o := range queentype.Options {
		value, inPreset := values[o.Name]
		if !inPreset || o.In(&given) {
			continue
		}
		p.FromPreset = append(p.FromPreset, o.Field)
		if !o.In(p) {
			o.Set(p, value)
		}
	}
	return nil
}
