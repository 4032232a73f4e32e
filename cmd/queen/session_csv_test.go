//go:build long

package main

import (
	"os"
	"path/filepath"
	"strings"
)

func (s cliSession) csv() {
	file := func(name, content string) string {
		path := filepath.Join(s.TempDir(), name)
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			s.Fatal(err)
		}
		return path
	}
	const push = "push sheet --id-field order.id --partition-field shop --key-field shop --file "
	sheet := file("a.CSV", "\ufeffOrders\x1b[2J;;\r\n;;\r\norder.id;shop;total\r\n007;eu;1,50\r\n7;eu;\r\n")
	s.ok(push+sheet, `^{"stored":2,"duplicates":0,"failed":0}\nqueen: the header is on line 3;[^\n\x1b]*\n$`)
	s.ok(push+sheet, `"duplicates":2`)
	s.ok("consume sheet -p eu -n 1", `"transactionId":"007","key":"eu"`)
	s.ok("consume sheet --values", `^{"order.id":"007","shop":"eu","total":"1,50"}\n{"order.id":"7","shop":"eu","total":""}\n$`)
	s.expect("push sheet --id-field ID --file "+sheet, "", 1, `line 3 of .*no column "ID"; the columns are "order.id", "shop", "total"`)
	s.expect("push sheet --id-field total --file "+sheet, "", 1, `line 5 of .*non-empty.*nothing was pushed`)

	s.expect("push late --file "+file("a.tsv", "a\tb\n"+strings.Repeat("1\t2\n", 3000)+"3\n"), "", 1, "line 3002 of .*--csv-ragged.*nothing was pushed")
	s.expect("queue get late", "", 3, "unknown queue")

	s.expect("push piped", "a,b\n1,2\n", 1, "use --csv")
	s.expect("push piped", `"a","b"`, 1, "use --csv")
	s.expect("push piped --csv", "a,b\n1,2\n", 0, "queued")
	s.expect("push piped --csv-separator : --csv-header none --csv-columns a,b --csv-ragged --csv-encoding latin1", "\xe9:2\n3\n", 0, "queued")
	s.ok("consume piped --values", `^{"a":"1","b":"2"}\n{"a":"é","b":"2"}\n{"a":"3","b":""}\n$`)
	s.expect("push piped --file "+file("a.xlsx", "PK\x03\x04\x14\x00"), "", 1, "save the sheet as CSV")
	for _, flags := range []string{
		"--csv --text", "--csv 1", "--csv-separator ab", "--csv-header 0", "--csv-header none", "--csv-columns a", "--csv-encoding ansi",
	} {
		s.expect("push piped "+flags, "", 2, "--csv")
	}

	// The name of a file does not change what JSON or --text means.
	s.ok("push named --file "+file("a.csv", "[1,2]\n[3,4]\n"), `^{"stored":2,[^\n]*\n$`)
	s.expect("push named --file "+file("a.csv", "[1,2]\n[3,\n"), "", 1, "line 2 of .*not JSON")
	s.ok("push named --file "+file("a.csv", "\"id\"\n5\n"), `"stored":2.*use --csv`)
	s.ok("push named --text --file "+file("a.csv", "a,b\n"), `"stored":1`)
	s.ok("push named --csv --file "+file("a.csv", "\"id\"\n5\n"), `"stored":1`)
	s.ok("consume named --values", `^\[1,2\]\n\[3,4\]\n"id"\n5\n"a,b"\n{"id":"5"}\n$`)
}
