package localpg

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestPasswordFileFromWindowsIsRead(t *testing.T) {
	s, want := &Server{dataDir: t.TempDir()}, "0123456789abcdef"
	written := os.WriteFile(filepath.Join(s.dataDir, passwordFile), []byte("\ufeff"+want+"\r\n"), 0o600)
	if got, err := s.applicationPassword(); got != want {
		t.Errorf("got %q (%v), want %q", got, errors.Join(written, err), want)
	}
}

func TestNewPasswordIsNotWrittenThroughALink(t *testing.T) {
	s, outside := &Server{dataDir: t.TempDir()}, filepath.Join(t.TempDir(), "outside")
	linked := os.Symlink(outside, filepath.Join(s.dataDir, passwordFile+".tmp"))
	if _, err := s.applicationPassword(); err != nil || linked != nil {
		t.Fatal(errors.Join(linked, err))
	}
	if _, err := os.Stat(outside); err == nil {
		t.Error("the password is in the link's target")
	}
}

func TestStartLogIsNotWrittenThroughALink(t *testing.T) {
	s := &Server{dataDir: t.TempDir(), pgDir: t.TempDir(), bin: binaries{dir: t.TempDir()}}
	linked := os.Symlink(filepath.Join(t.TempDir(), "outside"), s.startLogPath())
	if _, err := s.launch(t.Context()); !errors.Is(err, syscall.ELOOP) {
		t.Errorf("got %v, want a refusal of the link", errors.Join(linked, err))
	}
}

func TestIncludeLineIsNotWrittenThroughALink(t *testing.T) {
	dir, outside := t.TempDir(), filepath.Join(t.TempDir(), "outside")
	linked := errors.Join(os.WriteFile(outside, nil, 0o600), os.Symlink(outside, filepath.Join(dir, "postgresql.conf")))
	if err := includeSettings(dir); !errors.Is(err, syscall.ELOOP) {
		t.Errorf("got %v, want a refusal of the link", errors.Join(linked, err))
	}
	if err := errors.Join(os.WriteFile(outside, []byte("include_if_exists = 'queen.conf' # for Queen"), 0o600), includeSettings(dir)); err != nil {
		t.Errorf("after the user has added the line: %v", err)
	}
}

func TestIncludeLineIsAddedUnlessPostgreSQLWouldReadIt(t *testing.T) {
	for text, wantAdded := range map[string]bool{
		"#include_if_exists = 'queen.conf'\n":                true,
		"port = 5432 # include_if_exists = 'queen.conf'\n":   true,
		"include_if_exists = 'queen.conf.old'\n":             true,
		"port = 5432\r\ninclude_if_exists='queen.conf'\r\n":  false,
		"port = 5432\n\tinclude_if_exists 'queen.conf' # ok": false,
		"INCLUDE = 'queen.conf'\n":                           false,
	} {
		path := filepath.Join(t.TempDir(), "postgresql.conf")
		if err := errors.Join(os.WriteFile(path, []byte(text), 0o600), includeSettings(filepath.Dir(path))); err != nil {
			t.Fatal(err)
		}
		if got, err := os.ReadFile(path); err != nil || (string(got) != text) != wantAdded {
			t.Errorf("%q became %q, %v; want the line added: %v", text, got, err, wantAdded)
		}
	}
}
