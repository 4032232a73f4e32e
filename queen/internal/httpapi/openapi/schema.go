package openapi

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/invopop/jsonschema"

	"queenmq/queen/api"
)

// A schema is given as a Go value, whose type is reflected, or as one of the following types.
type (
	// ref is the name of a component.
	ref string
	// raw is a schema in JSON.
	raw string
	// oneOf and anyOf list alternative schemas.
	oneOf []any
	anyOf []any
	// explained is a schema with a description.
	explained struct {
		about string
		of    any
	}
	// value is a type with a jsonschema tag and a description, like a field without a struct.
	value struct {
		of         any
		tag, about string
	}
	// view adapts a struct that serves several bodies. Its lists have JSON names that are separated
	// by spaces. A name such as partitions.offset reaches into a nested object or its array.
	view struct {
		of                          any
		without, required, optional string
		exactlyOne                  []string // groups of fields of which a body has exactly one
	}
)

// generator makes schemas, and collects the mistakes in their sources.
type generator struct {
	comments map[string]string
	names    map[reflect.Type]string // the structs that are components
	mistakes []error
}

func (g *generator) fail(format string, args ...any) {
	g.mistakes = append(g.mistakes, fmt.Errorf(format, args...))
}

func refTo(name string) *jsonschema.Schema {
	return &jsonschema.Schema{Ref: "#/components/schemas/" + name}
}

// schema returns the schema of v, which is a reference if its type is a component.
func (g *generator) schema(v any) *jsonschema.Schema {
	if name := g.names[reflect.TypeOf(v)]; name != "" {
		return refTo(name)
	}
	return g.define(v)
}

// define returns the schema of v itself, even if its type is a component.
func (g *generator) define(v any) *jsonschema.Schema {
	switch v := v.(type) {
	case ref:
		return refTo(string(v))
	case raw:
		s, d := &jsonschema.Schema{}, json.NewDecoder(strings.NewReader(string(v)))
		d.UseNumber()
		if err := d.Decode(&s.Extras); err != nil {
			g.fail("%s: %w", v, err)
		}
		return s
	case oneOf:
		return &jsonschema.Schema{OneOf: g.each(v)}
	case anyOf:
		return &jsonschema.Schema{AnyOf: g.each(v)}
	case explained:
		s := g.define(v.of)
		s.Description = v.about
		return s
	case view:
		return g.view(v)
	case value:
		field := reflect.StructField{Name: "V", Type: reflect.TypeOf(v.of), Tag: reflect.StructTag(fmt.Sprintf("jsonschema:%q", v.tag))}
		s := g.object(reflect.StructOf([]reflect.StructField{field})).Properties.Value("V")
		s.Description = v.about
		return s
	}
	if t := reflect.TypeOf(v); t.Kind() == reflect.Struct {
		return g.object(t)
	}
	return g.define(value{of: v})
}

func (g *generator) each(list []any) (schemas []*jsonschema.Schema) {
	for _, v := range list {
		schemas = append(schemas, g.schema(v))
	}
	return schemas
}

// object returns the schema of a struct. Nested structs are written in place, unless they are components.
func (g *generator) object(t reflect.Type) *jsonschema.Schema {
	entered := false
	r := jsonschema.Reflector{Anonymous: true, DoNotReference: true, LookupComment: g.comment}
	r.Mapper = func(inner reflect.Type) *jsonschema.Schema {
		switch {
		case !entered: // t itself
			entered = true
		case inner == reflect.TypeFor[api.Time]():
			return refTo("Time")
		case inner == reflect.TypeFor[[]byte]():
			return refTo("Base64")
		case inner == reflect.TypeFor[TxOperation]():
			return g.define(oneOf{TxPush{}, TxPushOne{}, TxAck{}})
		case g.names[inner] != "":
			return refTo(g.names[inner])
		case inner.Kind() == reflect.Struct:
			return g.object(inner)
		}
		return nil
	}
	s := r.ReflectFromType(t)
	s.Version, s.Required = "", nil
	fields := jsonFields(t)
	for p := s.Properties.Oldest(); p != nil; p = p.Next() {
		f := fields[p.Key]
		tag := strings.Split(f.Tag.Get("jsonschema"), ",")
		omitted := strings.Contains(f.Tag.Get("json"), ",omit")
		if slices.Contains(tag, "required") || !omitted && !slices.Contains(tag, "optional") {
			s.Required = append(s.Required, p.Key)
		}
		null := slices.Contains(tag, "null") || f.Type.Kind() == reflect.Pointer && !omitted && !slices.Contains(tag, "notnull")
		p.Value = g.refine(p.Value, tag, null)
	}
	return s
}

// jsonFields returns the fields of a struct by JSON name. As in the library, the last of a name wins.
func jsonFields(t reflect.Type) map[string]reflect.StructField {
	fields := map[string]reflect.StructField{}
	for f := range t.Fields() {
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		if f.Anonymous || options == "inline" {
			maps.Copy(fields, jsonFields(f.Type))
		} else {
			fields[cmp.Or(name, f.Name)] = f
		}
	}
	return fields
}

// refine applies the keywords that this package adds to the tags.
func (g *generator) refine(s *jsonschema.Schema, tag []string, null bool) *jsonschema.Schema {
	about := s.Description
	var others []*jsonschema.Schema
	for _, setting := range tag {
		switch keyword, v, _ := strings.Cut(setting, "="); keyword {
		case "ref":
			s = refTo(v)
		case "or":
			others = append(others, refTo(v))
		case "items":
			s.Items = refTo(v)
		case "const":
			s.Const = v
			if s.Type == "boolean" {
				s.Const = v == "true"
			}
		case "types":
			setTypes(cmp.Or(s.Items, s.AdditionalProperties, s), strings.Split(v, ";")...)
		case "", "required", "optional", "null", "notnull":
		case "enum", "default", "format", "pattern", "minimum", "maximum", "minLength", "maxLength", "minItems", "maxItems":
		default: // the library would ignore it
			g.fail("the tag %q has the unknown keyword %s", strings.Join(tag, ","), keyword)
		}
	}
	s.Description = ""
	switch {
	case !null:
	case s.Type == "" || s.Type == "object" || s.Const != nil:
		others = append(others, &jsonschema.Schema{Type: "null"})
	default:
		setTypes(s, s.Type, "null")
		if s.Enum != nil {
			s.Enum = append(s.Enum, nil)
		}
	}
	if others != nil {
		byDefault := s.Default
		s.Default = nil
		s = &jsonschema.Schema{OneOf: append([]*jsonschema.Schema{s}, others...), Default: byDefault}
	}
	s.Description = about
	return s
}

// setTypes gives a schema several types, for which the library has no field.
func setTypes(s *jsonschema.Schema, types ...string) {
	s.Type, s.Extras = "", map[string]any{"type": types}
}

// comment returns the description of a field, or of the type if field is empty.
func (g *generator) comment(t reflect.Type, field string) string {
	name := t.PkgPath() + "." + t.Name()
	text := g.comments[name+"."+field]
	if field == "" {
		_, text, _ = strings.Cut(g.comments[name], "\n\n")
	} else if first := t.Field(0); text == "" && first.Anonymous { // the field may replace an embedded one
		return g.comment(first.Type, field)
	}
	return strings.Join(strings.Fields(text), " ")
}

func (g *generator) view(v view) *jsonschema.Schema {
	s := g.define(v.of)
	// change calls f with each field of a list and its object, after making the field optional.
	change := func(list string, f func(object *jsonschema.Schema, name string)) {
		for path := range strings.FieldsSeq(list) {
			object, name := s, path
			if outer, inner, nested := strings.Cut(path, "."); nested {
				object, name = s.Properties.Value(outer), inner
			}
			if object != nil && object.Items != nil {
				object = object.Items
			}
			if object == nil || object.Properties == nil || object.Properties.Value(name) == nil {
				g.fail("%T has no field %s", v.of, path)
				continue
			}
			object.Required = slices.DeleteFunc(object.Required, func(n string) bool { return n == name })
			f(object, name)
		}
	}
	change(v.without, func(object *jsonschema.Schema, name string) { object.Properties.Delete(name) })
	change(v.optional, func(*jsonschema.Schema, string) {})
	change(v.required, func(object *jsonschema.Schema, name string) { object.Required = append(object.Required, name) })
	object := cmp.Or(s.Items, s)
	for _, group := range v.exactlyOne {
		choice := object
		if len(v.exactlyOne) > 1 {
			choice = &jsonschema.Schema{}
			object.AllOf = append(object.AllOf, choice)
		}
		change(group, func(_ *jsonschema.Schema, name string) {
			choice.OneOf = append(choice.OneOf, &jsonschema.Schema{Required: []string{name}})
		})
	}
	return s
}
