package store

import (
	"context"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/jackc/pgx/v5"

	"queenmq/store/internal/connpool"
)

// engineLine is the line of a statement that lets [Query] run it, such as
// "-- Engine: poll on the write pool, to subscribe a group."
var engineLine = regexp.MustCompile(`(?m)^-- Engine: (read|write|poll|optional) on the (read|write|admin|heartbeat) pool, to (.+)\.$`)

// Query returns a function that runs a statement of the directory query. It is for Queen's engine only:
// the names, parameters and results of the statements may change in any release.
//
// The statement's header has a line "-- Engine: KIND on the POOL pool, to ACTION." ACTION names the call in
// errors. POOL is read, write, admin or heartbeat, and KIND is one of these:
//
//	read      changes nothing
//	write     returns once the synchronous standby has all that the call wrote or read
//	poll      like write, but a call that changes nothing does not wait for the standby
//	optional  returns one row, or none if the server denies a system function or view that it uses
//
// The name all_queen_tables stands for the names of Queen's tables, separated by commas.
//
// Args is a struct with one exported field per parameter: QueueID for @queue_id. A result of one column is
// scanned into Row, and a result of several into Row's fields of the same names. A Row of struct{} ignores
// the columns.
//
// Query panics if the statement does not fit. Use it to initialize a package variable, so that this happens
// at startup.
func Query[Args, Row any](name string) func(context.Context, *DB, Args) ([]Row, error) {
	return queryOf[Args, Row](findStatement(name))
}

func queryOf[Args, Row any](s *namedStatement) func(context.Context, *DB, Args) ([]Row, error) {
	header := engineLine.FindStringSubmatch(s.text)
	if header == nil {
		panic("BUG: statement " + s.name + ` has no line "-- Engine: KIND on the POOL pool, to ACTION."`)
	}
	kind, pool, action := header[1], header[2], header[3]
	run, fields := pollRows[Row], s.fieldsIn(reflect.TypeFor[Args]())
	switch kind {
	case "read":
		run = readRows[Row]
	case "write":
		run = writeRows[Row]
	case "optional":
		run = optionalRow[Row]
	}
	text := sync.OnceValue(func() string { return withTableNames(s.text) })
	return func(ctx context.Context, db *DB, args Args) ([]Row, error) {
		values, from := make([]any, len(fields)), reflect.ValueOf(args)
		for i, field := range fields {
			values[i] = from.Field(field).Interface()
		}
		return run(ctx, db, db.laneNamed(pool), action, scanColumns[Row], text(), values...)
	}
}

// withTableNames expands all_queen_tables. That parses the migrations, so it must not run at startup.
func withTableNames(sql string) string {
	const placeholder = "all_queen_tables"
	if !strings.Contains(sql, placeholder) {
		return sql
	}
	return strings.ReplaceAll(sql, placeholder, strings.Join(tableNames(), ","))
}

// fieldsIn returns, for each parameter of the statement, the index of its field in a struct.
func (s *namedStatement) fieldsIn(args reflect.Type) []int {
	if args.Kind() != reflect.Struct || args.NumField() != len(s.params) {
		panic(fmt.Sprintf("BUG: statement %s needs a struct with the fields %v, but got %v", s.name, s.params, args))
	}
	all, fields := slices.Collect(args.Fields()), make([]int, len(s.params))
	for i, param := range s.params {
		fields[i] = slices.IndexFunc(all, func(f reflect.StructField) bool {
			return f.IsExported() && strings.EqualFold(f.Name, strings.ReplaceAll(param, "_", ""))
		})
		if fields[i] < 0 {
			panic(fmt.Sprintf("BUG: %v has no exported field for @%s of statement %s", args, param, s.name))
		}
	}
	return fields
}

func (db *DB) laneNamed(name string) *connpool.Lane {
	switch name {
	case "read":
		return db.read
	case "write":
		return db.write
	case "heartbeat":
		return db.heartbeat
	default:
		return db.admin
	}
}

// scanColumns scans a row as [Query] describes.
func scanColumns[Row any](row pgx.CollectableRow) (none Row, err error) {
	switch {
	case reflect.TypeFor[Row]() == reflect.TypeFor[struct{}]():
		return none, nil
	case len(row.FieldDescriptions()) == 1:
		return pgx.RowTo[Row](row)
	default:
		return pgx.RowToStructByName[Row](row)
	}
}
