package avro

import (
	"slices"

	library "github.com/twmb/avro"
)

// setLogical sets the logical type for decoders. An attribute that the type lacks is taken from fallback.
// The specification says to ignore an invalid logical type.
func (t *Type) setLogical(fallback map[string]any) {
	attribute := func(key string) any {
		if value := t.properties[key]; value != nil {
			return value
		}
		return fallback[key]
	}
	node := library.SchemaNode{Type: t.Kind, Size: t.Size}
	node.LogicalType, _ = attribute("logicalType").(string)
	if node.LogicalType == "decimal" {
		node.Precision = naturalNumber(attribute("precision"))
		if scale := attribute("scale"); scale != nil {
			node.Scale = naturalNumber(scale)
		}
	}
	if node.LogicalType != "" && node.OkLogicalType() {
		t.Logical, t.Scale = node.LogicalType, node.Scale
	}
}

// applyLogical handles a logical type that is written on the field, which is a common mistake. It applies to
// the type, or to the first branch that is not null. It never changes a type that the field only names.
func (f *Field) applyLogical() {
	if f.properties["logicalType"] == nil {
		return
	}
	t := f.Type
	if i := slices.IndexFunc(t.Branches, func(branch *Type) bool { return branch.Kind != "null" }); i >= 0 {
		t = t.Branches[i]
	}
	t.setLogical(f.properties)
}

// setConnect keeps the attributes with which Kafka Connect's converters describe a type.
func (t *Type) setConnect() {
	t.ConnectName, _ = t.properties["connect.name"].(string)
	if parameters, ok := t.properties["connect.parameters"].(map[string]any); ok {
		t.ConnectParameters = map[string]string{}
		for name, value := range parameters {
			t.ConnectParameters[name], _ = value.(string)
		}
	}
}
