package openapi

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"go/token"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/invopop/jsonschema"
)

// subject is a tag of the document, with its operations.
type subject struct {
	name, about string
	operations  []operation
}

// operation describes a route.
type operation struct {
	route, id      string
	summary, about string
	params         []param // a variable of the path may be left to pathParams
	request        body
	status         int // of a success, if it is not 200
	response       body
	noContent      string // what status 204 means, if the route has it
}

// body is a request or a response.
type body struct {
	of        any // its schema
	about     string
	mediaType string // if it is not JSON
	optional  bool   // a request may leave it out
	component string // its name, if it is one of the document's components
}

// param is a parameter in the path or the query.
type param struct {
	in, name  string
	value     value
	mandatory bool
	component string // its name, if it is one of the document's components
}

func query(name string, of any, tag, about string) param {
	return param{in: "query", name: name, value: value{of, tag, about}}
}

func inPath(name, tag, about string) param {
	return param{in: "path", name: name, value: value{"", tag, about}, mandatory: true}
}

func (p param) required() param {
	p.mandatory = true
	return p
}

func (p param) named(component string) param {
	p.component = component
	return p
}

type object = map[string]any

// document is the OpenAPI document while it is being generated.
type document struct {
	generator
	components map[string]object // by kind and name
}

// Generate returns the document, with an empty version. It reads the comments from the source, so
// the working directory must be that of httpapi. The caller gives the schemas of the queue options.
func Generate(optionSchemas map[string]json.RawMessage) ([]byte, error) {
	var source jsonschema.Reflector
	for _, dir := range []string{"../../api", "openapi"} {
		if err := source.AddGoComments("queenmq/queen/internal/httpapi", dir, jsonschema.WithFullComment()); err != nil {
			return nil, err
		}
	}
	d := document{generator{comments: source.CommentMap, names: componentNames()}, map[string]object{"securitySchemes": securitySchemes}}
	for name, v := range components {
		d.share("schemas", name, d.define(v))
	}
	for name, schema := range optionSchemas {
		d.share("schemas", name, schema)
	}
	var tags []object
	paths := map[string]object{}
	for _, s := range subjects {
		tags = append(tags, object{"name": s.name, "description": s.about})
		for _, op := range s.operations {
			method, path, _ := strings.Cut(op.route, " ")
			d.put(paths, path, strings.ToLower(method), d.operation(op, s.name))
		}
	}
	text, err := json.Marshal(struct {
		OpenAPI    string            `json:"openapi"`
		Info       object            `json:"info"`
		Tags       []object          `json:"tags"`
		Security   []object          `json:"security"`
		Paths      map[string]object `json:"paths"`
		Components map[string]object `json:"components"`
	}{"3.1.0", info, tags, security, paths, d.components})
	err = errors.Join(append(d.mistakes, err)...)
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	err = wrap(&out, text, "\n")
	return append(out.Bytes(), '\n'), err
}

// componentNames returns the name of each struct that is a component.
func componentNames() map[reflect.Type]string {
	names := map[reflect.Type]string{}
	for name, v := range components {
		if adapted, is := v.(view); is {
			v = adapted.of
		}
		if t := reflect.TypeOf(v); t.Kind() == reflect.Struct && token.IsExported(t.Name()) {
			names[t] = name
		}
	}
	return names
}

// put sets an entry of a table with two keys. It may be set again, but not to another value.
func (d *document) put(table map[string]object, group, name string, v any) {
	if table[group] == nil {
		table[group] = object{}
	}
	if earlier, twice := table[group][name]; twice && !reflect.DeepEqual(earlier, v) {
		d.fail("%s %s has two definitions", group, name)
	}
	table[group][name] = v
}

// share makes v a component and returns a reference to it. Without a name it returns v.
func (d *document) share(kind, name string, v any) any {
	if name == "" {
		return v
	}
	d.put(d.components, kind, name, v)
	return object{"$ref": "#/components/" + kind + "/" + name}
}

func described(o object, about string) object {
	if about != "" {
		o["description"] = about
	}
	return o
}

func (d *document) operation(op operation, tag string) object {
	responses := object{"default": d.response(failure), strconv.Itoa(cmp.Or(op.status, http.StatusOK)): d.response(op.response)}
	if op.noContent != "" {
		responses["204"] = object{"description": op.noContent}
	}
	o := described(object{"operationId": op.id, "tags": []string{tag}, "summary": op.summary, "responses": responses}, op.about)
	if params := d.parameters(op); params != nil {
		o["parameters"] = params
	}
	if b := op.request; b.of != nil {
		o["requestBody"] = d.share("requestBodies", b.component, described(object{"required": !b.optional, "content": d.content(b)}, b.about))
	}
	return o
}

func (d *document) response(b body) any {
	return d.share("responses", b.component, object{"description": cmp.Or(b.about, "The request succeeded."), "content": d.content(b)})
}

func (d *document) content(b body) object {
	return object{cmp.Or(b.mediaType, "application/json"): object{"schema": d.schema(b.of)}}
}

var pathVariable = regexp.MustCompile(`\{(\w+)\}`)

// parameters returns the variables of the path in their order, and then the query's parameters.
func (d *document) parameters(op operation) (list []any) {
	add := func(p param) {
		o := described(object{"name": p.name, "in": p.in, "schema": d.schema(value{of: p.value.of, tag: p.value.tag})}, p.value.about)
		if p.mandatory {
			o["required"] = true
		}
		list = append(list, d.share("parameters", p.component, o))
	}
	known := slices.Concat(op.params, pathParams)
	for _, variable := range pathVariable.FindAllStringSubmatch(op.route, -1) {
		i := slices.IndexFunc(known, func(p param) bool { return p.in == "path" && p.name == variable[1] })
		if i < 0 {
			d.fail("%s: describe %s with inPath", op.route, variable[0])
			continue
		}
		add(known[i])
	}
	for _, p := range op.params {
		if p.in == "query" {
			add(p)
		}
	}
	return list
}

// lineBytesMax is the length of the longest object or array that wrap leaves on one line.
const lineBytesMax = 300

// wrap writes compact JSON with a line for each member of a long object or array, so that its diffs
// are readable. Full indentation would double the size of the embedded file.
func wrap(out *bytes.Buffer, text []byte, newline string) error {
	if len(text) <= lineBytesMax || text[0] == '"' {
		out.Write(text)
		return nil
	}
	d := json.NewDecoder(bytes.NewReader(text))
	if _, err := d.Token(); err != nil {
		return err
	}
	for separator := text[0]; d.More(); separator = ',' {
		out.WriteString(string(separator) + newline + " ")
		var member json.RawMessage
		if text[0] == '{' {
			name, err := d.Token()
			if err != nil {
				return err
			}
			fmt.Fprintf(out, "%q:", name)
		}
		if err := d.Decode(&member); err != nil {
			return err
		}
		if err := wrap(out, member, newline+" "); err != nil {
			return err
		}
	}
	out.WriteString(newline + string(text[len(text)-1]))
	return nil
}
