package localpg

import (
	"archive/tar"
	"bytes"
	"errors"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
)

func TestRestoreRejectsInvalidBackups(t *testing.T) {
	t.Parallel()
	build := func(m manifest, entries ...tar.Header) []byte {
		var b bytes.Buffer
		out, err := zstd.NewWriter(&b)
		err = errors.Join(err, m.write(out))
		archive := tar.NewWriter(out)
		for _, h := range entries {
			err = errors.Join(err, archive.WriteHeader(&h))
		}
		if err := errors.Join(err, archive.Close(), out.Close()); err != nil {
			t.Fatal(err)
		}
		return b.Bytes()
	}
	dir := openTempDir(t)
	f := func(want string, backup []byte) {
		t.Helper()
		err := Restore(t.Context(), Config{DataDir: dir}, bytes.NewReader(backup), func(_, _ int64) {}, func(*tar.Reader) error { return nil }, func(string) error { return nil })
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		if left, _ := filepath.Glob(filepath.Join(dir, "pg*")); left != nil {
			t.Errorf("%s: left %v", want, left)
		}
	}
	valid := manifest{Format: 1, Arch: runtime.GOARCH}
	f("not a backup", nil)
	f("not a backup", []byte("PGDMP and the rest of a dump"))
	f("upgrade queen", build(manifest{Format: 2}))
	f(`made on "other"`, build(manifest{Format: 1, Arch: "other"}))
	f("needs PostgreSQL 99", build(manifest{Format: 1, Arch: runtime.GOARCH, Postgres: 99}))
	f("contains no database", build(valid))
	damaged := build(valid)
	damaged[len(damaged)-1] ^= 1 // the checksum
	f("damaged or incomplete", damaged)
	f("outside the database directory", build(valid, tar.Header{Name: "../../pg.outside"}))
	f("neither a file nor a directory", build(valid, tar.Header{Name: "link", Typeflag: tar.TypeSymlink, Linkname: ".."}))
}
