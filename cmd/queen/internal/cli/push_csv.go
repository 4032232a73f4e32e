package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/text/encoding/htmlindex"

	"queenmq/cmd/queen/internal/csvfile"
	"queenmq/cmd/queen/internal/msgfile"
)

// csvFlags are the flags of queen push for CSV. Each one implies --csv.
type csvFlags struct {
	CSV       bool     `name:"csv" help:"Read the input as CSV and push each row as a JSON object of strings (default for a --file named *.csv or *.tsv)."`
	Separator string   `name:"csv-separator" placeholder:"CHAR" help:"Character between the cells, or tab (default: detected)."`
	Header    string   `name:"csv-header" placeholder:"LINE" help:"Number of the line that has the column names, or none. Earlier lines are skipped (default: detected)."`
	Columns   []string `name:"csv-columns" placeholder:"NAME" help:"Names for all columns, instead of those in the header. Requires --csv-header."`
	Ragged    bool     `name:"csv-ragged" help:"Accept rows that lack cells at the end, or have extra empty ones."`
	Encoding  string   `name:"csv-encoding" placeholder:"NAME" help:"Encoding of CSV without a byte order mark, such as windows-1252 or shift_jis (default: utf-8)."`
}

func (f *csvFlags) given() bool {
	return f.CSV || f.Ragged || len(f.Columns) > 0 || f.Separator+f.Header+f.Encoding != ""
}

func (f *csvFlags) options() (o csvfile.Options, err error) {
	o.Ragged = f.Ragged
	if len(f.Columns) > 0 {
		o.Columns = f.Columns
	}
	if f.Separator != "" {
		o.Separator, err = csvfile.ParseSeparator(f.Separator)
		if err != nil {
			return o, fmt.Errorf("--csv-separator: %w", err)
		}
	}
	if f.Encoding != "" {
		o.Encoding, err = htmlindex.Get(f.Encoding)
		if err != nil {
			return o, fmt.Errorf("--csv-encoding is %q, must be the name of an encoding, such as windows-1252, macintosh or shift_jis", f.Encoding)
		}
	}
	switch none := strings.EqualFold(f.Header, "none"); {
	case none && o.Columns == nil:
		return o, errors.New("--csv-header none requires --csv-columns")
	case none:
		o.HeaderLine = csvfile.NoHeader
	case f.Header != "":
		o.HeaderLine, err = strconv.Atoi(f.Header)
		if err != nil || o.HeaderLine < 1 {
			return o, fmt.Errorf("--csv-header is %q, must be a line number from 1, or none", f.Header)
		}
	case o.Columns != nil: // a guess would drop the first row, or push the header
		return o, errors.New("--csv-columns requires --csv-header, with the line of the names that it replaces, or none")
	}
	return o, nil
}

// csvOptions returns the options for reading the input as CSV, or nil if it is not CSV.
func (c *pushCommand) csvOptions(u *upload) *csvfile.Options {
	isCSV := c.CSV.given()
	if !isCSV && u.format == msgfile.JSON {
		isCSV = detectCSV(u)
	}
	if !isCSV {
		return nil
	}
	o, _ := c.CSV.options() // Validate has checked them
	o.Required = slices.DeleteFunc([]string{c.IDField, c.PartitionField, c.KeyField}, func(name string) bool { return name == "" })
	shown := map[string]bool{} // a file is read twice
	o.Notify = func(text string) {
		if !shown[text] {
			shown[text] = true
			notice(u.env, "%s", text)
		}
	}
	return &o
}

// detectCSV reports whether --file is a regular file that is named like CSV and does not hold
// JSON. A file that can be pushed as JSON is JSON under any name, because scripts rely on that.
func detectCSV(u *upload) bool {
	if extension := strings.ToLower(filepath.Ext(u.file)); extension != ".csv" && extension != ".tsv" {
		return false
	}
	if info, err := os.Stat(u.file); err != nil || !info.Mode().IsRegular() { // opening a named pipe would consume it
		return false
	}
	f, err := os.Open(u.file)
	if err != nil {
		return false // the upload reports it
	}
	defer f.Close()
	if first, err := msgfile.NewReader(f, msgfile.JSON).Next(); err == nil && (first[0] == '{' || first[0] == '[') {
		return false // so that a later fault is reported as one of JSON
	}
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return false
	}
	messages, err := u.check(f)
	if messages > 0 {
		notice(u.env, "each line of %s is a JSON value and is pushed as one; to read the file as CSV with a header, use --csv", u.file)
	}
	return err != nil
}
