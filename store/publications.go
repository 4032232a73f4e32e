package store

import (
	"context"
	"fmt"
	"strings"
	"sync"

	"github.com/jackc/pgx/v5"
)

var publicationsSQL = statement("publications")

// Publication is a publication for logical replication that covers tables of Queen.
type Publication struct {
	Name      string
	AllTables bool // it is FOR ALL TABLES
	Tables    int  // how many of Queen's tables it covers
}

// Warning describes the risk of the publication to the installation in schema, and how to remove it.
func (p Publication) Warning(schema string) (problem, fix string) {
	problem = fmt.Sprintf("publication %q covers %d of Queen's tables; a connector that writes their changes to Queen feeds itself until the disk is full", p.Name, p.Tables)
	sql := "ALTER PUBLICATION " + quote(p.Name) + " SET TABLE your_tables;"
	if p.AllTables { // its tables cannot be altered
		sql = "DROP PUBLICATION " + quote(p.Name) + "; CREATE PUBLICATION " + quote(p.Name) + " FOR TABLE your_tables;"
	}
	return problem, fmt.Sprintf("unless it copies Queen to another server, give Debezium a table.include.list without Queen's tables in schema %q "+
		"and publication.autocreate.mode=filtered, and run: %s", schema, sql)
}

// tableNames returns the names of Queen's tables. The schema may also hold an application's.
var tableNames = sync.OnceValue(func() []string {
	names := []string{"schema_files", versionTable}
	for _, o := range currentObjects() {
		if strings.HasPrefix(o.label, "table ") {
			names = append(names, o.name)
		}
	}
	return names
})

// Publications lists the publications that cover tables of Queen, by name. The list is empty if
// the server denies [SourcePublications].
func (db *DB) Publications(ctx context.Context) ([]Publication, error) {
	found, err := readDeniable(ctx, db, db.admin, "list publications", pgx.RowTo[[]Publication], publicationsSQL, db.cfg.Schema, tableNames())
	if isDenied(err) {
		return nil, nil
	}
	return found, err
}
