//go:build long

package csvfile

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/japanese"
)

func readAll(input string, options Options) (objects []string, err error) {
	for r := NewReader(strings.NewReader(input), options); ; {
		object, err := r.Next()
		if errors.Is(err, io.EOF) {
			return objects, nil
		} else if err != nil {
			return objects, fmt.Errorf("line %d: %w", r.Line(), err)
		}
		objects = append(objects, string(object))
	}
}

func expect(t *testing.T, input string, options Options, want ...string) {
	t.Helper()
	if got, err := readAll(input, options); err != nil || !slices.Equal(got, want) {
		t.Errorf("%q: got %q, %v; want %q", input, got, err, want)
	}
}

func utf16LE(s string) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(s)) {
		b = append(b, byte(unit), byte(unit>>8))
	}
	return string(b)
}

func TestOneTableAsSpreadsheetsSaveIt(t *testing.T) {
	t.Parallel()
	const plain = "name,id,total\nZoë,007,\"1,5\"\nBo,8,\"2,5\"\n"
	for _, input := range []string{
		plain,
		"\ufeff" + strings.ReplaceAll(plain, "\n", "\r\n") + "\x1a",
		strings.ReplaceAll(plain, "\n", "\r"),
		strings.ReplaceAll(plain, "\n", "\r\r\n"),
		"name;id;total\nZoë;007;1,5\nBo;8;2,5",
		"name|id|total\nZoë|007|1,5\nBo|8|2,5\n",
		utf16LE("\ufeffname\tid\ttotal\r\nZoë\t007\t1,5\r\nBo\t8\t2,5\r\n"),
		"sep=:\nname:id:total\nZoë:007:1,5\nBo:8:2,5\n",
		"\ufeff\"sep=,\",,\r\n" + plain,
		`" name ","id","total"` + "\n" + `"Zoë","007","1,5"` + "\n" + `"Bo","8","2,5"`,
		"\n;;;;\n;name;;id;total;\n;;;;;\n;Zoë;;007;1,5;\n \n;Bo;;8;2,5;\n;;;;;\n\n",
		"Orders\n" + plain,
		"Orders,,\nMarch,,\n,,\n" + plain,
		"\"Orders,\nMarch\"\n\n" + plain,
		"Orders, March\n\nname;id;total\nZoë;007;1,5\nBo;8;2,5\n",
		"Orders,,\nExported,2026-03-01,\n,,\n" + plain,
		"# Source: shop\n" + plain,
	} {
		expect(t, input, Options{}, `{"name":"Zoë","id":"007","total":"1,5"}`, `{"name":"Bo","id":"8","total":"2,5"}`)
	}
}

func TestCellsStayExact(t *testing.T) {
	t.Parallel()
	expect(t, "a,b,c\n 1 ,1e3,\n\"x\r\ny\rz\n\n\r\r\n\",\"\"\"<&>\\\",=A1\n", Options{},
		`{"a":" 1 ","b":"1e3","c":""}`, `{"a":"x\r\ny\rz\n\n\r\r\n","b":"\"<&>\\","c":"=A1"}`)
	expect(t, "id,tags\n1,a;b\n2,c;d\n", Options{}, `{"id":"1","tags":"a;b"}`, `{"id":"2","tags":"c;d"}`)
}

func TestSmallTablesAndTablesOfWords(t *testing.T) {
	t.Parallel()
	for _, input := range []string{"", "\ufeff\r\n,,\r\n", "sep=;\n", "a,b\n"} {
		expect(t, input, Options{})
	}
	expect(t, "name\n\"Lee, Ann\"\nBo\n", Options{}, `{"name":"Lee, Ann"}`, `{"name":"Bo"}`)
	expect(t, "# Source: shop\nname\nBo\n", Options{}, `{"name":"Bo"}`)
	expect(t, "#,q1\n1,x\n", Options{}, `{"#":"1","q1":"x"}`)
	expect(t, "People\n\nname,city\nBo,Rome\n", Options{}, `{"name":"Bo","city":"Rome"}`)
	expect(t, "People,,\nname,city,job\nBo,Rome,cook\n", Options{}, `{"name":"Bo","city":"Rome","job":"cook"}`)
}

func TestDoubtsNameTheLineAndTheFlagThatSettlesThem(t *testing.T) {
	t.Parallel()
	f := func(input string, line int, cause string, settled Options, want ...string) {
		t.Helper()
		expectError(t, input, Options{}, line, cause)
		expect(t, input, settled, want...)
	}
	ab := []string{"a", "b"}
	f("\na,b;c\n1,2;3\n", 2, "',' or ';'; choose one with --csv-separator", Options{Separator: ';'}, `{"a,b":"1,2","c":"3"}`)
	f("name\nLee, Ann\nLi, Bo\n", 1, "--csv-header 1 or --csv-header 2", Options{Separator: ';'}, `{"name":"Lee, Ann"}`, `{"name":"Li, Bo"}`)
	f("price\n1,5\n", 1, "--csv-header 1", Options{Separator: ';'}, `{"price":"1,5"}`)
	f("People\n\nname\nBo\n", 1, "--csv-header 3", Options{HeaderLine: 3}, `{"name":"Bo"}`)
	f("Report,March\na,b\n1,2\n", 1, "--csv-header 2", Options{HeaderLine: 2}, `{"a":"1","b":"2"}`)
	f("id,name\n1,Bo\n2,Al\n\na,b,c\n1,2,3\n", 1, "two tables.*--csv-header 5", Options{HeaderLine: 5}, `{"a":"1","b":"2","c":"3"}`)
	f("name\n"+strings.Repeat("Bo\n", 20)+"\na,b\n1,2\n", 1, "two tables.*--csv-header 23", Options{HeaderLine: 23}, `{"a":"1","b":"2"}`)
	f("name,\nBo,Rome\nAl,Oslo\n", 1, "--csv-header 1", Options{HeaderLine: 1, Columns: ab}, `{"a":"Bo","b":"Rome"}`, `{"a":"Al","b":"Oslo"}`)
	f("item,mass\n,kg\nx,2\n", 1, "--csv-columns", Options{HeaderLine: 2, Columns: ab}, `{"a":"x","b":"2"}`)
	f("5\" pipes\r\na,b\r\n1,2\r\n", 1, "--csv-header", Options{HeaderLine: 2}, `{"a":"1","b":"2"}`)
	f("sep=:\nshop:2026\neu:5\n", 2, "--csv-header 2", Options{HeaderLine: 2}, `{"shop":"eu","2026":"5"}`)
	f("Bo,1\n", 1, "--csv-header none", Options{HeaderLine: NoHeader, Columns: ab}, `{"a":"Bo","b":"1"}`)
	f("A-1,x\nA-22,y\n", 1, "--csv-header none", Options{HeaderLine: NoHeader, Columns: ab}, `{"a":"A-1","b":"x"}`, `{"a":"A-22","b":"y"}`)
	f("a,a \n1,2\n", 1, `columns 1 and 2 are both named "a".*--csv-columns`, Options{HeaderLine: 1, Columns: ab}, `{"a":"1","b":"2"}`)
	f("a,,c\n1,,3\n4,5,6\n", 3, "column 2 .* no name.*--csv-columns", Options{HeaderLine: 1, Columns: []string{"a", "b", "c"}},
		`{"a":"1","b":"","c":"3"}`, `{"a":"4","b":"5","c":"6"}`)
	f("a,b\r1,\"x\ry\"\r2\r", 4, "1 cell .*--csv-ragged", Options{Ragged: true}, `{"a":"1","b":"x\ry"}`, `{"a":"2","b":""}`)
	f("a,b\n1,2,\n", 2, "3 cells .*--csv-ragged", Options{Ragged: true}, `{"a":"1","b":"2"}`)
	f("a,b\n1,\"x\n\xe9\"\n", 3, "not UTF-8.*--csv-encoding", Options{Encoding: charmap.Windows1252}, `{"a":"1","b":"x\né"}`)
	expect(t, "\ufeffa\né\n", Options{Encoding: charmap.Windows1252}, `{"a":"é"}`)
}

func expectError(t *testing.T, input string, options Options, line int, cause string) {
	t.Helper()
	_, err := readAll(input, options)
	if !regexp.MustCompile(fmt.Sprintf("^line %d: .*%s", line, cause)).MatchString(fmt.Sprint(err)) {
		t.Errorf("%.80q: got %v, want line %d and %q", input, err, line, cause)
	}
}

func TestDamagedFilesAreRefused(t *testing.T) {
	t.Parallel()
	expectError(t, "a,b\n1,2\n3,\"x\n4,y\n", Options{}, 3, "opens cell 2 is not closed")
	expectError(t, "a,b\n1,\"x\n2,\"y\"\n", Options{}, 2, "opens cell 2 is not closed")
	expectError(t, "a,b\n1,5\" pipe\n2,6\" pipe\n", Options{}, 2, "cell 2 has a double quote")
	expectError(t, "a,b\n1,2\n3,Lee, Ann\n4,5\n", Options{Ragged: true}, 3, "3 cells .*double quotes")
	expectError(t, "a,b\n1,2\n\ufeffa,b\n3,4\n", Options{}, 3, "repeats the header")
	expectError(t, "```csv\na\nx\n```\n", Options{}, 1, "Markdown")
	expectError(t, "PK\x03\x04\x14\x00", Options{}, 1, `\.xlsx`)
	expectError(t, utf16LE("a,b\n"), Options{}, 1, "--csv-encoding utf-16le")
	expectError(t, utf16LE("\ufeffa,b\n1,2")+"\x00", Options{}, 2, "not valid UTF-16")
	expectError(t, "a\n\x81\n", Options{Encoding: japanese.ShiftJIS}, 2, "not valid in the encoding")
	expectError(t, "a,b\n\n1,2\n", Options{HeaderLine: 2}, 2, "no column names")
	expectError(t, "a,b\n1,2\n", Options{Required: []string{"A"}}, 1, `no column "A"; the columns are "a", "b"`)
	expectError(t, strings.Repeat(",", columnsMax), Options{}, 1, "more than 20000 cells")
	expectError(t, "a,b\n1,\""+strings.Repeat("x\n", rowBytesMax/2), Options{}, 2, "not closed within")
}

func TestRowsThatGrowTooLargeAsJSONAreRefused(t *testing.T) {
	t.Parallel()
	control := strings.Repeat("\x01", 11<<20)
	expectError(t, "a,b\n1,2\n3,"+control+"\n", Options{HeaderLine: 1, Separator: ','}, 3, "exceeds 67108864 bytes as JSON")
	half := control[:6<<20]
	expectError(t, half+"a,"+half+"b\n1,2\n", Options{HeaderLine: 1, Separator: ','}, 1, "column 2 .*exceeds 67108864 bytes as JSON")
}

func TestTitlesAndTotalsAreReported(t *testing.T) {
	t.Parallel()
	var notices []string
	expect(t, "Stock\n\nitem,n\nx,1\nTotal,1\n", Options{Notify: func(text string) { notices = append(notices, text) }},
		`{"item":"x","n":"1"}`, `{"item":"Total","n":"1"}`)
	want := []string{
		`the header is on line 3; skipped 1 row above it, starting with "Stock"`,
		`line 5 looks like a row of totals ("Total", "1"), and is read like any other row`,
	}
	if !slices.Equal(notices, want) {
		t.Errorf("got %q, want %q", notices, want)
	}
}

func TestReadAheadIsLimited(t *testing.T) {
	t.Parallel()
	in := strings.NewReader("a,b\n" + strings.Repeat("1,"+strings.Repeat("x", 4000)+"\n", 2000))
	if _, err := NewReader(in, Options{}).Next(); err != nil || in.Size()-int64(in.Len()) > 2*sampleBytesMax {
		t.Errorf("read %d bytes for the first row: %v", in.Size()-int64(in.Len()), err)
	}
}

func FuzzRowsAreJSONObjects(f *testing.F) {
	f.Add("Title;;\r\n\r\na;b;\r\n1;\"x\r\n\"\"\";\r\n", 0)
	f.Add("sep=|\na|b\n1|2", 2)
	f.Fuzz(func(t *testing.T, input string, headerLine int) {
		objects, _ := readAll(input, Options{HeaderLine: max(0, headerLine), Ragged: headerLine%2 != 0})
		for _, object := range objects {
			var members map[string]string
			if err := json.Unmarshal([]byte(object), &members); err != nil || len(members) == 0 {
				t.Errorf("%q: %v", object, err)
			}
		}
	})
}

// FuzzCellsSurviveOrAreRefused checks that detection never changes a table that it accepts.
func FuzzCellsSurviveOrAreRefused(f *testing.F) {
	f.Add("a;b", "\"\r\n", uint8(0))
	f.Add("1,5", "", uint8(1))
	f.Fuzz(func(t *testing.T, x, y string, separator uint8) {
		var file bytes.Buffer
		w := csv.NewWriter(&file)
		w.Comma = rune(separators[int(separator)%len(separators)])
		table := [][]string{{"id", "x", "y"}, {"1", x, y}, {"2", y, x}}
		if err := w.WriteAll(table); err != nil {
			t.Fatal(err)
		}
		objects, err := readAll(file.String(), Options{})
		if err != nil {
			if utf8.ValidString(x) && utf8.ValidString(y) && !strings.Contains(x+y, "\x00") {
				t.Fatalf("%q: %v", &file, err)
			}
			return
		}
		got := [][]string{table[0]}
		for _, object := range objects {
			var members map[string]string
			if err := json.Unmarshal([]byte(object), &members); err != nil {
				t.Fatal(err)
			}
			got = append(got, []string{members["id"], members["x"], members["y"]})
		}
		if !slices.EqualFunc(got, table, slices.Equal) {
			t.Errorf("%q: got %q", &file, got)
		}
	})
}

func TestSpacesAroundAnIdentifierAreKeptWithOneNotice(t *testing.T) {
	t.Parallel()
	var notices []string
	options := Options{Required: []string{"id", "key", "id"}, Ragged: true, Notify: func(text string) { notices = append(notices, text) }}
	expect(t, "name, id,key\n Al,6\nAnn, 7,a b\nBo, 8,c\u00a0\n", options,
		`{"name":" Al","id":"6","key":""}`, `{"name":"Ann","id":" 7","key":"a b"}`, `{"name":"Bo","id":" 8","key":"c`+"\u00a0"+`"}`)
	want := `^line 3: column "id" holds " 7", which is not the same as "7".*\nline 4: column "key" holds "c\\u00a0".*$`
	if got := strings.Join(notices, "\n"); !regexp.MustCompile(want).MatchString(got) {
		t.Errorf("notices %q, want %s", got, want)
	}
}

func TestASpaceOutsideQuotesIsNamed(t *testing.T) {
	t.Parallel()
	for row, cause := range map[string]string{
		`1, "Lee, Ann"`:      "cell 2 has a space before its opening",
		` "1",Bo`:            "cell 1 has a space before its opening",
		"\"1\r\n2\",\t\"B\"": "cell 2 has a space before its opening",
		`"1" ,Bo`:            "cell 1 has a space after its closing",
		"1,\"B\no\" ":        "cell 2 has a space after its closing",
		`1, 5 "inch"`:        "cell 2 has a double quote but",
		`1,"5" inch`:         "is not closed",
		`1," `:               "is not closed",
	} {
		expectError(t, "id, name\n"+row+"\n", Options{}, 2, cause)
	}
}

func TestASpaceDoesNotTurnDataIntoAHeader(t *testing.T) {
	t.Parallel()
	expectError(t, "Ann, ann@example.com\nBo, bo@example.com\n", Options{}, 1, "looks like data")
}
