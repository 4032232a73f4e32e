package sink

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"unicode"
	"unicode/utf8"
)

// The columns that take a part of the record itself, and no field.
const (
	keyColumn       = "_key"
	valueColumn     = "_value"
	partitionColumn = "_partition"
	offsetColumn    = "_offset"
	timestampColumn = "_timestamp"
	headersColumn   = "_headers"
)

var recordColumns = []string{keyColumn, valueColumn, partitionColumn, offsetColumn, timestampColumn, headersColumn}

// description is the result of table.sql and of function.sql. The facts about a table include its partitions.
type description struct {
	OID      uint32
	Name     string // qualified and quoted; empty if it does not exist
	Kind     string // pg_class.relkind or pg_proc.prokind
	Unlogged bool
	Columns  []column

	PrimaryKey  string // the constraint's quoted name, if ON CONFLICT can use it
	ExactKeys   bool   // equal primary keys cannot differ, as citext and numeric can
	Selectable  bool
	RowSecurity bool // policies apply to the role
	Deletable   bool // they may let the role delete a row

	InsertTriggers bool
	ChangeTriggers bool // for UPDATE or DELETE
	ColumnTriggers bool // for UPDATE OF columns
	Referenced     bool // by a foreign key
	// LateEffects means that an update can have checks or effects at the end of its statement: by a trigger that is not BEFORE each
	// row or not volatile, by a deferrable unique column, or by a foreign key to a column outside the primary key.
	LateEffects bool
	ReadsRows   bool // a rule, a foreign key, or a function in a default or a check may depend on the table's other rows
	Constrained bool // more than NOT NULL and the primary key can refuse a row

	text string // the JSON that it was read from
}

// table is the destination of --table. Its lists hold indexes of Columns.
type table struct {
	*description
	cfg    *Config
	fields map[string]int // the columns that can take a field, by name
	folded map[string]int // the same by the result of fold; -1 if several columns have it
	parts  []int          // the recordColumns that it has
	keys   []int          // the primary key, if records can give it
	// keyFields lists those of keys that take a field.
	keyFields []int
	// keepsValue and keepsKey say that the table has valueColumn and keyColumn.
	keepsValue, keepsKey bool
	// takesAnyBytes means that valueColumn is a bytea, and that each other column has a default.
	takesAnyBytes bool
}

func newTable(cfg *Config, d *description) (destination, error) {
	switch {
	case d.Name == "":
		return nil, fmt.Errorf("the table %s does not exist in Queen's database, or not in the role's search_path. "+
			`As in SQL, a name with capital letters needs quotes: --table '"Order"'`, cfg.Table)
	case d.Kind == "f":
		return nil, setupError{fmt.Errorf("%s is a foreign table; %s", d.Name, sameDatabase)}
	case d.Kind != "r" && d.Kind != "p":
		return nil, setupError{fmt.Errorf("%s is not a table; to write to a view, use --function", d.Name)}
	case d.Unlogged:
		return nil, setupError{fmt.Errorf("%s is unlogged, or has an unlogged or foreign partition. A crash could lose rows while the group's offsets stay, so use ALTER TABLE … SET LOGGED", d.Name)}
	}
	t := &table{description: d, cfg: cfg, fields: map[string]int{}, folded: map[string]int{}}
	needsField := false
	for i := range d.Columns {
		switch c := &d.Columns[i]; {
		case !slices.Contains(recordColumns, c.Name):
			t.addField(i)
			needsField = needsField || !c.hasDefault()
		case !c.Generated && c.Identity != "a":
			t.parts = append(t.parts, i)
			t.keepsValue, t.keepsKey = t.keepsValue || c.Name == valueColumn, t.keepsKey || c.Name == keyColumn
			t.takesAnyBytes = t.takesAnyBytes || c.Name == valueColumn && c.isBytea()
		}
	}
	t.takesAnyBytes = t.takesAnyBytes && !needsField
	if err := cmp.Or(t.findKeys(), t.setUnits()); err != nil {
		return nil, setupError{err}
	}
	return t, nil
}

func (t *table) addField(i int) {
	name := t.Columns[i].Name
	t.fields[name] = i
	folded := string(fold(nil, []byte(name)))
	if _, taken := t.folded[folded]; taken {
		i = -1
	}
	t.folded[folded] = i
}

// findKeys sets keys and keyFields. Without --upsert, a primary key that stands for a record and not for a row is left out.
func (t *table) findKeys() error {
	for i, c := range t.Columns {
		isPart := slices.Contains(recordColumns, c.Name)
		switch {
		case !c.Key:
			continue
		case c.Generated && t.cfg.Upsert:
			return fmt.Errorf("--upsert needs a primary key that the records give, but column %q of %s is GENERATED ALWAYS from an expression", c.Name, t.Name)
		case c.Generated || isPart && c.Name != keyColumn && !t.cfg.Upsert:
			t.keys, t.keyFields = nil, nil
			return nil
		case !isPart:
			t.keyFields = append(t.keyFields, i)
		}
		t.keys = append(t.keys, i)
	}
	if t.cfg.Upsert && len(t.keys) == 0 {
		return fmt.Errorf("--upsert needs a primary key, and %s has none", t.Name)
	}
	return nil
}

// setUnits applies --epoch.
func (t *table) setUnits() error {
	for i := range t.Columns {
		t.Columns[i].unit = t.cfg.Epoch[""]
	}
	for _, name := range slices.Sorted(maps.Keys(t.cfg.Epoch)) {
		switch i, found := t.fields[name]; {
		case name == "":
		case !found || t.Columns[i].timeKind() == 0:
			return fmt.Errorf("--epoch names %q, but %s has no such column for a date, a time or an interval", name, t.Name)
		default:
			t.Columns[i].unit = t.cfg.Epoch[name]
		}
	}
	return nil
}

// columnFor finds a field's column. PostgreSQL folds a name without quotes to lower case, so orderId also fits orderid.
// Otherwise it fits order_id loosely: a field with a better name has precedence.
func (t *table) columnFor(field []byte) (column int, loose, found bool) {
	if i, found := t.fields[string(field)]; found {
		return i, false, true
	}
	var buffer [64]byte
	if i, found := t.fields[string(appendLower(buffer[:0], field))]; found {
		return i, false, true
	}
	i, found := t.folded[string(fold(buffer[:0], field))]
	return i, true, found && i >= 0
}

func (t *table) hasField(name string) bool {
	_, found := t.fields[name]
	return found
}

// fold appends a name in lower case and without the underscores between its words. Leading ones stay, because _id is not id.
func fold(b, name []byte) []byte {
	words := bytes.TrimLeft(name, "_")
	b = append(b, name[:len(name)-len(words)]...)
	for word := range bytes.SplitSeq(words, []byte("_")) {
		b = appendLower(b, word)
	}
	return b
}

func appendLower(b, name []byte) []byte {
	for _, r := range string(name) {
		b = utf8.AppendRune(b, unicode.ToLower(r))
	}
	return b
}

// hasKey reports whether a converted record has all columns of the primary key.
func (t *table) hasKey(r *record) bool {
	return len(t.keys) > 0 && !slices.ContainsFunc(t.keys, func(i int) bool { return !r.has(i) })
}

// statements returns statements for many records at once if they give the same rows as each record alone, and otherwise a loop.
// Such a statement can fail where the loop would not, so it is not used for an upsert after a refusal.
func (t *table) statements(records []*record, afterRefusal bool) []statement {
	g := t.groupOf(records)
	if g.insertsAtOnce() {
		return []statement{g.insertAll()}
	}
	if !afterRefusal {
		if statements := g.upsertAtOnce(); statements != nil {
			return statements
		}
	}
	return t.loop(records)
}
