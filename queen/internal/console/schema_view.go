package console

import (
	"strings"

	"queenmq/queen/internal/registry"
)

// schemaShownBytes limits the text of a schema or of a difference on a page. The download has the whole schema.
const schemaShownBytes = 128 << 10

var schemaFormats = map[string]struct{ name, extension string }{
	registry.Avro:       {"Avro", ".avsc"},
	registry.Protobuf:   {"Protobuf", ".proto"},
	registry.JSONSchema: {"JSON Schema", ".json"},
}

// schemaView is a version as plain text, which the templates escape. It has either Source or Diff.
type schemaView struct {
	*registry.Version
	Format      string
	Source      string
	Truncated   bool
	Annotations string // the metadata and the rules
	From        int32  // the version that Diff starts from
	Diff        *lineDiff
}

// viewSchema compares v with from, unless that is nil.
func viewSchema(from, v *registry.Version) *schemaView {
	view := &schemaView{Version: v, Format: schemaFormats[v.Type].name, Annotations: excerpt([]byte(annotations(v)), schemaShownBytes)}
	if from != nil {
		view.From, view.Diff = from.Number, diffLines(comparedText(from), comparedText(v))
		return view
	}
	text := indentSchema(v)
	view.Source, view.Truncated = strings.ToValidUTF8(text[:min(len(text), schemaShownBytes)], ""), len(text) > schemaShownBytes
	return view
}

func indentSchema(v *registry.Version) string {
	if v.Type == registry.Protobuf {
		return indentProtobuf(v.Text)
	}
	return indentJSON(v.Text)
}

// comparedText has everything in which two versions can differ, in a layout that does not depend on the author's.
func comparedText(v *registry.Version) string {
	layOut := indentJSON
	if v.Type == registry.Protobuf {
		layOut = layOutProtobuf
	}
	return layOut(v.Text) + "\n\n" + labeledJSON("schemaType", v.Type) + labeledJSON("references", v.References) + annotations(v)
}

func annotations(v *registry.Version) string {
	return labeledJSON("metadata", v.Metadata) + labeledJSON("ruleSet", v.RuleSet)
}

// labeledJSON returns whole lines, or nothing for a nil value.
func labeledJSON(label string, value any) string {
	text := string(registry.Encode(value))
	if text == "null" {
		return ""
	}
	return label + ": " + indentJSON(text) + "\n"
}
