package rest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"reflect"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/google/uuid"

	"queenmq/queen/internal/registry"
)

// request is the input of a handler. A value that its route's path lacks is zero.
type request struct {
	ctx    context.Context
	broker Broker
	caller registry.Caller
	query  url.Values
	body   []byte

	subject     string
	version, id int32
	guid        uuid.UUID
}

// bind parses a segment of the path.
func (r *request) bind(name, value string) (err error) {
	number, notNumber := strconv.ParseInt(value, 10, 32)
	switch name {
	case "{subject}":
		r.subject, err = registry.SubjectName(value)
	case "{version}":
		r.version = int32(number)
		if strings.EqualFold(value, "latest") {
			r.version = registry.Latest
		} else if notNumber != nil || number < 1 && number != registry.Latest {
			return registry.Refuse(registry.CodeInvalidVersion, `the version %.50q must be a number from 1 to 2147483647, or "latest"`, value)
		}
	case "{id}":
		r.id = int32(number)
		if notNumber != nil {
			return registry.Refuse(registry.CodeNoSchema, "Schema %.50q not found; an id is a number of 31 bits", value)
		}
		if hint := r.query.Get("subject"); strings.HasPrefix(hint, ":.") && hint != ":.:" { // another context has other ids
			_, err = registry.SubjectName(hint)
		}
	case "{guid}":
		r.guid, err = uuid.Parse(value)
		if err != nil {
			return registry.Refuse(registry.CodeNoSchema, "Schema %.50q not found; a GUID is a UUID", value)
		}
	}
	return err
}

// flag reads a boolean parameter. Python's client writes True.
func (r *request) flag(name string) bool { return strings.EqualFold(r.query.Get(name), "true") }

// producer describes the client, for the message indexes of a Protobuf schema that it sends.
func (r *request) producer(header http.Header) registry.Producer {
	language, _, _ := strings.Cut(header.Get("Confluent-Client-Version"), "/")
	return registry.Producer{Language: language, Normalize: r.flag("normalize"), IsFile: r.flag("countMapEntries")}
}

// decode reads the body into a struct. It ignores unknown fields, because clients send those of newer registries.
func (r *request) decode(into any) error {
	if !utf8.Valid(r.body) {
		return registry.Refuse(http.StatusBadRequest, "the body is not UTF-8; convert the schema's file")
	}
	if hasTooManyTokens(r.body) {
		return registry.Refuse(registry.CodeTooLarge, "the body has more than %d JSON tokens; send the schema as one string, and shorten the lists", bodyTokensMax)
	}
	err := json.Unmarshal(r.body, into)
	if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && wrong.Field != "" {
		field := wrong.Field[strings.LastIndexByte(wrong.Field, '.')+1:]
		return registry.Refuse(http.StatusBadRequest, "the field %.100q must be %s, but has the JSON type %.50s", field, kindNames[wrong.Type.Kind()], wrong.Value)
	} else if ok {
		return registry.Refuse(http.StatusBadRequest, "the body must be a JSON object")
	} else if err != nil {
		return registry.Refuse(http.StatusBadRequest, "the body must be a JSON object: %.200s", err.Error())
	}
	return nil
}

var kindNames = map[reflect.Kind]string{
	reflect.String: "a string", reflect.Int32: "an integer of 31 bits", reflect.Bool: "true or false", reflect.Float64: "a smaller number",
	reflect.Slice: "an array", reflect.Map: "an object", reflect.Struct: "an object",
}

func hasTooManyTokens(body []byte) bool {
	if len(body) <= bodyTokensMax {
		return false
	}
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.UseNumber()
	for range bodyTokensMax + 1 {
		if _, err := decoder.Token(); err != nil {
			return false
		}
	}
	return true
}
