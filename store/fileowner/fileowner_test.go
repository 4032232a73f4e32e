package fileowner

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestInheritFollowsNoLink(t *testing.T) {
	t.Parallel()
	dir, outside := t.TempDir(), filepath.Join(t.TempDir(), "outside")
	if err := os.Chown(dir, 4242, 4242); err != nil {
		t.Skipf("only root can change owners: %v", err)
	}
	file, soft, hard := filepath.Join(dir, "file"), filepath.Join(dir, "soft"), filepath.Join(dir, "hard")
	var inner, outer syscall.Stat_t
	err := errors.Join(os.WriteFile(file, nil, 0o600), os.WriteFile(outside, nil, 0o600), Inherit(file),
		os.Symlink(outside, soft), Inherit(soft), os.Link(outside, hard), Inherit(hard), syscall.Stat(file, &inner), syscall.Stat(outside, &outer))
	if err != nil || inner.Uid != 4242 || inner.Gid != 4242 || outer.Uid != 0 {
		t.Errorf("the file belongs to %d:%d and the links' target to %d: %v", inner.Uid, inner.Gid, outer.Uid, err)
	}
}
