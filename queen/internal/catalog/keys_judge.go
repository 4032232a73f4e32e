package catalog

import "slices"

const (
	// scatteredMoves is how often a writer must move keys before it counts as ignoring them.
	scatteredMoves = 3
	// strayKeysMin keeps a custom partitioner that treats a few keys specially from being reported.
	strayKeysMin = 16
)

// profile is what a sample shows about one writer.
type profile struct {
	*writerSample
	uses partitionerSet // empty if no partitioner was recognized
	// mixed means that some clients with this id use murmur2, and others the partitioner in uses.
	mixed bool
}

// disagreement names the writer that should change. other is nil if it disagrees with itself.
type disagreement struct{ writer, other *profile }

func (s *sample) profileOf(w *writerSample) *profile {
	if w.KeyWriter == RoutedPushes && s.Count > 0 {
		return &profile{w, byMurmur2, false}
	}
	if set := common(w.Keys); set != 0 && s.conclusive(len(w.Keys)) {
		return &profile{w, set, false}
	}
	strays := unmatched(w.Keys, byMurmur2)
	if set := common(strays); set != 0 && s.conclusive(len(strays)) && s.conclusive(len(unmatched(w.Keys, set))) {
		return &profile{w, set, true}
	}
	return &profile{writerSample: w}
}

// judge returns at most one disagreement for each writer. It blames no writer that places keys as Queen does.
func (s *sample) judge(d KeyDependents) (found []disagreement) {
	// A key may have two partitions while clients learn of a new count, and in the compacted changelogs of
	// Kafka Streams. Then only two recognized partitioners are evidence.
	strict := !s.Growing && (d.Order || d.Deduplication)
	var all []*profile
	for i := range s.Writers {
		all = append(all, s.profileOf(&s.Writers[i]))
	}
	for _, w := range all {
		if w.KeyWriter == RoutedPushes || common(w.Keys)&byMurmur2 != 0 {
			continue
		}
		i := slices.IndexFunc(all, func(o *profile) bool {
			if w.uses != 0 && o.uses != 0 {
				return w.uses&o.uses == 0
			}
			return strict && o != w && (w.splitsAKeyWith(o) || w.straysFrom(o.uses))
		})
		switch {
		case i >= 0:
			found = append(found, disagreement{w, all[i]})
		case w.mixed, strict && s.Count > 0 && w.scatters(): // named partitions may each have keys of their own
			found = append(found, disagreement{w, nil})
		}
	}
	return found
}

func (w *profile) splitsAKeyWith(other *profile) bool {
	return slices.ContainsFunc(w.Keys, func(a placement) bool {
		return slices.ContainsFunc(other.Keys, func(b placement) bool { return a.Key == b.Key && a.Partition != b.Partition })
	})
}

func (w *profile) straysFrom(set partitionerSet) bool {
	return set != 0 && len(unmatched(w.Keys, set)) >= strayKeysMin
}

func (w *profile) scatters() bool {
	moves := 0
	for _, p := range w.Keys {
		moves += p.Moves
	}
	return w.uses == 0 && moves >= scatteredMoves
}
