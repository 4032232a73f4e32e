package sink

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"time"
)

// column is a column of the table, as table.sql describes it. For an array, Output and Category are those of its elements.
type column struct {
	Name      string
	Type      string // in SQL, below any domain and without a length
	Declared  string // in SQL, as the table has it
	Modifier  int    // pg_attribute.atttypmod
	Domain    bool
	Collation string // in SQL; empty if the type has none
	Array     bool
	Output    string // the output function, which a domain shares with its base type
	Category  string // pg_type.typcategory
	Default   string // in SQL; empty if there is none
	Identity  string // pg_attribute.attidentity
	Generated bool   // from an expression
	NotNull   bool
	Updatable bool
	Key       bool   // it belongs to the primary key
	Equals    string // the primary key's operator for it, in SQL

	unit time.Duration // of bare numbers in a column of times; 0 if it is not stated
}

func (c *column) isJSON() bool  { return c.Output == "jsonb_out" || c.Output == "json_out" }
func (c *column) isBytea() bool { return c.Output == "byteaout" }

func (c *column) isInteger() bool {
	return c.Output == "int8out" || c.Output == "int4out" || c.Output == "int2out"
}

// timeKind returns 0 unless the column takes dates, times or intervals.
func (c *column) timeKind() timeKind {
	switch {
	case c.Category == "T":
		return aDuration
	case c.Category != "D":
		return 0
	case c.Output == "date_out":
		return aDate
	case c.Output == "time_out" || c.Output == "timetz_out":
		return aTimeOfDay
	}
	return anInstant
}

// hasDefault reports whether a row that omits the column can get a value.
func (c *column) hasDefault() bool { return c.Default != "" || c.Identity != "" || c.Generated }

// isNumbered reports whether the column's default comes from a sequence.
func (c *column) isNumbered() bool {
	return c.Identity != "" || strings.Contains(c.Default, "nextval(")
}

// isUpdated reports whether an update may name the column.
func (c *column) isUpdated() bool { return !c.Key && !c.Generated && c.Identity != "a" }

// isReset reports whether an update may return the column to its default, though the record has no value for it.
func (c *column) isReset() bool { return c.isUpdated() && c.Updatable && !c.isNumbered() }

// accepts reports whether a column that is no domain is sure to accept a text that converts to its Type.
func (c *column) accepts(text []byte) bool {
	const lengthWord = 4 // of a modifier
	switch {
	case text == nil:
		return !c.NotNull
	case c.Modifier < 0 || c.Type == c.Declared:
		return true
	}
	return !c.Array && (c.Output == "varcharout" || c.Output == "bpcharout") && len(text) <= c.Modifier-lengthWord
}

// cast returns what follows "::" to convert text for the column. Keys must compare as they do in the table.
func (c *column) cast() string {
	if c.Key && c.Collation != "" {
		return c.Type + " COLLATE " + c.Collation
	}
	return c.Type
}

// text returns PostgreSQL's input for a JSON value, or nil for NULL. It undoes the encodings of JSON, Connect and Debezium,
// and leaves the conversion to PostgreSQL. A number keeps its digits.
func (c *column) text(value []byte, from source) (text []byte, err error) {
	switch {
	case c.Array && value[0] == '[':
		text, err = c.appendArray(nil, value, from.field(nil), 1)
	case c.Array && isString(value): // an array as PostgreSQL writes it
		text = unquote(value)
	default:
		text, err = c.element(value, from)
	}
	if err != nil {
		return nil, badRecord("column %q: %w", c.Name, err)
	}
	return text, nil
}

func (c *column) element(value []byte, from source) ([]byte, error) {
	if value[0] == 'n' {
		return nil, nil
	}
	if c.isJSON() {
		return jsonInput(value, from)
	}
	if from.typ != nil && !c.isBytea() && (c.Category != "N" || !isNumber(value)) { // a column of numbers takes a time as its number
		text, err := logicalText(from.typ, value)
		if err != nil || text != nil && !c.isInteger() {
			return text, err
		} else if text != nil {
			return wholeNumber(text), nil
		}
	}
	switch {
	case c.Category == "N":
		return c.numberInput(value)
	case c.timeKind() == aDate && from.isUntyped() && isNumber(value): // in all of Debezium's modes
		return connectTime(aDate, day, value)
	case c.timeKind() != 0:
		return c.timeInput(value)
	case c.isBytea():
		return byteaInput(value)
	case c.Output == "point_out" && isObject(value):
		return pointInput(split(value))
	case c.Category == "V" && value[0] == 't': // Debezium writes bit(1) as a boolean
		return []byte("1"), nil
	case c.Category == "V" && value[0] == 'f':
		return []byte("0"), nil
	case c.Category == "V" && from.isUntyped():
		return bitsText(value, c.Modifier)
	case c.Output == "hstore_out":
		return hstoreInput(value), nil
	case isString(value):
		return unquote(value), nil
	}
	return value, nil
}

// jsonInput takes a string from Connect as the text of JSON, as the JDBC sinks do.
func jsonInput(value []byte, from source) ([]byte, error) {
	if !from.connect {
		return value, nil
	}
	if text, _ := logicalText(from.typ, value); text == nil && isString(value) {
		return unquote(value), nil
	}
	return appendPlainJSON(nil, from.typ, value, 0)
}

func (c *column) numberInput(value []byte) (text []byte, err error) {
	text = value
	switch {
	case isString(value):
		text = unquote(value)
		if infinite := infiniteNumbers[string(text)]; infinite != "" {
			text = []byte(infinite)
		}
	case isObject(value) && len(split(value)) == 2 && isNumber(split(value).get("scale")): // Debezium's decimal shows its scale even without a schema
		text, err = variableDecimalText(split(value))
	}
	if c.isInteger() {
		text = wholeNumber(text)
	}
	return text, err
}

// wholeNumber writes a whole number without a fraction or an exponent. Python writes 6.0, and Java 1.0E7. It returns any other text unchanged.
func wholeNumber(text []byte) []byte {
	if !bytes.ContainsAny(text, ".eE") {
		return text
	}
	if d, ok := parseNumber(text); ok && d.IsInteger() {
		return []byte(d.BigInt().String())
	}
	return text
}

// byteaInput reads base64, which is how JSON, the decoder and Go write bytes. It also takes the form of PostgreSQL's to_json.
func byteaInput(value []byte) ([]byte, error) {
	if bytes.HasPrefix(value, []byte(`"\\x`)) {
		return unquote(value), nil
	}
	raw, err := fromBase64(value)
	return byteaText(raw), err
}

func byteaText(raw []byte) []byte {
	if raw == nil {
		return nil
	}
	return hex.AppendEncode([]byte(`\x`), raw)
}

func pointInput(fields members) ([]byte, error) {
	x, y := fields.get("x"), fields.get("y")
	if x == nil || y == nil {
		return nil, errors.New("a point needs the fields x and y")
	}
	return fmt.Appendf(nil, "(%s,%s)", bytes.Trim(x, `"`), bytes.Trim(y, `"`)), nil
}

// hstoreInput takes an object, which Debezium puts in a string, or PostgreSQL's own format.
func hstoreInput(value []byte) []byte {
	if isString(value) {
		value = unquote(value)
	}
	if !isObject(value) || !isJSON(value) {
		return value
	}
	b := []byte{}
	for _, m := range split(bytes.TrimSpace(value)) {
		switch {
		case isNull(m.value):
			m.value = nil
		case isString(m.value):
			m.value = unquote(m.value)
		}
		b = append(appendElement(append(appendElement(b, m.name), "=>"...), m.value), ',')
	}
	return b[:max(len(b)-1, 0)]
}

// dimensionsMax is PostgreSQL's limit for an array.
const dimensionsMax = 6

// appendArray appends a JSON array as an array literal. An array within it is another dimension, unless the elements are JSON.
// elements is the source of the array's elements.
func (c *column) appendArray(b, array []byte, elements source, depth int) (_ []byte, err error) {
	if depth > dimensionsMax {
		return nil, fmt.Errorf("it takes an array of at most %d dimensions", dimensionsMax)
	}
	limit := len(b) + decodedBytesMax(array)
	b = append(b, '{')
	for i, m := range split(array) {
		if i > 0 {
			b = append(b, ',')
		}
		if m.value[0] == '[' && !c.isJSON() {
			b, err = c.appendArray(b, m.value, elements.field(nil), depth+1)
		} else {
			m.value, err = c.element(m.value, elements)
			b = appendElement(b, m.value)
		}
		if err != nil || len(b) > limit {
			return nil, cmp.Or(err, errGrowth)
		}
	}
	return append(b, '}'), nil
}

// appendElement appends an element of an array or of an hstore.
func appendElement(b, text []byte) []byte {
	if text == nil {
		return append(b, "NULL"...)
	}
	b = append(b, '"')
	for _, char := range text {
		if char == '"' || char == '\\' {
			b = append(b, '\\')
		}
		b = append(b, char)
	}
	return append(b, '"')
}
