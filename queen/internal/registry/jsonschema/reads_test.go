package jsonschema

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"queenmq/queen/internal/registry/format"
)

// expand replaces the abbreviations in the tests' schemas.
var expand = strings.NewReplacer(
	"STR", `{"type":"string"}`, "INT", `{"type":"integer"}`, "NULL", `{"type":"null"}`,
	"OBJ", `"type":"object","properties"`, "CLOSED", `"additionalProperties":false`,
	"D04", `"$schema":"`+draftURIs[draft4]+`"`, "D07", `"$schema":"`+draftURIs[draft7]+`"`,
	"D19", `"$schema":"`+draftURIs[draft2019]+`"`, "D20", `"$schema":"`+draftURIs[draft2020]+`"`,
).Replace

// input takes a schema, followed by references in the form " @name text".
func input(text string) format.Input {
	texts := strings.Split(expand(text), " @")
	var in format.Input
	in.Text, in.Accepted = strings.CutPrefix(texts[0], "accepted ")
	for _, reference := range texts[1:] {
		name, text, _ := strings.Cut(reference, " ")
		in.References = append(in.References, format.Reference{Name: name, Text: text})
	}
	return in
}

func parse(t *testing.T, text string) format.Schema {
	t.Helper()
	s, err := Parse(input(text))
	if err != nil {
		t.Fatalf("%.2000s: %v", text, err)
	}
	return s
}

// judge returns the problems as a text, which is empty for a compatible change.
func judge(t *testing.T, writer, reader string, check format.Check) string {
	t.Helper()
	parse(t, reader).Reads(parse(t, writer), &check)
	switch {
	case check.Exhausted():
		return "exhausted"
	case check.Problems == nil:
		return ""
	}
	return fmt.Sprint(check.Problems)
}

var edit = regexp.MustCompile(`«(.*?)→(.*?)»`)

// versions returns the old and the new schema of a text with edits in the form «old→new».
func versions(text string) (before, after string) {
	return edit.ReplaceAllString(text, "$1"), edit.ReplaceAllString(text, "$2")
}

// expect compares a text with a pattern. The empty pattern demands an empty text.
func expect(t *testing.T, what, got, want string) {
	t.Helper()
	if (got == "") != (want == "") || !regexp.MustCompile(want).MatchString(got) {
		t.Errorf("%s: got %.700q, want %q", what, got, want)
	}
}

const unjudged = "cannot be judged"

var changes = []struct{ name, schema, backward, forward string }{
	{"unpaired surrogates", `{"pattern":"«\uD800→\uDC00»"}`, "cannot be judged", "cannot be judged"},
	{"open: add", `{OBJ:{"a":STR«→,"b":INT»}}`, `\$\.b: only the new.*compatibilityPolicy.*LENIENT`, ""},
	{"open: remove", `{OBJ:{"a":STR«,"b":INT→»}}`, "", `\$\.b: only the old.*keep the property`},
	{"open: add untyped", `{OBJ:{«→"b":{"title":"B"}»}}`, "", ""},
	{"closed: add", `{OBJ:{"a":STR«→,"b":INT»},CLOSED}`, "", `\$\.b: .*remove the property`},
	{"closed: remove", `{OBJ:{"a":STR«,"b":INT→»},CLOSED}`, `\$\.b: .*keep the property`, ""},
	{"close", `{OBJ:{"a":STR}«→,CLOSED»}`, "additional properties", ""},
	{"require", `{OBJ:{"a":STR}«→,"required":["a"]»}`, `\$\.a: .*remove it from "required"`, ""},
	{"default: add required", `{D20,OBJ:{"a":STR«→,"b":{"default":"x","type":"string"}»},"required":["a"«→,"b"»],CLOSED}`, "", `\$\.b: .*remove the property`},
	{"default: require", `{OBJ:{"a":{"default":null}}«→,"required":["a"]»}`, "", ""},
	{"default: behind a reference", `{OBJ:{«}→"b":{"$ref":"#/$defs/b"}},"required":["b"]»,CLOSED,"$defs":{"b":{"default":1}}}`, "", `\$\.b`},
	{"default: of another property", `{OBJ:{"a":{"default":1},"b":INT}«→,"required":["a","b"]»}`, `^\[\$\.b: .*give it a default`, ""},
	{"default: open", `{OBJ:{«}→"b":{"type":"integer","default":1}},"required":["b"]»}`, "its object is open", ""},
	{"default: in an alternative", `{"oneOf":[{OBJ:{"k":{"const":0}},"required":["k"],CLOSED},{OBJ:{"k":{"const":1}«→,"b":{"default":1}»},"required":["k"«→,"b"»],CLOSED}]}`, "", "."},
	{"default: excludes nothing", `{"not":{OBJ:{"a":{"default":1}},"required":["a"]},OBJ:{"b":«STR→INT»}}`, `\$\.b`, `\$\.b`},
	{"lenient: add", `{OBJ:{"a":{"items":{"oneOf":[NULL,{OBJ:{«→"b":INT»}}]}}}}`, "", ""},
	{"lenient: close", `{OBJ:{"a":STR}«→,CLOSED»}`, "", ""},
	{"lenient: add required", `{OBJ:{«}→"b":INT},"required":["b"]»}`, "requires", ""},
	{"lenient: retype", `{OBJ:{"a":«STR→INT»}}`, "type string", "type integer"},
	{"lenient: map", `{"additionalProperties":STR,OBJ:{«→"b":INT»}}`, "type string", "type integer"},
	{"lenient: remove from closed", `{OBJ:{«"b":INT→»},CLOSED}`, "", ""},
	{"lenient: add to closed", `{OBJ:{"a":STR«→,"b":INT»},CLOSED}`, "", ""},
	{"lenient: add required to closed", `{OBJ:{«}→"b":INT},"required":["b"]»,CLOSED}`, "requires", ""},
	{"lenient: add default", `{OBJ:{«}→"b":{"type":"integer","default":1}},"required":["b"]»}`, "", ""},
	{"lenient: add default to closed", `{OBJ:{«}→"b":{"type":"integer","default":1}},"required":["b"]»,CLOSED}`, "", ""},
	{"lenient: add to unevaluated", `{D20,"allOf":[{OBJ:{"a":STR«→,"b":STR»}}],"unevaluatedProperties":false}`, "", ""},
	{"lenient: close a map", `{"additionalProperties":«STR→false»}`, "", ""},
	{"lenient: narrow", `{OBJ:{"a":INT}«→,"additionalProperties":STR»}`, "", ""},
	{"lenient: retype in closed alternatives", `{"oneOf":[{OBJ:{"a":«STR→INT»},"required":["a"],CLOSED},{OBJ:{"b":STR},"required":["b"],CLOSED}]}`, `\$\.[ab]`, `\$\.[ab]`},
	{"lenient: excludes nothing", `{"not":{"type":"object",CLOSED},OBJ:{"b":«STR→INT»}}`, `\$\.b`, `\$\.b`},
	{"lenient: add to allOf", `{"allOf":[{OBJ:{"a":STR}},{OBJ:{«→"a":INT»}}]}`, `\$\.a`, ""},
	{"lenient: named by then", `{"if":true,"then":{OBJ:{"a":{OBJ:{"b":STR}}}},OBJ:{"a":{OBJ:{«→"b":INT»}}}}`, `\$\.a\.b`, ""},
	{"lenient: add alternative", `{"oneOf":[{OBJ:{"a":STR},"required":["a"]}«→,{OBJ:{"b":STR},"required":["b"]}»]}`, "", "requires"},

	{"pydantic: optional", `{OBJ:{"a":«STR→{"anyOf":[STR,NULL],"default":null}»}}`, "", `\$\.a: the new schema allows the type null.*do not`},
	{"pydantic: enum", `{"$defs":{"C":{"enum":["r"«→,"g"»],"type":"string"}},OBJ:{"c":{"$ref":"#/$defs/C"}}}`, "", `\$\.c: .*value "g"`},
	{"pydantic: tuple", `{"type":"array","prefixItems":[STR,{"type":"«integer→number»"}],"maxItems":2}`, "", `\$\[1\]: .*number`},
	{"pydantic: first tuple", `{OBJ:{"d":{"format":"date"}«→,"t":{"prefixItems":[STR]}»},CLOSED}`, "", `^\[\$\.t:`},
	{"pydantic: tagged union", `{"oneOf":[«→{OBJ:{"k":{"const":0}},"required":["k"]},»{OBJ:{"k":{"const":1}},"required":["k"]},{OBJ:{"k":{"const":2}},"required":["k"]}]}`, "", `\$\.k: .*value 0`},
	{"zod: bounds", `{D07,"type":"integer",«"exclusiveMinimum":0→"minimum":1»,"maximum":«9→10»}`, "", `^[^;]*; keep maximum 9]`},
	{"zod: nullable", `«{"type":["string","null"]}→{"anyOf":[STR,NULL]}»`, "", ""},
	{"zod: optional", `«{"anyOf":[{"not":{}},STR]}→STR»`, "", ""},
	{"zod: record", `{"type":"object",«→"propertyNames":STR,»"additionalProperties":INT}`, "", ""},
	{"zod: lookahead", `{"pattern":"^(?!\\.)a","format":"email","maxLength":«5→6»}`, "", "maxLength 5"},
	{"invopop: rename and add", `{D20,"$id":"https://example.com/«a→b»","$ref":"#/$defs/«A→B»","$defs":{"«A→B»":{OBJ:{"next":{"$ref":"#/$defs/«A→B»"}«→,"b":INT»},CLOSED}}}`, "", `\$\.b`},
	{"jackson: add", `{D07,OBJ:{"a":{"oneOf":[NULL,{"$ref":"#/definitions/A"}]}},CLOSED,"definitions":{"A":{OBJ:{«→"zip":{"oneOf":[NULL,STR]}»},CLOSED}}}`, "", `\$\.a\.zip`},
	{"jackson: retype", `{"oneOf":[NULL,{OBJ:{"zip":«STR→INT»},"required":["zip"]}]}`, `^\[\$\.zip`, `^\[\$\.zip`},
	{"connect: optional", `{OBJ:{"a":«{"type":"integer","connect.type":"int32"}→{"connect.index":0,"oneOf":[NULL,{"type":"integer","connect.type":"int64"}]}»}}`, "", "null"},
	{"connect: overlapping union", `{"oneOf":[«→NULL,»INT,{"type":"number"},STR]}`, "", "null"},

	{"pattern", `{"pattern":"«a→b»"}`, "pattern " + unjudged + ".*NONE", unjudged},
	{"enum to pattern", `{"type":"string",«"enum":["ab"]→"pattern":"^a"»}`, "", "enum"},
	{"pattern that Go reads differently", `{"type":"string",«"enum":["a"]→"pattern":"\\Aa"»}`, unjudged, "enum"},
	{"unchanged patternProperties", `{"patternProperties":{"^(?!a)":STR},OBJ:{"a":INT},CLOSED«,"required":["a"]→»}`, "", "requires"},
	{"name that may match", `{"patternProperties":{"^(?!a)":STR},OBJ:{«→"b":INT»},CLOSED}`, `\$\.b`, unjudged},
	{"tuple to list", `{D20,«"prefixItems":[STR,INT],→»"items":STR}`, `\$\[1\]`, `\$\[1\]`},
	{"huge numbers", `{"maximum":«1→2»e999999999,"multipleOf":«1e999999999→2e-999999999»}`, "", "maximum.*multipleOf"},
	{"overlapping oneOf", `{"oneOf":[STR«→,{"maxLength":1}»]}`, "oneOf " + unjudged, "."},
	{"repeated branch", `{"«anyOf→oneOf»":[STR,STR]}`, "oneOf " + unjudged, ""},
	{"not", `{"not":{"enum":[1«,2→»]}}`, "", "not " + unjudged},
	{"then", `{"if":STR,"then":{"maxLength":«1→2»},"else":INT}`, "", "maxLength"},
	{"maxContains", `{D20,"contains":{"type":"«integer→number»"},"maxContains":1}`, unjudged, unjudged},
	{"unevaluated: add", `{D20,"allOf":[{OBJ:{"a":STR«→,"b":STR»}}],"unevaluatedProperties":false}`, "", `\$\.b`},
	{"unevaluated: branch", `{D20,"anyOf":[true,{OBJ:{"a":«STR→INT»}}],"unevaluatedProperties":false}`, unjudged, unjudged},
	{"unevaluated: unchanged", `{D20,OBJ:{"a":{"anyOf":[{"prefixItems":[STR]}],"unevaluatedItems":false}«,"b":STR→»}}`, "", `^\[\$\.b`},
	{"draft: contains", `{«D20→D19»,"contains":STR,"unevaluatedItems":false}`, unjudged, unjudged},
	{"draft: siblings", `{«D07→D20»,"$ref":"#/$defs/a","maxLength":1,"$defs":{"a":STR}}`, "maxLength", ""},
	{"siblings that some validators apply", `{D07,"$ref":"#/$defs/a","maxLength":«2→1»,"$defs":{"a":STR}}`, "maxLength", ""},
	{"two tuples", `{"items":[],"prefixItems":[STR],"maxItems":«1→2»}`, unjudged, "maxItems"},
	{"draft: tuple", `{«D07,"items":[STR],"additionalItems"→D20,"prefixItems":[STR],"items"»:false}`, "", ""},
	{"draft: exclusive", `{«D04,"minimum":1,"exclusiveMinimum":true→D07,"exclusiveMinimum":1»}`, "", ""},
	{"draft: integer", `{«D04→D07»,"type":"integer"}`, "", "draft 4"},
	{"draft: format", `{«D07→D20»,"format":"date"}`, "", `\$schema.*` + unjudged},
	{"dynamic: one target", `{D20,"$dynamicAnchor":"n","items":{"$dynamicRef":"#n"},"maxItems":«1→2»}`, "", "maxItems"},
	{"dynamic: two targets", `{D20,"$ref":"list","$defs":{"a":{"$dynamicAnchor":"n","type":"«string→null»"}}} @list {D20,"items":{"$dynamicRef":"#n"},"$defs":{"a":{"$dynamicAnchor":"n"}}}`, `\$dynamicRef.*` + unjudged, unjudged},
	{"changed reference", `{OBJ:{"a":{"$ref":"a.json"}}} @a.json {"maximum":«1→2»}`, "", `\$\.a: .*maximum`},
	{"unresolved reference", `accepted {"title":"«a→b»","items":{"$ref":"a.json"}}`, `\$\[\*\]: \$ref.*` + unjudged, unjudged},
	{"unchanged mistake", `accepted {"required":true,"maximum":«1→2»}`, "", "."},
	{"changed mistake", `accepted {"type":"«int→long»"}`, "invalid type.*" + unjudged, unjudged},
	{"endless reference", `«STR→{"$ref":"#"}»`, unjudged, "any type"},
	{"result of a failed assumption", `{OBJ:{"a":{"anyOf":[{"$ref":"#/$defs/x"}«→,{"type":"object"}»]},"b":{"$ref":"#/$defs/y"}},"$defs":{"x":{OBJ:{"y":{"$ref":"#/$defs/y","type":"object"«→,"maxProperties":1»}}},"y":{OBJ:{"x":{"$ref":"#/$defs/x"}}}},D20}`, `\$\.b\.x\.y`, "."},
	{"control characters", `{"required":[«→"\u001b[2J"»]}`, `\$\.\?\[2J`, ""},
}

func TestChangesGetTheirVerdictAndFix(t *testing.T) {
	for _, c := range changes {
		before, after := versions(c.schema)
		lenient := strings.HasPrefix(c.name, "lenient")
		expect(t, c.name+", backward", judge(t, before, after, format.Check{Lenient: lenient}), c.backward)
		expect(t, c.name+", forward", judge(t, after, before, format.Check{Lenient: lenient, Forward: true}), c.forward)
	}
}

func FuzzReads(f *testing.F) {
	for _, c := range changes {
		before, after := versions(c.schema)
		f.Add(before, after, false)
	}
	f.Fuzz(func(t *testing.T, before, after string, lenient bool) {
		writer, writerErr := Parse(input(before))
		reader, readerErr := Parse(input(after))
		if writerErr != nil || readerErr != nil {
			return
		}
		backward, forward := format.Check{Lenient: lenient}, format.Check{Lenient: lenient, Forward: true}
		reader.Reads(writer, &backward)
		reader.Reads(writer, &forward)
		if !backward.Exhausted() && (backward.Problems == nil) != (forward.Problems == nil) {
			t.Errorf("the wording changes the verdict: %v and %v", backward.Problems, forward.Problems)
		}
	})
}
