package objects

import (
	"os"
	"path/filepath"
	"testing"
)

func TestFileStaysFailed(t *testing.T) {
	t.Parallel()
	a := &appendFile{} // writes to a nil file fail
	_, err := a.Append([]byte("a"))
	if err == nil {
		t.Fatal("the append succeeded")
	}
	a.f, err = os.Create(filepath.Join(t.TempDir(), "a"))
	if err != nil {
		t.Fatal(err)
	}
	defer a.f.Close()
	if _, err := a.Append([]byte("b")); err == nil {
		t.Error("a file was used again after a failed write")
	}
}
