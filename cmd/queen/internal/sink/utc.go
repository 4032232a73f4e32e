package sink

import "context"

// utcCast returns the casts that convert text to UTC in a session of that time zone, or "" unless the column would ignore a zone.
func (c *column) utcCast() string {
	switch {
	case c.Output == "timestamp_out" && c.Array:
		return "::timestamptz[]::timestamp[]"
	case c.Output == "timestamp_out":
		return "::timestamptz::timestamp"
	case c.Output == "time_out" && !c.Array:
		return "::timetz AT TIME ZONE 'UTC'"
	}
	return ""
}

// prepare converts the zoned cells of records to UTC. PostgreSQL does that, so it works for every way to write a time. It needs a
// transaction of its own, because defaults and triggers must run in the role's time zone.
func (t *table) prepare(ctx context.Context, db *database, records []*record) error {
	var byColumn map[int][]*cell
	for _, r := range records {
		for i := range r.cells {
			if c := &r.cells[i]; c.zoned {
				if byColumn == nil {
					byColumn = map[int][]*cell{}
				}
				byColumn[c.column] = append(byColumn[c.column], c)
			}
		}
	}
	if byColumn == nil {
		return nil
	}
	statements := []statement{{sql: "SELECT set_config('TimeZone', 'UTC', true), set_config('DateStyle', 'ISO', true)"}}
	var cells []*cell
	for column, zoned := range byColumn {
		a := newTextArray(len(zoned), 0)
		for n, c := range zoned {
			a.set(n, c.text)
		}
		statements = append(statements, statement{"SELECT unnest($1::text[])" + t.Columns[column].utcCast(), [][]byte{a.b}})
		cells = append(cells, zoned...)
	}
	results, err := db.read(ctx, statements...)
	if err != nil {
		return err
	}
	for _, result := range results[1:] {
		for _, row := range result.Rows {
			cells[0].text, cells[0].zoned = row[0], false
			cells = cells[1:]
		}
	}
	return nil
}
