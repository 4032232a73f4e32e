package registry

import (
	"queenmq/queen/internal/registry/format"
	"queenmq/queen/internal/registry/protobuf"
)

// RefusesLike reports whether the producer gets no new version whose maps and nested messages stand as in a stored Protobuf schema.
func (p Producer) RefusesLike(subject string, stored format.Input) bool {
	parsed, err := format.WithAnyVersions(stored, protobuf.Parse)
	return err == nil && p.requireOneIndex(subject, protobuf.NumberingOf(parsed)) != nil
}
