// Package api defines the JSON bodies of Queen's HTTP API as Go structs. The server in
// queenmq/queen/internal/httpapi encodes them, and queenmq/queen/client decodes them. The routes are
// described in docs/http-api.md; the comments here omit their /api/v1 prefix.
//
// A nil pointer is null in JSON, or an absent field if its tag says omitempty. Partition ids and
// dead letter ids are strings in JSON, because some clients would round a large number.
//
// The broker's OpenAPI document is generated from these structs. That is what the jsonschema tags are
// for, and why the comment of a field uses JSON's names. A field that is absent has its zero value.
//
// Later versions add fields, so use field names in struct literals.
package api
