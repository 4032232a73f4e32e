package localpg

import (
	"archive/tar"
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"

	"github.com/klauspost/compress/zstd"

	"queenmq/store/datadir"
)

// Limits on the memory that a backup file can make Restore allocate.
const (
	manifestBytesMax = 4 << 10
	zstdWindowMax    = 128 << 20
)

// Restore creates the cluster of cfg.DataDir from a backup. It never replaces a cluster.
// The copy is extracted and recovered in a staging directory, where finish is called with
// its URL, and moves into place only if all of that succeeds.
//
// appendix gets the further files of Backup. The backup's checksum is verified after appendix and
// before finish.
func Restore(ctx context.Context, cfg Config, backup io.Reader, progress Progress, appendix func(*tar.Reader) error, finish func(url string) error) (err error) {
	in, err := zstd.NewReader(backup, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(zstdWindowMax))
	if err != nil {
		return err
	}
	defer in.Close()
	archive := tar.NewReader(in)
	m, err := readManifest(archive)
	if err != nil {
		return err
	}
	as, dataDir, err := restoreTarget(ctx, cfg.withDefaults(), m)
	if err != nil {
		return err
	}
	release, err := datadir.Lock(dataDir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, sweepUnfinished(dataDir), release()) }()
	if err := sweepUnfinished(dataDir); err != nil {
		return err
	}
	cfg.DataDir, err = os.MkdirTemp(dataDir, "pg.new-*")
	if err != nil {
		return err
	}
	staged := filepath.Join(cfg.DataDir, "pg")
	counted := &progressWriter{total: m.Bytes, report: progress}
	if err := extract(ctx, archive, staged, counted); err != nil {
		return readError(ctx, err)
	}
	if err := readAppendix(ctx, io.TeeReader(in, counted), appendix); err != nil {
		return err
	}
	if err := ownTree(cfg.DataDir, as); err != nil {
		return err
	}
	if err := recoverStaged(ctx, cfg, finish); err != nil {
		return fmt.Errorf("recover the restored database: %w", err)
	}
	if err := os.Rename(staged, filepath.Join(dataDir, "pg")); err != nil {
		return err
	}
	return syncDir(dataDir)
}

// readAppendix reads the rest of a backup after the first archive.
func readAppendix(ctx context.Context, r io.Reader, appendix func(*tar.Reader) error) error {
	rest := bufio.NewReader(r)
	next, err := rest.ReadByte()
	for err == nil && next == 0 { // the first archive may be padded
		next, err = rest.ReadByte()
	}
	if err == nil {
		if err := errors.Join(rest.UnreadByte(), appendix(tar.NewReader(rest))); err != nil {
			return err
		}
		_, err = io.Copy(io.Discard, rest) // the checksum is at the end
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return readError(ctx, err)
	}
	return nil
}

func readManifest(archive *tar.Reader) (m manifest, err error) {
	header, err := archive.Next()
	switch {
	case errors.Is(err, zstd.ErrMagicMismatch), errors.Is(err, io.EOF), err == nil && header.Name != manifestName:
		return m, errors.New("the input is not a backup: use the unchanged file that queen backup wrote")
	case err == nil:
		err = json.NewDecoder(io.LimitReader(archive, manifestBytesMax)).Decode(&m)
	}
	switch {
	case err != nil:
		return m, fmt.Errorf("the backup is unreadable, damaged or incomplete: %w", err)
	case m.Format != backupFormat:
		return m, fmt.Errorf("the backup has format %d, and this version reads format %d: upgrade queen", m.Format, backupFormat)
	case m.Arch != runtime.GOARCH:
		return m, fmt.Errorf("the backup was made on %q, and this machine is %s: restore it there, and move the data with pg_dump", m.Arch, runtime.GOARCH)
	}
	return m, nil
}

// readError blames the backup for an error, unless the file system or ctx caused it.
func readError(ctx context.Context, err error) error {
	var system *fs.PathError
	if errors.As(err, &system) || ctx.Err() != nil {
		return err
	}
	return fmt.Errorf("the backup is damaged or incomplete: %w; copy it again, or use another backup", err)
}

// restoreTarget creates the data directory and checks that the backup can run there.
func restoreTarget(ctx context.Context, cfg Config, m manifest) (as *account, dataDir string, err error) {
	if err := cfg.validate(); err != nil {
		return nil, "", err
	}
	pgDir := filepath.Join(cfg.DataDir, "pg")
	if _, err := os.Lstat(pgDir); err == nil {
		return nil, "", fmt.Errorf("%s already exists: choose another --data-dir, or stop the broker and move that directory away", pgDir)
	}
	as, err = chooseAccount(pgDir, false)
	if err != nil {
		return nil, "", err
	}
	bin, err := locate(ctx, cfg.BinDir, as, m.Postgres)
	if err != nil {
		return nil, "", fmt.Errorf("the backup needs PostgreSQL %d: %w", m.Postgres, err)
	}
	dataDir, err = makeDataDir(cfg.DataDir, as)
	if err != nil {
		return nil, "", err
	}
	return as, dataDir, checkReach(ctx, dataDir, as, bin)
}

// extract writes the rest of the archive to a new directory. It does not sync the files,
// because PostgreSQL syncs its whole directory before recovery.
func extract(ctx context.Context, archive *tar.Reader, dir string, progress io.Writer) error {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	for ctx.Err() == nil {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		switch path := filepath.Join(dir, header.Name); {
		case !filepath.IsLocal(header.Name):
			err = fmt.Errorf("entry %q is outside the database directory", header.Name)
		case header.Typeflag == tar.TypeDir:
			err = os.MkdirAll(path, 0o700)
		case header.Typeflag == tar.TypeReg:
			err = extractFile(path, io.TeeReader(archive, progress))
		default:
			err = fmt.Errorf("entry %q is neither a file nor a directory", header.Name)
		}
		if err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}

func extractFile(path string, r io.Reader) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, r)
	return errors.Join(err, f.Close())
}

// ownTree makes the account the owner of a tree. The top directory comes last, so that the account
// cannot change the tree meanwhile.
func ownTree(dir string, as *account) error {
	var paths []string
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		paths = append(paths, path)
		return err
	})
	for _, path := range slices.Backward(paths) {
		if err == nil {
			err = as.own(path)
		}
	}
	return err
}

// recoverStaged replays the backup's WAL and shuts down cleanly. The operator's settings are
// set aside meanwhile, because they may name the source's standbys or WAL archive.
func recoverStaged(ctx context.Context, cfg Config, finish func(url string) error) error {
	pgDir := filepath.Join(cfg.DataDir, "pg")
	if _, err := os.Stat(filepath.Join(pgDir, "backup_label")); err != nil {
		return errors.New("the backup contains no database")
	}
	renameSettings := func(from, to string) error {
		for _, name := range []string{localConfFile, "postgresql.auto.conf"} {
			path := filepath.Join(pgDir, name)
			if err := os.Rename(path+from, path+to); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
		return syncDir(pgDir)
	}
	if err := renameSettings("", ".restoring"); err != nil {
		return err
	}
	s, err := Start(ctx, cfg)
	if err != nil {
		return err
	}
	return errors.Join(finish(s.URL()), s.Stop(ctx), renameSettings(".restoring", ""))
}
