package broker

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/google/uuid"

	"queenmq/store/fileowner"
)

// identity is saved in the data directory. It lets a restarted broker reclaim its ID
// immediately, without waiting for the previous registration to expire.
type identity struct {
	BrokerID int32     `json:"broker_id"` // 0 if not yet assigned
	Instance uuid.UUID `json:"instance"`  // the process that last used the directory
}

func readIdentity(dir string) (identity, error) {
	var id identity
	b, err := os.ReadFile(identityFile(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return id, nil
	}
	if err != nil {
		return id, fmt.Errorf("read the broker's identity: %w", err)
	}
	if err := json.Unmarshal(b, &id); err != nil {
		return id, fmt.Errorf("read the broker's identity: %s: %w; delete the file to get a new broker ID", identityFile(dir), err)
	}
	return id, nil
}

// write saves the identity atomically. A truncated file left by a crash would prevent the
// next start.
func (id identity) write(dir string) error {
	b, err := json.Marshal(id)
	if err != nil {
		return err
	}
	if err := replaceFile(identityFile(dir), append(b, '\n')); err != nil {
		return fmt.Errorf("save the broker's identity: %w", err)
	}
	return nil
}

// replaceFile writes and syncs a temporary file, then renames it to path.
func replaceFile(path string, b []byte) error {
	f, err := os.OpenFile(path+".new", os.O_WRONLY|os.O_CREATE|os.O_TRUNC|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(b)
	if err := errors.Join(err, fileowner.Inherit(f.Name()), f.Sync(), f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}

func identityFile(dir string) string { return filepath.Join(dir, "broker.json") }
