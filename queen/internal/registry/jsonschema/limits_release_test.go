//go:build release

package jsonschema

import (
	"fmt"
	"strings"
	"testing"

	"queenmq/queen/internal/registry/format"
)

func TestLargeChangesEndWithinTheLimits(t *testing.T) {
	const wider, narrower = `{"maximum":«1→2»}`, `{"maximum":«2→1»}`
	event := `{OBJ:{"type":{"const":%i},"a":STR,"b":INT,"c%i":STR},"required":["a","b","type"],CLOSED}`
	for name, c := range map[string]struct{ schema, want string }{
		"unchanged chain":     {chain(15_000, `{"items":NEXT}`, `{"title":"«a→b»"}`), ""},
		"changed chain":       {chain(15_000, `{"items":NEXT}`, wider), "nested comparisons"},
		"chain of references": {chain(20_000, `NEXT`, wider), "exhausted"},
		"shared definitions":  {chain(200, `{OBJ:{"a":NEXT,"b":NEXT}}`, wider), ""},
		"shared problems":     {chain(200, `{OBJ:{"a":NEXT,"b":NEXT}}`, narrower), "….*maximum"},
		"doubling allOf":      {chain(60, `{"allOf":[NEXT,NEXT]}`, narrower), "exhausted"},
		"doubling oneOf":      {chain(60, `{"oneOf":[NEXT,NEXT]}`, narrower), "exhausted"},
		"unchanged unions":    {`{"maximum":«1→2»,"allOf":[` + list(60, `{"anyOf":[{"required":["a%i"]},{"required":["b%i"]}]}`) + `]}`, ""},
		"many properties":     {`{OBJ:{` + list(15_000, `"%i":{"type":"«integer→number»"}`) + `},CLOSED}`, ""},
		"long enum":           {`{"enum":[«→"new",»` + list(100_000, `"%i"`) + `]}`, ""},
		"many events":         {`{"oneOf":[«→NULL,»` + list(100, event) + `]}`, ""},
		"all events change":   {`{"oneOf":[` + list(100, strings.Replace(event, `"a":`, `«→"z":STR,»"a":`, 1)) + `]}`, ""},
		"one event breaks":    {`{"oneOf":[` + list(100, event) + `,{OBJ:{"z":` + narrower + `},CLOSED}]}`, `\$\.z`},
		"event removed":       {`{"oneOf":[«` + strings.ReplaceAll(event, "%i", "-1") + `,→»` + list(100, event) + `]}`, "an alternative of oneOf"},
		"wide cycle":          {`«STR→{"allOf":[` + list(20_000, `{"$ref":"#"}`) + `]}»`, "nested comparisons"},
		"wide union":          {`{"oneOf":[` + list(20_000, `{"const":«→-»%i}`) + `]}`, "."},
		"wide overlap":        {`{"anyOf":[` + list(10_000, `{"pattern":"«a→b»%i"}`) + `]}`, "exhausted"},
		"many patterns":       {`{OBJ:{` + list(3000, `"%i":STR`) + `},"patternProperties":{` + list(3000, `"«a→b»%i":STR`) + `}}`, "exhausted"},
		"large patterns":      {`{"const":"a"«→,"allOf":[` + list(5000, `{"pattern":"a|(abcdefgh%i){1000}"}`) + `]»}`, "exhausted"},
	} {
		t.Run(name, func(t *testing.T) {
			before, after := versions(c.schema)
			capAllocation(t, 400, func() { expect(t, name, judge(t, before, after, format.Check{}), c.want) })
		})
	}
}

func TestLongUnionsCanChange(t *testing.T) {
	const constant = `{"const":"c%i","title":"C%i"}`
	const event = `{OBJ:{"api":{"const":1},"type":{"const":"c%i"}},"required":["api","type"],CLOSED}`
	for _, keyword := range []string{"oneOf", "anyOf"} {
		for branch, sizes := range map[string][]int{constant: {1000, 10_000}, `{"type":"integer","enum":[1%i1,1%i2]}`: {1000, 5000}, event: {1000, 3000}} {
			for _, size := range sizes {
				name := fmt.Sprintf("%s of %d times %s", keyword, size, branch)
				start, old, added := `{"`+keyword+`":[`, list(size, branch), strings.ReplaceAll(branch, "%i", "99999")
				before, after := start+old+`]}`, start+added+","+old+`]}`
				expect(t, name+", backward", judge(t, before, after, format.Check{}), "")
				expect(t, name+", forward", judge(t, after, before, format.Check{Forward: true}), "the new schema allows.*99999")
			}
		}
	}
	constants, names := `"oneOf":[`+list(10_000, constant), `"enum":[`+list(10_000, `"c%i"`)
	for name, c := range map[string]struct{ schema, want string }{
		"enum to oneOf":  {`{«` + names + `→` + constants + `,{"const":1}»]}`, ""},
		"oneOf to enum":  {`{«` + constants + `→` + names + `,1»]}`, ""},
		"beside a bound": {`{"maxLength":«8→9»,` + constants + `]}`, ""},
		"repeated":       {`{` + constants + `«→,{"const":"c7"}»]}`, "several alternatives"},
		"all events":     {`{"oneOf":[` + list(1000, strings.Replace(event, `"api":`, `«→"z":STR,»"api":`, 1)) + `]}`, ""},
		"overlapped":     {`{"oneOf":[` + list(100, constant) + `«→,STR»]}`, "several alternatives"},
	} {
		before, after := versions(c.schema)
		expect(t, name, judge(t, before, after, format.Check{}), c.want)
	}
}
