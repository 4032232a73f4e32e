package broker

import (
	"strconv"

	"queenmq/queen/internal/registry"
	"queenmq/queen/internal/registry/format"
	"queenmq/queen/internal/storagelimit"
	"queenmq/queen/internal/timer"
	"queenmq/queen/queentype"
	"queenmq/store"
)

// The functions of this file apply the engine's rules to the rows of a [store.UpgradePreview], for queen doctor.
// They are for Queen's own packages, and may change in any release.

// DefaultStorageLimit returns the limit that a broker without --max-storage chooses for tables of a size.
func DefaultStorageLimit(tableBytes int64) int64 {
	return max(storagelimit.DefaultBytesMin, 2*tableBytes)
}

// TopicOfSubject returns the topic whose ACLs apply to a subject, unless the subject is shared.
func TopicOfSubject(subject string) (topic string, shared bool) { return registry.TopicOf(subject) }

// RefusesTimer reports whether the timer of the finding "timer ids" cannot be scheduled again.
func RefusesTimer(t store.Touched) bool {
	window, err := strconv.Atoi(t.Others[1])
	if err != nil { // its first firing creates the queue
		window = queentype.DefaultDedupWindowSeconds
	}
	return timer.RefusesFixedID([]byte(t.Others[0]), window)
}

// RefusesNextVersion reports whether a subject of the finding "Protobuf" gets no new version with the same
// nested messages, from a serializer in a language. An empty language stands for any client.
func RefusesNextVersion(t store.Touched, language string) bool {
	in := format.Input{Text: t.Items[0], Accepted: true}
	for i := 0; i < len(t.Others); i += 2 {
		in.References = append(in.References, format.Reference{Name: t.Others[i], Text: t.Others[i+1]})
	}
	return registry.Producer{Language: language}.RefusesLike(t.Name, in)
}
