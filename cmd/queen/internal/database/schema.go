package database

import (
	"cmp"

	"queenmq/store"
)

// Schema is a flag value that holds the name of one schema. Like [Location], it rejects an
// empty value.
type Schema string

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *Schema) UnmarshalText(b []byte) error {
	if err := store.CheckSchemaName(string(b)); err != nil {
		return err
	}
	*s = Schema(b)
	return nil
}

// Name returns the schema, or the default if the flag is not set.
func (s Schema) Name() string { return cmp.Or(string(s), store.DefaultSchema) }
