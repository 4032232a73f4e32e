//go:build long

package soak

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// tolerance is how much a series may rise from one quarter of the run to the next: by a fraction
// of its value, plus an amount that covers the granularity of small values.
type tolerance struct {
	fraction, amount float64
	outliers         int // the percentage of a quarter's samples that is ignored at each end
}

// band is the range of a quarter of a series, without outliers.
type band struct{ low, high float64 }

// quarter returns the band of quarter q, from 1 to 4, of at least four evenly spaced samples.
func (tol tolerance) quarter(series []float64, q int) band {
	part := series[len(series)*(q-1)/4 : len(series)*q/4]
	return band{percentile(part, tol.outliers), percentile(part, 100-tol.outliers)}
}

func percentile(values []float64, p int) float64 {
	return slices.Sorted(slices.Values(values))[min(len(values)*p/100, len(values)-1)]
}

// grows reports whether both ends of the band rose by more than the tolerance from the third quarter
// to the last. The first half is the warm-up. A leak lifts both ends. A burst or a single step lifts
// one, and a sawtooth with a period of up to a quarter lifts neither.
func (tol tolerance) grows(series []float64) bool {
	rose := func(from, to float64) bool { return to > from*(1+tol.fraction)+tol.amount }
	third, last := tol.quarter(series, 3), tol.quarter(series, 4)
	return rose(third.low, last.low) && rose(third.high, last.high)
}

func TestGrowthIsToldFromLevellingOff(t *testing.T) {
	t.Parallel()
	const samples = 360
	tol := tolerance{fraction: 0.05, amount: 10, outliers: 2}
	noise := rand.New(rand.NewPCG(1, 2))
	for _, c := range []struct {
		name  string
		grows bool
		at    func(i int) int
	}{
		{"zero", false, func(int) int { return 0 }},
		{"flat", false, func(int) int { return 1000 }},
		{"noisy", false, func(int) int { return 1000 + noise.IntN(500) }},
		{"falling", false, func(i int) int { return 1000 - i }},
		{"fills during the first half", false, func(i int) int { return 10 * min(i, samples/2) }},
		{"sawtooth", false, func(i int) int { return 100 * (i % 60) }},
		{"sawtooth with a period of a quarter", false, func(i int) int { return 100 * ((i + 20) % 90) }},
		{"one step in the third quarter", false, func(i int) int { return 1000 + 1000*(i/225) }},
		{"burst at the end", false, func(i int) int { return 1000 + 5000*(i/340) }},
		{"rises within the allowed amount", false, func(i int) int { return i / 20 }},
		{"linear", true, func(i int) int { return i }},
		{"linear above a large base", true, func(i int) int { return 3000 + 3*i }},
		{"linear with noise", true, func(i int) int { return 5*i + noise.IntN(500) }},
		{"begins at half time", true, func(i int) int { return 1000 + 5*max(0, i-samples/2) }},
		{"staircase", true, func(i int) int { return 100 * (i / 60) }},
		{"rising sawtooth", true, func(i int) int { return 20*(i%60) + 5*i }},
	} {
		series := make([]float64, samples)
		for i := range series {
			series[i] = float64(c.at(i))
		}
		if got := tol.grows(series); got != c.grows {
			t.Errorf("%s: grows is %v, want %v; the last quarters are %v and %v", c.name, got, c.grows, tol.quarter(series, 3), tol.quarter(series, 4))
		}
	}
}
