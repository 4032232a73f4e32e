// Package openapi generates the OpenAPI document of the HTTP API. Only a test of httpapi imports it.
// That test writes httpapi/openapi.json, which the broker embeds.
//
// Schemas come from Go structs: those of queenmq/queen/api, and those in bodies.go for bodies that
// the server reads or writes by hand. A field is required unless its json tag has omitempty or
// omitzero, and a required pointer may be null. A field's comment is its description. A type's
// description is its comment without the first paragraph.
//
// A jsonschema tag takes these keywords of github.com/invopop/jsonschema:
//
//	enum default format pattern minimum maximum minLength maxLength minItems maxItems
//
// This package adds the following:
//
//	required, optional  the field must be present, or may be absent
//	null, notnull       the value may be null, or is never null
//	const=VALUE         the only value
//	ref=NAME            the value has a schema of the table in components.go
//	or=NAME             the value may have that schema instead
//	items=NAME          each element has that schema
//	types=A;B           the JSON types of the value, or of each element of an array or a map
package openapi
