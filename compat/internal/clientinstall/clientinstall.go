// Package clientinstall installs third-party client libraries in the user's cache directory.
package clientinstall

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

// Python returns the interpreter of a virtual environment with the packages of a requirements.txt.
func Python(ctx context.Context, requirements string) (string, error) {
	dir, err := Cached(requirements, func(dir string) []*exec.Cmd {
		return []*exec.Cmd{
			exec.CommandContext(ctx, "python3", "-m", "venv", dir),
			exec.CommandContext(ctx, filepath.Join(dir, "bin", "python"), "-m", "pip", "install", "-q",
				"--disable-pip-version-check", "-r", requirements),
		}
	})
	return filepath.Join(dir, "bin", "python"), err
}

// Node returns a value for NODE_PATH with the packages of a package.json.
func Node(ctx context.Context, manifest string) (string, error) {
	dir, err := Cached(manifest, func(dir string) []*exec.Cmd {
		return []*exec.Cmd{
			exec.CommandContext(ctx, "cp", manifest, dir),
			exec.CommandContext(ctx, "npm", "install", "--prefix", dir, "--no-audit", "--no-fund", "--no-package-lock", "--ignore-scripts"),
		}
	})
	return filepath.Join(dir, "node_modules"), err
}

// Cached returns a directory in the user's cache, keyed by the content of a manifest. It runs
// commands to fill the directory on first use, and again if that was interrupted. Concurrent callers wait for the first.
func Cached(manifest string, commands func(dir string) []*exec.Cmd) (string, error) {
	content, err := os.ReadFile(manifest)
	if err != nil {
		return "", err
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	sum := sha256.Sum256(content)
	dir := filepath.Join(cache, "queen-clients", filepath.Base(filepath.Dir(manifest))+"-"+hex.EncodeToString(sum[:6]))
	lock, err := lockFile(dir + ".lock")
	if err != nil {
		return "", err
	}
	defer lock.Close()
	complete := filepath.Join(dir, "complete")
	if _, err := os.Stat(complete); err == nil {
		return dir, nil
	}
	if err := os.RemoveAll(dir); err != nil {
		return "", err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	for _, cmd := range commands(dir) {
		if err := Run(cmd); err != nil {
			return "", err
		}
	}
	return dir, os.WriteFile(complete, nil, 0o644)
}

// lockFile waits until no other test or process holds the file. Closing it releases the lock.
func lockFile(path string) (*os.File, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return nil, err
	}
	f, err := os.Create(path)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// Run runs a build command. Its error includes the command's output.
func Run(cmd *exec.Cmd) error {
	out, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w\n%s", strings.Join(cmd.Args, " "), err, out)
	}
	return nil
}
