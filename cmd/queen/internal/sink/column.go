package sink

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"regexp"
	"strings"
	"time"
)

// column is a column of the table, as table.sql describes it. For an array, Output and Category are those of its elements.
type column struct {
	Name      string
	Type      string // in SQL
	Collation string // in SQL; empty if the type has none
	Array     bool
	Output    string // the output function, which a domain shares with its base type
	Category  string // pg_type.typcategory
	Default   string // in SQL; empty if there is none
	Identity  bool
	Generated bool
	Updatable bool
	Key       bool // it belongs to the primary key
}

func (c *column) isJSON() bool  { return c.Output == "jsonb_out" || c.Output == "json_out" }
func (c *column) isBytea() bool { return c.Output == "byteaout" }
func (c *column) isTime() bool  { return c.Category == "D" || c.Category == "T" }

func (c *column) isInteger() bool {
	return c.Output == "int8out" || c.Output == "int4out" || c.Output == "int2out"
}

// isNumbered reports whether the column's default comes from a sequence.
func (c *column) isNumbered() bool { return c.Identity || strings.HasPrefix(c.Default, "nextval(") }

// keptOnUpdate reports whether an update leaves the column as it is, if the record has no value for it.
func (c *column) keptOnUpdate() bool { return !c.Updatable || c.isNumbered() }

// cast returns what follows "::" to convert text for the column. Keys must compare as they do in the table.
func (c *column) cast() string {
	if c.Key && c.Collation != "" {
		return c.Type + " COLLATE " + c.Collation
	}
	return c.Type
}

// text returns PostgreSQL's input for a JSON value, or nil for NULL. A number keeps its digits.
func (c *column) text(value []byte) ([]byte, error) {
	switch {
	case c.Array && value[0] == '[':
		return c.appendArray(nil, value, 1)
	case c.Array && value[0] == '"': // an array as PostgreSQL writes it
		return unquote(value), nil
	}
	return c.element(value)
}

// yearLast matches a JSON string such as "01/02/2026", which PostgreSQL reads by the session's DateStyle.
var yearLast = regexp.MustCompile(`^" *\d\d?[-/.]\d\d?[-/.]`)

func (c *column) element(value []byte) ([]byte, error) {
	switch first := value[0]; {
	case first == 'n':
		return nil, nil
	case c.isJSON():
		return value, nil
	case c.isBytea():
		return c.bytea(value)
	case c.Category == "D" && yearLast.Match(value):
		return nil, badRecord("column %q takes a date as YYYY-MM-DD. In %.40s, the day or the month could be first", c.Name, value)
	case first == '"' && c.Output == "timestamp_out":
		return inUTC(unquote(value)), nil
	case first == '"':
		return unquote(value), nil
	case c.isTime(): // PostgreSQL would read 120000 as noon
		return nil, badRecord("column %q takes a time as a string in ISO 8601. The unit of %.40s is not known", c.Name, value)
	case c.isInteger(): // Python and Java write a whole floating-point number as 6.0
		return bytes.TrimSuffix(value, []byte(".0")), nil
	}
	return value, nil
}

// inUTC converts a time with an offset, which PostgreSQL would ignore for a column without a time zone.
func inUTC(text []byte) []byte {
	if !bytes.ContainsAny(text[min(len(text), len(time.DateOnly)):], "+-") {
		return text
	}
	for _, zone := range []string{"Z07:00", "Z0700", "Z07"} {
		if at, err := time.Parse("2006-01-02T15:04:05"+zone, strings.Replace(string(text), " ", "T", 1)); err == nil {
			return at.UTC().AppendFormat(nil, time.RFC3339Nano)
		}
	}
	return text
}

// bytea reads base64, which is how JSON, the decoder and Go write bytes. It also takes the form of PostgreSQL's to_json.
func (c *column) bytea(value []byte) ([]byte, error) {
	if value[0] == '"' {
		text := unquote(value)
		if bytes.HasPrefix(text, []byte(`\x`)) {
			return text, nil
		}
		if raw, err := base64.StdEncoding.AppendDecode([]byte{}, text); err == nil {
			return byteaText(raw), nil
		}
	}
	return nil, badRecord("column %q takes bytes as a string in base64, which %.40s is not", c.Name, value)
}

func byteaText(raw []byte) []byte {
	if raw == nil {
		return nil
	}
	return hex.AppendEncode([]byte(`\x`), raw)
}

// dimensionsMax is PostgreSQL's limit for an array.
const dimensionsMax = 6

// appendArray appends a JSON array as an array literal. An array within it is another dimension, unless the elements are JSON.
func (c *column) appendArray(b, array []byte, depth int) ([]byte, error) {
	b = append(b, '{')
	err := new(scratch).members(array, func(_, value []byte) (err error) {
		if b[len(b)-1] != '{' {
			b = append(b, ',')
		}
		if value[0] == '[' && !c.isJSON() {
			if depth == dimensionsMax {
				return badRecord("column %q takes an array of at most %d dimensions", c.Name, dimensionsMax)
			}
			b, err = c.appendArray(b, value, depth+1)
			return err
		}
		text, err := c.element(value)
		b = appendElement(b, text)
		return err
	})
	return append(b, '}'), err
}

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
