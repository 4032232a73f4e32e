package registry

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/google/uuid"

	"queenmq/queen/internal/registry/avro"
	"queenmq/queen/internal/registry/format"
	"queenmq/queen/internal/registry/jsonschema"
	"queenmq/queen/internal/registry/protobuf"
)

var parsers = map[string]func(format.Input) (format.Schema, error){Avro: avro.Parse, Protobuf: protobuf.Parse, JSONSchema: jsonschema.Parse}

// Types lists the schema types.
func Types() []string { return slices.Sorted(maps.Keys(parsers)) }

// candidate is a schema from a client. Its Text is the one to store. A nil Metadata or RuleSet was omitted.
type candidate struct {
	source
	identity
}

type identity struct {
	content   uuid.UUID // a hash of the type and the canonical form, or of the text if it is invalid
	numbering protobuf.Numbering
	invalid   error // why it cannot be parsed
}

// prepare validates a client's schema. For accepted, see format.Input.
func (l loader) prepare(ctx context.Context, schema Schema, accepted bool) (*candidate, error) {
	c, err := l.prepareAny(ctx, schema, accepted)
	if err != nil {
		return nil, err
	}
	return c, c.invalid
}

// prepareAny also returns a schema that cannot be parsed, because another registry may have accepted it.
func (l loader) prepareAny(ctx context.Context, schema Schema, accepted bool) (*candidate, error) {
	schema.Type, schema.Text = cmp.Or(strings.ToUpper(schema.Type), Avro), strings.TrimPrefix(schema.Text, "\uFEFF")
	if err := schema.checkFields(); err != nil {
		return nil, err
	}
	src, err := l.load(ctx, schema, accepted)
	if err != nil {
		return nil, err
	}
	result, err := l.parseOnce(ctx, "identity", src, func() (parseResult, error) {
		parsed, err := src.parse()
		if err != nil {
			return parseResult{identity: identity{content: unparsedContent(src.Schema), invalid: err}}, nil //nolint:nilerr // the error is part of the result
		}
		text := strings.Clone(parsed.Text()) // it may be part of a larger buffer
		return parseResult{text, identity{content: hash(src.Type, parsed.Canonical()), numbering: protobuf.NumberingOf(parsed)}}, nil
	})
	if err != nil {
		return nil, err
	}
	c := &candidate{*src, result.identity}
	c.Text, c.bytes = cmp.Or(result.text, src.Text), c.bytes-len(schema.Text)
	return c, c.count(c.Text) // a printed descriptor can be longer
}

// unparsedContent is the content of a schema that was imported as it is.
func unparsedContent(s Schema) uuid.UUID { return hash("unparsed "+s.Type, []byte(s.Text)) }

func (s Schema) checkFields() error {
	switch {
	case parsers[s.Type] == nil:
		return Refuse(CodeInvalidSchema, "Invalid schema type %.50q; use one of %s", s.Type, strings.Join(Types(), ", "))
	case strings.TrimSpace(s.Text) == "":
		return Refuse(CodeInvalidSchema, `Empty schema; send its text as a string in the field "schema"`)
	case len(s.References) > format.ReferencesMax:
		return invalidSchema(s.Type, format.ErrTooManyReferences)
	case len(Encode(s.Metadata))+len(Encode(s.RuleSet)) > metadataBytesMax:
		return Refuse(CodeTooLarge, "the metadata and the rules are larger than %d KiB; shorten them", metadataBytesMax>>10)
	}
	for _, ref := range s.References {
		if ref.Name == "" || len(ref.Name) > format.NameBytesMax || strings.ContainsFunc(ref.Name, unicode.IsControl) {
			return Refuse(CodeInvalidSchema, "Invalid schema: the name %.200q of a reference must have 1 to %d bytes, without control characters", ref.Name, format.NameBytesMax)
		}
	}
	return nil
}

func (s *source) parse() (format.Schema, error) {
	parsed, err := format.WithAnyVersions(s.input, parsers[s.Type])
	if err != nil {
		return nil, invalidSchema(s.Type, err)
	}
	return parsed, nil
}

// steps is what loading and parsing a schema count toward format.StepsMax.
func (s *source) steps() int { return 200*(1+len(s.input.References)) + s.bytes/8 }

// Serialize replaces the text of a stored Protobuf schema with its descriptor in base64. It leaves other types alone.
func (c Caller) Serialize(ctx context.Context, v *Version) error {
	if v.Type != Protobuf {
		return nil
	}
	src, err := loader{Caller: c.asBroker()}.load(ctx, v.Schema, true) // the descriptor does not include its imports
	if err != nil {
		return err
	}
	result, err := c.parseOnce(ctx, "descriptor", src, func() (parseResult, error) {
		text, err := format.WithAnyVersions(src.input, protobuf.Serialized)
		if err != nil {
			return parseResult{}, invalidSchema(v.Type, err)
		}
		return parseResult{text: text}, nil
	})
	v.Text = result.text
	return err
}

// lookupKey finds the versions of a subject that may be this schema.
func (c *candidate) lookupKey(subject string) uuid.UUID { return hash(subject, c.content[:]) }

// fingerprint is equal for schemas that may share an id.
func (c *candidate) fingerprint() uuid.UUID {
	byName := slices.SortedStableFunc(slices.Values(c.resolved), func(a, b resolvedReference) int { return cmp.Compare(a.Name, b.Name) })
	return hash(c.content.String(), Encode([]any{byName, annotations(c.Metadata, c.RuleSet)}))
}

// annotations returns a text that is equal for equal metadata and rules.
func annotations(metadata *Metadata, rules map[string]any) string {
	return string(Encode(Schema{Metadata: metadata.orNil(), RuleSet: withoutDefaults(rules)}))
}

// withoutDefaults copies a rule set or a rule without its empty members, which some clients send and others omit.
func withoutDefaults(object map[string]any) map[string]any {
	kept := map[string]any{}
	for name, value := range object {
		list, isList := value.([]any)
		members, isObject := value.(map[string]any)
		if value == nil || value == false || value == "" || (isList || isObject) && len(list)+len(members) == 0 {
			continue
		}
		kept[name], list = value, slices.Clone(list)
		for i, item := range list {
			if rule, ok := item.(map[string]any); ok {
				list[i], kept[name] = withoutDefaults(rule), list
			}
		}
	}
	return kept
}

// hash returns a name-based UUID of version 8. Its results are stored, so its inputs must keep their encoding.
func hash(prefix string, data []byte) uuid.UUID {
	return uuid.NewHash(sha256.New(), uuid.Nil, slices.Concat([]byte(prefix), []byte{0}, data), 8)
}

// Encode returns the JSON of a value that JSON can hold. It does not escape HTML, which could make a schema six times as long.
func Encode(value any) []byte {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(value)
	return bytes.TrimSpace(text.Bytes())
}
