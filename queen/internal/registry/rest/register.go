package rest

import (
	"encoding/base64"
	"regexp"

	"queenmq/queen/internal/registry"
)

// registration is the body of a request to register a schema.
type registration struct {
	registry.Version
	PropagateTags bool  `json:"propagateSchemaTags"`
	TagsToAdd     []any `json:"schemaTagsToAdd"`
	TagsToRemove  []any `json:"schemaTagsToRemove"`
}

// registered is the response. Java's serializers write with its schema, and run its rules.
type registered struct {
	registry.Schema
	GUID   string `json:"guid"`
	ID     int32  `json:"id"`
	Number int32  `json:"version"`
}

func register(r *request) (any, error) {
	var req registration
	if err := r.decode(&req); err != nil {
		return nil, err
	}
	req.Subject = r.subject
	if err := req.checkTags(r); err != nil {
		return nil, err
	}
	// Python's client hands the response to its deserializers, which cannot parse a .proto file.
	if _, err := base64.StdEncoding.DecodeString(req.Text); err == nil && req.Text != "" {
		r.query.Set("format", "serialized")
	}
	v, err := finder(func(r *request) (*registry.Version, error) { return r.caller.Register(r.ctx, req.Version) }).formatted(r)
	if err != nil {
		return nil, err
	}
	return registered{v.Schema, v.GUID, v.ID, v.Number}, nil
}

// inlineTags finds the tags in the text of a schema: a member in Avro and JSON Schema, and an option in Protobuf.
var inlineTags = regexp.MustCompile(`"confluent:tags"|confluent\.\w+_meta\)[^;]*\btags\b`)

// checkTags refuses a request to edit the tags in a schema's text. Rules select fields by their tags, so
// ignoring the request would leave those fields unprotected.
func (req *registration) checkTags(r *request) error {
	const fix = `write the tags in the schema, or list them in "metadata", which new versions inherit`
	if len(req.TagsToAdd)+len(req.TagsToRemove) > 0 {
		return registry.Refuse(registry.CodeInvalidSchema, "schemaTagsToAdd and schemaTagsToRemove are not supported; %s", fix)
	}
	if !req.PropagateTags || req.Text == "" || inlineTags.MatchString(req.Text) {
		return nil
	}
	latest, err := r.caller.Version(r.ctx, r.subject, registry.Latest, false)
	switch {
	case isMissing(err):
		return nil
	case err == nil && inlineTags.MatchString(latest.Text):
		return registry.Refuse(registry.CodeInvalidSchema, "the schema lacks the tags of version %d, and propagateSchemaTags is not supported; %s", latest.Number, fix)
	}
	return err
}
