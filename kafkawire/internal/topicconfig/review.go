package topicconfig

import (
	"strings"

	"queenmq/queen/admin"
)

// Review reports whether a config of another cluster's topic can be copied. There is a note if the
// config was chosen on the source and does nothing here. A value that would matter and is invalid
// is an error, because the default could delete records that the source keeps.
func Review(source admin.SourceConfig) (copied bool, note string, err error) {
	c := byName(source.Name)
	if c == nil {
		if source.Explicit {
			note = "Not copied: there is no such config."
		}
		return false, note, nil
	}
	v, err := c.validate(source.Value)
	valid, noEffect := err == nil, strings.HasPrefix(c.Doc, "No effect")
	switch {
	case (noEffect || c.unlisted) && !valid:
		return false, "Not copied: the value is not valid here, and would have no effect.", nil
	case noEffect && (source.Explicit || v != c.Default):
		return true, c.Doc, nil
	}
	return valid, "", err
}
