package localpg

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
)

// account is the OS user that the server runs as. Nil means the current user. PostgreSQL refuses to
// run as root, so root must choose another user.
type account struct {
	name   string
	uid    uint32
	gid    uint32
	groups []uint32
}

// accountNames are tried in this order when root creates a new data directory.
var accountNames = []string{"queen", "postgres", "_postgres", "nobody"}

// chooseAccount picks the server's user: the owner of an existing cluster, else of the
// nearest directory above it, else the first of accountNames.
// Set needsName if initdb may run, which fails for a user without a name.
func chooseAccount(pgDir string, needsName bool) (*account, error) {
	me := os.Geteuid()
	owner, err := ownerOf(pgDir)
	exists := err == nil
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("stat database directory: %w", err)
	}
	if me != 0 {
		if exists && owner != uint32(me) {
			return nil, fmt.Errorf("database directory %s belongs to user %s: run as that user or as root, or choose another --data-dir",
				pgDir, userName(owner))
		}
		return nil, nil
	}
	for dir := pgDir; errors.Is(err, fs.ErrNotExist) && dir != filepath.Dir(dir); {
		dir = filepath.Dir(dir)
		owner, err = ownerOf(dir)
	}
	if owner != 0 {
		if u, err := user.LookupId(strconv.Itoa(int(owner))); err == nil {
			return newAccount(u)
		}
		if exists || !needsName {
			// The cluster comes from another machine or container. The numeric id is enough.
			return &account{name: userName(owner), uid: owner, gid: owner}, nil
		}
	}
	return defaultAccount()
}

// defaultAccount returns the server's user if no directory decides it.
func defaultAccount() (*account, error) {
	if os.Geteuid() != 0 {
		return nil, nil
	}
	for _, name := range accountNames {
		if u, err := user.Lookup(name); err == nil && u.Uid != "0" {
			return newAccount(u)
		}
	}
	return nil, errors.New("PostgreSQL does not run as root and none of the users queen, postgres, nobody exists: " +
		"create one (useradd --system queen), or run as another user")
}

func newAccount(u *user.User) (*account, error) {
	uid, err := strconv.ParseUint(u.Uid, 10, 32)
	if err != nil {
		return nil, fmt.Errorf("user %s: id %q: %w", u.Username, u.Uid, err)
	}
	gid, err := strconv.ParseUint(u.Gid, 10, 32)
	if err != nil {
		return nil, fmt.Errorf("user %s: group %q: %w", u.Username, u.Gid, err)
	}
	a := &account{name: u.Username, uid: uint32(uid), gid: uint32(gid)}
	if ids, err := u.GroupIds(); err == nil {
		for _, id := range ids {
			if g, err := strconv.ParseUint(id, 10, 32); err == nil {
				a.groups = append(a.groups, uint32(g))
			}
		}
	}
	return a, nil
}

// sysProcAttr makes a child run as the account, in its own process group.
func (a *account) sysProcAttr() *syscall.SysProcAttr {
	attr := &syscall.SysProcAttr{Setpgid: true}
	if a != nil {
		attr.Credential = &syscall.Credential{Uid: a.uid, Gid: a.gid, Groups: a.groups}
	}
	return attr
}

// own makes the account the owner of path. It does nothing for the current user.
func (a *account) own(path string) error {
	if a == nil {
		return nil
	}
	return os.Lchown(path, int(a.uid), int(a.gid))
}

// id returns the user id that owns the server's files.
func (a *account) id() uint32 {
	if a == nil {
		return uint32(os.Geteuid())
	}
	return a.uid
}

func (a *account) String() string {
	if a == nil {
		return userName(uint32(os.Geteuid()))
	}
	return a.name
}

func ownerOf(path string) (uint32, error) {
	fi, err := os.Stat(path)
	if err != nil {
		return 0, err
	}
	return fi.Sys().(*syscall.Stat_t).Uid, nil
}

func userName(uid uint32) string {
	id := strconv.FormatUint(uint64(uid), 10)
	if u, err := user.LookupId(id); err == nil {
		return u.Username
	}
	return "#" + id
}
