// Package cmd_test holds the tests of the repository as a whole.
package cmd_test

import (
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const module = "queenmq/"

// goPackage is what `go list -json` says about a package of ours.
type goPackage struct {
	ImportPath, Name, Doc              string
	GoFiles                            []string
	Imports, TestImports, XTestImports []string
}

// imports lists what each component may import from other components. A package
// without a row belongs to the component of the nearest directory above it. "*"
// allows everything, and "dir/*" a directory with all below it.
var imports = map[string][]string{
	"cmd":                    {"*"},
	"kafkawire":              {"queen", "queen/queentype", "store", "queen/admin", "queen/parse", "queen/access"},
	"queen/queentest":        {"queen/broker", "store", "store/localpg"},
	"queen/broker":           {"queen", "queen/queentype", "store", "queen/admin", "queen/parse", "queen/parse/tlsfile", "queen/access", "queen/access/token", "queen/internal/httpapi", "queen/internal/console", "queen/schemaregistry", "queen/internal/catalog", "queen/internal/cluster", "queen/internal/forward", "queen/internal/proxy", "queen/internal/registry", "queen/internal/registry/rest", "queen/internal/storagelimit", "kafkawire", "store/datadir", "store/fileowner", "store/objects", "store/pgurl"},
	"queen/internal/httpapi": {"queen", "queen/queentype", "store", "queen/admin", "queen/api", "queen/parse", "queen/access", "queen/internal/httpauth", "queen/internal/catalog", "queen/internal/cluster", "queen/internal/forward", "queen/internal/jobs", "queen/internal/proxy", "queen/internal/registry", "queen/internal/registry/rest", "queen/internal/timer", "queen/sinkwire"},
	"queen/internal/console": {"queen", "queen/queentype", "store", "queen/admin", "queen/schemaregistry", "queen/parse", "queen/access", "queen/internal/httpauth", "queen/internal/catalog", "queen/internal/cluster", "queen/internal/jobs", "queen/internal/proxy", "queen/internal/registry", "queen/internal/registry/format", "queen/internal/registry/rest", "queen/internal/storagelimit"},
	"queen/admin":            {"queen", "queen/queentype", "store", "queen/parse", "queen/access", "queen/internal/catalog", "queen/internal/groups", "queen/internal/jobs", "queen/internal/record", "queen/internal/registry/format"},
	"queen/access":           {"queen/access", "queen/access/token", "queen/parse", "queen/queentype", "queen/internal/dbcall", "store"},
	"queen":                  {"queen/queentype", "queen/access", "store", "store/objects", "dedup"},
	"queen/queentype":        {"queen/api", "queen/internal/shell", "queen/parse", "store"},
	"queen/parse":            {},
	"queen/api":              {},
	"queen/sinkwire":         {"queen/queentype"},
	"queen/client":           {"queen/api", "queen/internal/shell"},
	"store":                  {"store/objects", "store/pgurl"},
	"store/objects":          {"store/fileowner"},
	"store/fileowner":        {},
	"store/datadir":          {"store/fileowner"},
	"store/localpg":          {"store", "store/datadir", "store/fileowner", "store/internal/eventtrigger"},
	"store/storetest":        {"store", "store/internal/sqlfunc", "store/localpg", "compat/testkit/proxy"},
	"dedup":                  {},
	"compat":                 {"compat/*", "cmd/queen/login", "queen/api", "queen/client"}, // it reaches the broker only over the network

	// Identifies the client of an HTTP request, for the API and the console.
	"queen/internal/httpauth": {"queen/access"},

	// A row of its own, so that compat links no broker code through it.
	"cmd/queen/login": {},

	// Only cmd imports it, so that the engine does not link the S3 client.
	"store/objects/s3": {"store/objects"},

	// See leaves.
	"store/delay":    {},
	"queen/budget":   {},
	"queen/redirect": {},

	// A row of its own, so that the other users of queen/parse do not link PKCS#12.
	"queen/parse/tlsfile": {"queen/parse"},

	// Decodes messages for the console and for queen consume.
	"queen/schemaregistry": {"queen/parse", "queen/parse/tlsfile", "queen/internal/registry/format", "queen/internal/registry/avro", "queen/internal/registry/protobuf", "queen/client"},

	// The schema registry is apart from the engine, which links none of its formats.
	"queen/internal/registry":            {"queen/internal/registry/*", "queen/access", "queen/internal/dbcall", "store"},
	"queen/internal/registry/rest":       {"queen/internal/registry", "queen/internal/registry/format", "queen/access"},
	"queen/internal/registry/format":     {},
	"queen/internal/registry/avro":       {"queen/internal/registry/format"},
	"queen/internal/registry/protobuf":   {"queen/internal/registry/format"},
	"queen/internal/registry/jsonschema": {"queen/internal/registry/format"},

	// A row of its own, because its tests start PostgreSQL and SeaweedFS themselves.
	"compat/soak": {"compat/*", "queen/api", "queen/client"},

	// Its tests stop a PostgreSQL server and its standby.
	"compat/clientfaults": {"compat/*"},

	// Its test of Debezium starts a PostgreSQL server with logical decoding.
	"compat/clients": {"compat/*", "cmd/queen/login", "queen/api", "queen/client"},

	// Generates the OpenAPI document in a test, so that the broker does not link its library.
	"queen/internal/httpapi/openapi": {"queen/api"},

	// Test support.
	"compat/testkit":                      {"compat/testkit/logs"},
	"compat/testkit/inprocess":            {"queen"},
	"store/storetest/internal/withserver": {"store/storetest"},
	"compat/internal/harness":             {"compat/broker", "compat/internal/suite"},
	"store/objects/objectstest":           {"store/objects"},
	"queen/access/accesstest":             {"queen/access/*", "store", "compat/testkit/certs"},
	"queen/internal/enginetest":           {"queen/*", "store", "store/objects", "store/storetest", "dedup", "compat/testkit/poll", "compat/testkit/proxy"},
	"queen/internal/logtest":              {},
}

// leaves import nothing of ours, and every package may import them.
var leaves = []string{"store/delay", "queen/budget", "queen/redirect"}

// layers orders the internal packages of a component from top to bottom. A package
// may import only packages in later rows.
var layers = map[string][][]string{
	"queen": {
		{"deliverymodel", "blackbox/write", "blackbox/storage", "blackbox/consume"},
		{"jobs", "forward"},
		{"httptxn", "kafkatxn"},
		{"timer", "kv", "outbox", "mirror", "monitor"},
		{"delivery"},
		{"share"},
		{"groups"},
		{"maintenance"},
		{"writer"},
		{"reader"},
		{"objectstore"},
		{"catalog"},
		{"cluster", "storagelimit"},
		{"segment"},
		{"record", "task"},
		{"dbcall"},
		{"health"},
		{"groupcommit", "peerlink", "proxy", "schedule", "shell"},
	},
	"queen/broker": {
		{"declared", "listenaddr", "tlsreload"},
	},
	"queen/access": {
		{"dn"},
	},
	"store": {
		{"connpool", "failover", "lineage", "pgbinary", "eventtrigger", "sqlfunc"},
	},
	"compat": {
		{"cluster/run"},
		{"clientinstall", "cluster", "released", "suite", "unusual"},
	},
	"store/localpg": {
		{"dircache", "diskguard", "tempdir", "writeback"},
	},
	"kafkawire": {
		{"coordinator", "groupmetadata"},
		{"groupmigration"},
		{"classicgroup", "consumergroup", "sharegroup"},
		{"fetchsession", "sharesession", "topicconfig", "placement", "sasl", "peer", "peerwatch"},
		{"fairshare", "frame", "errcode", "grouprecord", "transcript"},
	},
}

// testImports lists what tests may import in addition to that, and to compat/testkit.
var testImports = map[string][]string{
	"queen/internal/httpauth": {"queen/access/*", "store/storetest"},
	"queen/broker":            {"queen/broker", "queen/access/accesstest", "queen/api", "queen/client", "queen/internal/enginetest", "queen/internal/peerlink", "store/storetest"},
	"queen/queentest":         {"queen", "queen/queentype", "queen/api", "queen/client"},
	"queen/internal/console":  {"queen/*", "kafkawire", "store", "store/storetest"},
	"queen/admin":             {"queen/*", "store", "store/storetest"},
	"queen/client":            {"queen/*", "kafkawire", "store", "store/storetest"},
	"queen/access":            {"queen/access/*", "store/storetest"},
	"queen":                   {"store/storetest", "queen", "queen/access/accesstest", "queen/internal/*"},
	"queen/internal/httpapi":  {"kafkawire", "store", "store/storetest", "queen/access/*", "queen/internal/forward", "queen/internal/httpapi/openapi"},
	"kafkawire":               {"store", "store/storetest", "queen/access/*"},
	"store":                   {"store/storetest"},
	"store/localpg":           {"store", "store/localpg"},
	"store/objects":           {"store/objects/*"},
	"store/objects/s3":        {"store/objects/objectstest", "compat/broker"},
	"compat/clients":          {"store/storetest"},
	"compat/upgrade":          {"store/storetest"},
	"compat/soak":             {"store/storetest", "store/objects/objectstest"},

	"compat/clientfaults": {"store/storetest"},

	"queen/internal/registry":      {"store/storetest"},
	"queen/internal/registry/rest": {"queen/broker", "queen/access/accesstest", "store", "store/storetest"},
}

// libraries lists third-party packages that only some components may use.
var libraries = map[string][]string{
	"github.com/jackc/pgx/":             {"queen/internal/enginetest", "store", "store/localpg", "store/storetest", "store/storetest/internal/withserver", "compat", "compat/internal/harness", "cmd"},
	"github.com/jackc/tern/":            {"store"},
	"github.com/twmb/franz-go/pkg/kmsg": {"queen/internal/logtest", "kafkawire", "compat", "cmd"},
	"github.com/twmb/franz-go/pkg/kgo":  {"compat", "compat/clients", "compat/internal/harness", "cmd", "cmd/queen/login"},
	"github.com/twmb/franz-go/pkg/kadm": {"compat", "compat/clients", "cmd"},
	"github.com/invopop/jsonschema":     {"queen/internal/httpapi/openapi"},
	"github.com/minio/":                 {"store/objects/s3"},
	"github.com/alecthomas/kong":        {"cmd"},
	"github.com/anishathalye/porcupine": {"compat"},
	"github.com/zeebo/xxh3":             {"dedup", "queen"}, // hashes ids, and maps groups to slots
	"pgregory.net/rapid":                {"queen/internal/enginetest"},
	"go.uber.org/goleak":                {},
	"testing":                           {"queen/queentest", "queen/access/accesstest", "queen/internal/enginetest", "queen/internal/logtest", "store/objects/objectstest", "store/storetest", "store/storetest/internal/withserver", "compat/internal/harness"},
}

func TestImportsFollowTheLayers(t *testing.T) {
	t.Parallel()
	for _, p := range packages(t) {
		name := strings.TrimPrefix(p.ImportPath, module)
		row, ok := rowOf(name)
		if !ok {
			t.Errorf("%s belongs to no component: add a row to imports, or move it", name)
			continue
		}
		below, ok := packagesBelow(row, name)
		if !ok {
			t.Errorf("%s has no layer: add it to layers", name)
		}
		permitted := slices.Concat(imports[row], below, leaves)
		for _, imported := range p.Imports {
			if !allowed(name, imported, permitted) {
				t.Errorf("%s imports %s", name, imported)
			}
			for library, users := range libraries {
				if covers(library, imported) && !slices.Contains(users, row) {
					t.Errorf("%s imports %s, which only %v may (outside of tests)", name, imported, users)
				}
			}
		}
		for _, imported := range slices.Concat(p.TestImports, p.XTestImports) {
			if imported != p.ImportPath && !allowed(name, imported, slices.Concat(permitted, testImports[row], []string{"compat/testkit/*"})) {
				t.Errorf("tests of %s import %s", name, imported)
			}
		}
	}
}

// Of package compat and all below it, users get only the suite, for queen compat.
func TestOnlyQueenCompatImportsCompat(t *testing.T) {
	t.Parallel()
	byName := map[string]goPackage{}
	for _, p := range packages(t) {
		byName[strings.TrimPrefix(p.ImportPath, module)] = p
	}
	permitted := map[string]string{"cmd/queen/internal/cli": "compat", "compat": "compat/internal/suite"}
	product := []string{"cmd/queen", "queen/broker", "queen/client", "queen/queentest"} // and all that they import
	for i := 0; i < len(product); i++ {
		for _, imported := range byName[product[i]].Imports {
			name, ours := strings.CutPrefix(imported, module)
			if ours && covers("compat", name) && permitted[product[i]] != name {
				t.Errorf("%s imports %s", product[i], name)
			} else if ours && !slices.Contains(product, name) {
				product = append(product, name)
			}
		}
	}
	if !slices.Contains(product, "compat/internal/suite") {
		t.Errorf("the imports of the product do not reach the suite: %v", product)
	}
}

// If a package has tests inside it, go test compiles a second copy of it. Every package between it and
// its external tests is then compiled again too. For a service of the engine, that is most of the product.
func TestTestsDoNotRecompileTheEngine(t *testing.T) {
	t.Parallel()
	out, err := exec.CommandContext(t.Context(), "go", "list", "-tags", "long,release", "-test", "-deps", "-f", "{{.ImportPath}}", module+"...").Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	copies := 0
	for line := range strings.Lines(string(out)) {
		name, test, copied := strings.Cut(strings.TrimSuffix(line, ".test]\n"), " [")
		if copied {
			copies++
		}
		if copied && name != test && (name == module+"queen" || name == module+"store") {
			t.Errorf("the tests of %s recompile %s: move those that import it to a package of their own, such as queen/internal/blackbox", test, name)
		}
	}
	if copies == 0 {
		t.Error("go list shows no package that is compiled for a test")
	}
}

func TestEveryPackageSaysWhatItIsFor(t *testing.T) {
	t.Parallel()
	for _, p := range packages(t) {
		// A directory of tests alone has its comment in a test file, which go list does not read.
		if p.Doc == "" && !strings.HasSuffix(p.ImportPath, "/cmd") {
			t.Errorf("%s has no package comment", p.ImportPath)
		}
	}
}

// packagesBelow returns the internal packages of a component that the named package
// may import. It reports false for an internal package that layers does not list.
func packagesBelow(component, name string) (below []string, ok bool) {
	prefix := component + "/internal/"
	own, internal := strings.CutPrefix(name, prefix)
	for _, row := range slices.Backward(layers[component]) {
		if internal && slices.Contains(row, own) {
			return below, true
		}
		for _, pkg := range row {
			below = append(below, prefix+pkg)
		}
	}
	return below, !internal
}

// rowOf returns the component that a package belongs to.
func rowOf(name string) (string, bool) {
	for {
		if _, ok := imports[name]; ok {
			return name, true
		}
		i := strings.LastIndexByte(name, '/')
		if i < 0 {
			return "", false
		}
		name = name[:i]
	}
}

func allowed(name, imported string, to []string) bool {
	other, ours := strings.CutPrefix(imported, module)
	if !ours {
		return true
	}
	if other == "store/localpg" && !strings.HasPrefix(name, "cmd/") && !covers(other, name) && name != "store/storetest" && name != "queen/queentest" {
		return false
	}
	for _, t := range to {
		if t == "*" || t == other {
			return true
		}
		if directory, ok := strings.CutSuffix(t, "/*"); ok && (other == directory || strings.HasPrefix(other, directory+"/")) {
			return true
		}
	}
	return false
}

// covers says whether the import is the library or a package of it.
func covers(library, imported string) bool {
	library = strings.TrimSuffix(library, "/")
	return imported == library || strings.HasPrefix(imported, library+"/")
}

func packages(t *testing.T) []goPackage {
	t.Helper()
	// `go test` remembers a result until a file the test itself opened changes, and
	// does not see what `go list` reads: so look at every directory.
	err := filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		if d != nil && d.IsDir() && path != ".." && strings.HasPrefix(d.Name(), ".") {
			return fs.SkipDir
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	out, err := exec.CommandContext(t.Context(), "go", "list", "-json=ImportPath,Name,Doc,GoFiles,Imports,TestImports,XTestImports", module+"...").Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	var all []goPackage
	for d := json.NewDecoder(strings.NewReader(string(out))); ; {
		var p goPackage
		if err := d.Decode(&p); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		all = append(all, p)
	}
	if len(all) < 7 {
		t.Fatalf("go list found %d packages, want at least seven", len(all))
	}
	return all
}
