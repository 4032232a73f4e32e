package catalog

import (
	"encoding/json"
	"math"
	"slices"
	"time"
)

// Limits of a queue's sample.
const (
	keysPerWriter      = 64
	writersMax         = 16
	writersPerSoftware = 6 // so that a large fleet does not hide a client of another kind
	sampleLifetime     = time.Hour
)

// KeyWriter is a Kafka client, or one of the two kinds of pushes. Its texts come from the client.
type KeyWriter struct {
	ClientID string `json:"client,omitempty"`
	Software string `json:"software,omitempty"`
	Push     string `json:"push,omitempty"`
}

// The writers for HTTP, SQL and timers.
var (
	RoutedPushes = KeyWriter{Push: "routed"}
	NamedPushes  = KeyWriter{Push: "named"}
)

// placement says where a writer last put a key.
type placement struct {
	Key       uint64         `json:"k"` // a hash
	Partition int32          `json:"p"`
	Matches   partitionerSet `json:"m"`
	At        int64          `json:"t"`           // Unix seconds, by the database's clock
	Moves     int            `json:"v,omitempty"` // how often the key changed its partition in that exchange
}

// writerSample has a writer's placements, oldest first.
type writerSample struct {
	KeyWriter
	Keys []placement `json:"keys"`
}

// basis is the state of a queue within which placements can be compared.
type basis struct {
	Version int  `json:"version"`
	Count   int  `json:"count"`   // of a topic's partitions; 0 for named partitions
	Growing bool `json:"growing"` // clients may still use a former count
}

const sampleVersion = 1

// sample has the latest placements of a queue's writers, one for each writer and key.
type sample struct {
	basis
	Writers []writerSample `json:"writers"` // the most recent first
}

// decodeSample returns the stored sample, or an empty one if that has another basis or cannot be read.
func decodeSample(stored []byte, b basis) (s sample) {
	if err := json.Unmarshal(stored, &s); err != nil || s.basis != b {
		return sample{basis: b}
	}
	return s
}

// hasRoom reports whether the limits allow w beside the others.
func hasRoom(others []writerSample, w KeyWriter) bool {
	if w.Push != "" {
		return true
	}
	alike := 0
	for i := range others {
		if others[i].Software == w.Software && others[i].Push == "" {
			alike++
		}
	}
	return len(others) < writersMax && alike < writersPerSoftware
}

// merge adds new placements, and drops those that are outdated or exceed a limit.
func (s *sample) merge(fresh []writerSample, now time.Time) {
	for _, f := range fresh {
		w := writerSample{KeyWriter: f.KeyWriter}
		if i := slices.IndexFunc(s.Writers, func(o writerSample) bool { return o.KeyWriter == f.KeyWriter }); i >= 0 {
			w = s.Writers[i]
			s.Writers = slices.Delete(s.Writers, i, i+1)
		}
		w.Keys = s.mergeKeys(unexpired(w.Keys, now), f.Keys, now)
		s.Writers = slices.Insert(s.Writers, 0, w)
	}
	var kept []writerSample
	for _, w := range s.Writers {
		w.Keys = unexpired(w.Keys, now)
		if len(w.Keys) > 0 && hasRoom(kept, w.KeyWriter) {
			kept = append(kept, w)
		}
	}
	s.Writers = kept
}

func unexpired(keys []placement, now time.Time) []placement {
	return slices.DeleteFunc(keys, func(p placement) bool { return now.Sub(time.Unix(p.At, 0)) >= sampleLifetime })
}

func (s *sample) mergeKeys(keys, fresh []placement, now time.Time) []placement {
	moves := map[uint64]int{}
	for _, p := range fresh {
		p.At, p.Moves = now.Unix(), moves[p.Key]
		if i := slices.IndexFunc(keys, func(o placement) bool { return o.Key == p.Key }); i >= 0 {
			if keys[i].Partition != p.Partition {
				p.Moves++
			}
			keys = slices.Delete(keys, i, i+1)
		}
		keys, moves[p.Key] = append(keys, p), p.Moves
	}
	if current := common(fresh); current != 0 && s.conclusive(len(moves)) { // the writer may have a new setting
		keys = slices.DeleteFunc(keys, func(p placement) bool { return p.Matches&current == 0 })
	}
	return keys[max(0, len(keys)-keysPerWriter):]
}

// conclusive reports whether that many keys match a partitioner by chance less than once in a million times.
func (s *sample) conclusive(keys int) bool {
	return s.Count > 1 && float64(keys)*math.Log2(float64(s.Count)) >= 20
}

// common returns the partitioners that match all placements.
func common(keys []placement) partitionerSet {
	set := anyPartitioner
	for _, p := range keys {
		set &= p.Matches
	}
	return set
}

// unmatched returns the placements that none of the partitioners matches.
func unmatched(keys []placement, set partitionerSet) []placement {
	return slices.DeleteFunc(slices.Clone(keys), func(p placement) bool { return p.Matches&set != 0 })
}
