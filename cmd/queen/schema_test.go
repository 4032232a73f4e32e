//go:build release

package main

import (
	"cmp"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
)

// schemaSession starts a broker with an empty registry, whose ids count from 1 as those of other registries do.
func schemaSession(t *testing.T, args ...string) cliSession {
	return cliSession{T: t, http: regexp.MustCompile(` http=(\S+)`).FindStringSubmatch(serveEphemeral(t, openTempDir(t), args...).ready)[1]}
}

// avroRecord returns a record with a required field for each NAME:TYPE.
func avroRecord(name string, fields ...string) string {
	for i, field := range fields {
		fields[i] = `{"name":"` + strings.Replace(field, ":", `","type":"`, 1) + `"}`
	}
	return `{"type":"record","name":"` + name + `","fields":[` + strings.Join(fields, ",") + `]}`
}

func (s cliSession) register(subjectAndFlags, schema string) {
	s.Helper()
	s.expect("schema register "+subjectAndFlags+" -", schema, 0, `"status":"registered"`)
}

func TestSchemaCommands(t *testing.T) {
	t.Parallel()
	address := schemaSession(t).http
	for name, test := range map[string]func(cliSession){
		"versions": cliSession.schemaVersions, "deletion": cliSession.schemaDeletion, "imports": cliSession.protoImports, "settings": cliSession.schemaSettings,
	} {
		t.Run(name, func(t *testing.T) { test(cliSession{T: t, http: address}) })
	}
}

// schemaField returns a field of a subject's latest version.
func (s cliSession) schemaField(subject, name string) string {
	_, out, _ := runQueen(s.args("schema show -o table " + subject)...)
	_, rest, _ := strings.Cut(out, "\n"+name+" ")
	value, _, _ := strings.Cut(rest, "\n")
	return strings.TrimSpace(value)
}

func (s cliSession) schemaVersions() {
	first, wider, breaking := avroRecord("O", "n:int"), avroRecord("O", "n:long"), avroRecord("O", "n:int", "note:string")
	s.expect("schema check o/+% -", first, 0, `"new-subject".*is new`)
	s.expect("schema check o/+% -", avroRecord("O", "n:Absent"), 1, `stdin: Invalid schema.*Absent`)
	s.expect("schema show o/+%", "", 3, "not found; list the subjects")
	s.register("o/+%", first)
	s.expect("schema register o/+% -", first, 0, `"version":1.*"unchanged"`)
	s.expect("schema check o/+% -", breaking, 1, `"compatible":false.*queen: stdin: .*note.*default`)
	s.expect("schema register o/+% -", breaking, 1, "nothing was registered")
	s.expect("schema check o/+% - -o table", wider, 0, `\ncompatible +- +- +BACKWARD`)
	s.register("o/+%", wider)
	s.ok("schema list --prefix o/+ -o table", `SUBJECT\n2 +\d+ +AVRO +- +o/\+%\n$`)
	s.ok("schema list o/+%", `"version":1.*"version":2`)
	s.ok("schema list --prefix none", `{"schemas":\[\]}`)
	s.ok("schema show o/+% 1 --text", `^{"type":"record".*"int"}\]}\n$`)
	s.ok("schema show --id "+s.schemaField("o/+%", "id"), `long.*"version":2`)
	s.ok("schema show --id "+s.schemaField("o/+%", "guid"), `long.*"version":2`)
	s.expect("schema show --id 999", "", 3, "not found")
	s.register("outer --reference O=o/+%:1", avroRecord("Outer", "o:O"))
	s.ok("schema show outer -o table", `reference +O=o/\+%:1\n`)
	s.expect("schema check maps -", "message M { map<bool, bool> m = 1; message N {} }", 1, `M\.N follows a map.*before the maps`)
	const mapFirst = "message M { map<bool, N> m = 1; message N {} }"
	s.expect("schema register maps -", mapFirst, 0, `"version":1.*"registered"`)
	s.ok("schema show maps --text", `message MEntryPlaceholder.*message N.*map<`)
	s.expect("schema register maps -", mapFirst, 0, `"version":1.*"unchanged"`)
	s.expect("schema register maps -", "message M { message N {} map<bool, N> m = 1; }", 0, `"version":2.*"registered"`)
	s.register("escapes", "// \x1b[2J\nmessage M {}")
	s.ok("schema show escapes -o table", `^[^\x1b]*message M[^\x1b]*$`)
}

func (s cliSession) schemaDeletion() {
	for _, schema := range []string{`"int"`, `"long"`, `"float"`, `"double"`} {
		s.register("d", schema)
	}
	s.expect("schema delete d", "", 2, "all versions.*--yes")
	s.expect("schema delete d 0 --yes", "", 2, "from 1")
	s.ok("schema delete d 4 --yes", `\[4\]`)
	s.ok("schema delete d latest --permanent --yes", `\[3\]`)
	s.ok("schema show d 4 --deleted", `"deleted":true`)
	s.ok("schema delete d 4 --permanent --yes", `\[4\]`)
	s.ok("schema delete d 1 --yes", `\[1\]`)
	s.ok("schema delete d --permanent --yes", `\[1,2\]`)
	s.expect("schema list d --deleted", "", 3, "not found")
}

func (s cliSession) protoImports() {
	dir := s.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte("\ufeffsyntax = \"proto3\";\r\n"+text), 0o600); err != nil {
			s.Fatal(err)
		}
		return path
	}
	write("money.proto", `message Money { int32 cents = 1; }`)
	write("item.proto", `import "money.proto"; import "google/type/date.proto"; message Item { Money price = 1; google.type.Date day = 2; }`)
	cart := " cart " + write("cart.proto", `import "item.proto"; message Cart { Item item = 1; int32 size = 2; }`)
	s.ok("schema check"+cart, `("new-subject".*){3}`)
	s.ok("schema config set cart --mode readonly", "READONLY")
	s.expect("schema register"+cart, "", 1, "READONLY, so nothing")
	s.ok("schema config reset cart", "READWRITE")
	s.ok("schema register"+cart, `("registered".*){3}`)
	s.ok("schema check"+cart, `("unchanged".*){3}`)

	write("money.proto", `message Money { string cents = 1; }`)
	s.expect("schema check"+cart, "", 1, `money.proto: [^\n]*cents`)
	s.ok("schema check --reference money.proto=money.proto"+cart, `("unchanged".*){2}`)
	s.expect("schema check --reference mony.proto=money.proto"+cart, "", 1, "no file imports")

	write("money.proto", `message Money { int64 cents = 1; }`)
	write("cart.proto", `import "item.proto"; message Cart { Item item = 1; string size = 2; }`)
	s.expect("schema register"+cart, "", 1, `cart.proto: [^\n]*size`)
	s.expect("schema show money.proto 2", "", 3, "not found")
	write("cart.proto", `import "item.proto"; message Cart { Item item = 1; int32 size = 2; }`)
	s.ok("schema register"+cart, `("version":2.*){3}`)
}

func (s cliSession) schemaSettings() {
	s.ok("schema config set --policy lenient -o table", `Level +default +BACKWARD\n.*Policy +global +LENIENT`)
	s.ok("schema config set c --level full --mode readonly -o table", `Level +subject +FULL\n.*Policy +global +LENIENT\nmode +subject +READONLY`)
	s.expect("schema config set c --level none", "", 1, "run queen schema config set --mode READWRITE c\n")
	s.ok("schema config set c --level none --mode readwrite", `"NONE".*"READWRITE"`)
	s.register("c", `"bytes"`)
	s.expect("schema check c -", `"null"`, 0, "every valid schema passes")
	s.expect("schema config set c --mode import", "", 1, "add --force")
	s.ok("schema config set c --mode import --force", "IMPORT")
	s.ok("schema config reset c --only mode", `"NONE".*"READWRITE"`)
	s.ok("schema config reset c", `"BACKWARD".*"LENIENT"`)
	s.ok("schema config reset", `("default".*){3}`)
	s.expect("schema config set c", "", 2, "specify --level")
	s.http = "http://" + s.http + "/registry/"
	s.ok("schema config show c", "BACKWARD")
}

func TestSchemaCheckNeedsOnlyReadPermission(t *testing.T) {
	t.Parallel()
	password := writeTemp(t, "a-long-secret")
	s := schemaSession(t, "--admin-password-file", password, "--kafka-addr=sasl_plaintext://127.0.0.1:0", "--http-addr=http://127.0.0.1:0")
	admin, ci := " --user admin --password-file "+password, " --user ci --password-file "+password
	s.ok("user add ci --new-password-file "+password+admin, "ci")
	s.ok("acl allow ci read orders"+admin, "orders")
	s.register("orders-value"+admin, `"int"`)
	s.expect("schema list", "", 1, "QUEEN_USER")
	s.expect("schema check orders-value -"+ci, `"long"`, 0, `"status":"compatible"`)
	s.expect("schema check other-value -"+ci, `"long"`, 1, "queen acl")
	s.expect("schema register orders-value -"+ci, `"long"`, 1, "write permission.*queen acl")
	s.expect("schema import "+s.http+admin, "", 1, "at the source")
	s.expect("schema import http://"+s.http+"/registry"+admin, "", 1, "401.*--from-user")
	s.ok("schema import http://admin:a-long-secret@"+s.http+"/registry"+admin, `"unchanged":1`)
}

func TestSchemaCommandsFailWithoutARegistry(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	for _, line := range []string{"list", "show s", "check s -", "config reset s", "import " + server.URL} {
		cliSession{T: t, http: server.URL}.expect("schema "+line, `"int"`, 1, "has no schema registry")
	}
}

func TestSchemaListTakesOneRequestUnlessItIsTooLarge(t *testing.T) {
	t.Parallel()
	const version = `{"subject":"s","version":2,"id":7,"schemaType":"AVRO","schema":"\"int\""}`
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		body := map[string]string{"/registry/schemas": "[" + version + "]", "/registry/subjects": `["s"]`}[r.URL.Path]
		if r.URL.Path == "/registry/schemas" && r.FormValue("subjectPrefix") == "large" {
			w.WriteHeader(http.StatusUnprocessableEntity)
			body = `{"error_code":42209}`
		}
		_, _ = io.WriteString(w, cmp.Or(body, version))
	}))
	defer server.Close()
	for prefix, want := range map[string]int32{"small": 1, "large": 3} {
		cliSession{T: t, http: server.URL}.ok("schema list --prefix "+prefix, `^{"schemas":\[{"subject":"s","version":2,"id":7,"schemaType":"AVRO"(,"schema":"")?}\]}`)
		got := requests.Swap(0)
		if got != want {
			t.Errorf("a %s list took %d requests, want %d", prefix, got, want)
		}
	}
}
