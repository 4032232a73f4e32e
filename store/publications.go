package store

import (
	"context"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync"

	"github.com/jackc/pgx/v5"
)

// Publication is a publication for logical replication that covers tables of Queen, or will once they exist.
type Publication struct {
	Name      string
	AllTables bool // it is FOR ALL TABLES
	Tables    int  // how many of Queen's tables it covers; 0 before the installation
}

// mendSubscriber points to the steps that a stopped subscriber needs. Limiting the publication is not enough, because
// PostgreSQL decodes each change with the publications of its time.
const mendSubscriber = `give each subscriber Queen's tables, as in "Mend a stopped subscriber" in docs/postgresql.md`

// Warning describes the risk of the publication to the installation in schema, and how to remove it.
func (p Publication) Warning(schema string) (problem, fix string) {
	const risk = "a subscriber stops at each table or column that it lacks, and a connector that writes their changes to Queen feeds itself until the disk is full"
	debezium := fmt.Sprintf("give Debezium a table.include.list without Queen's tables in schema %q and publication.autocreate.mode=filtered", schema)
	if p.Tables == 0 {
		return fmt.Sprintf("publication %q will cover Queen's tables; %s", p.Name, risk),
			fmt.Sprintf("while the database has a logical slot, Queen installs and upgrades itself only with --allow-publications; instead, use another database, or %s, and run: %s",
				debezium, p.limitSQL())
	}
	return fmt.Sprintf("publication %q covers %d of Queen's tables; %s", p.Name, p.Tables, risk),
		fmt.Sprintf("if one has stopped, %s; unless it copies Queen to another server, %s, and run: %s", mendSubscriber, debezium, p.limitSQL())
}

// limitSQL returns the statements that limit the publication to the application's tables.
func (p Publication) limitSQL() string {
	if p.AllTables { // its tables cannot be altered, and a change without the publication would stop its subscribers for good
		return fmt.Sprintf("BEGIN; DROP PUBLICATION %s; CREATE PUBLICATION %[1]s FOR TABLE your_tables; COMMIT;", quote(p.Name))
	}
	return "ALTER PUBLICATION " + quote(p.Name) + " SET TABLE your_tables;"
}

// checkPublications runs before the migrations after the first applied ones. It refuses them if they would stop a
// subscriber, and warns if it sees no slot or the user has accepted that. A server that denies the catalogs passes.
func checkPublications(ctx context.Context, conn *pgx.Conn, cfg Config, migrations fs.FS, applied int) error {
	if applied >= countMigrations(migrations) {
		return nil
	}
	added, err := addedTablesAndColumns(migrations, applied)
	if err != nil || len(added) == 0 {
		return err
	}
	var publications []Publication
	err = conn.QueryRow(ctx, publicationsSQL.text, publicationsSQL.bind(namedArgs{
		{"schema", cfg.Schema}, {"tables", column(added, func(o *schemaObject) string { return o.name })},
	})...).Scan(&publications)
	if err != nil && !isDenied(err) {
		return fmt.Errorf("list publications: %w", err)
	}
	if len(publications) == 0 {
		return nil
	}
	names, labels := column(publications, func(p *Publication) string { return p.Name }), column(added, func(o *schemaObject) string { return o.label })
	var slots []string
	if err := conn.QueryRow(ctx, logicalSlotsSQL.text).Scan(&slots); err != nil && !isDenied(err) {
		return fmt.Errorf("list replication slots: %w", err)
	}
	if len(slots) > 0 && !cfg.AllowPublications {
		return fmt.Errorf("the publications %q would cover Queen's new tables and columns (%s), and a subscriber on the logical slots %q would stop because it lacks them; "+
			"nothing was changed: limit the publications to your tables with %s or pass --allow-publications, and then %s",
			names, listMissing(labels), slots, strings.Join(column(publications, (*Publication).limitSQL), " "), mendSubscriber)
	}
	cfg.Log.WarnContext(ctx, "this migration adds tables or columns to a publication; a subscriber that lacks them stops",
		"publications", names, "added", listMissing(labels), "fix", mendSubscriber)
	return nil
}

// addedTablesAndColumns lists what the migrations after the first applied ones add, without the columns of new tables.
func addedTablesAndColumns(migrations fs.FS, applied int) (added []schemaObject, err error) {
	files, err := readFiles(migrations, migrationPattern)
	if err != nil {
		return nil, err
	}
	before := schemaObjects(files[:applied])
	for _, o := range schemaObjects(files) {
		replicated := strings.HasPrefix(o.label, "table ") || strings.HasPrefix(o.label, "column ")
		if replicated && !slices.Contains(before, o) && !slices.ContainsFunc(added, func(a schemaObject) bool { return a.label == "table "+o.name }) {
			added = append(added, o)
		}
	}
	return added, nil
}

// TableNames returns the names of Queen's tables. The schema may also hold an application's.
var TableNames = sync.OnceValue(func() []string {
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
	found, err := only(query[[]Publication](ctx, db, publicationsSQL, namedArgs{{"schema", db.cfg.Schema}, {"tables", TableNames()}}))
	if isDenied(err) {
		return nil, nil
	}
	return found, err
}
