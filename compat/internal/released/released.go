// Package released builds earlier releases of Queen from the git history.
package released

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
)

// Newest is the last release. Only its brokers run beside the current code, and programs that follow its manual keep working.
const Newest = "0.8.0"

// commits has the commit of each release.
var commits = map[string]string{
	"0.1.0": "1bac6cae0a837a063621619f6c26297965656209",
	"0.2.0": "c8842a8f867d36c8632b36db80956e84198dd1f9",
	"0.3.0": "2bb1a54ef804035c1bd919f3bf2c4d2db4a06e3b",
	"0.4.0": "a86b065a19ef0f75ee70ffb1c83d6d8fb240f070",
	"0.5.0": "30396cdd9910f3e584b974646dbec32e666c04bb",
	"0.6.0": "9e61109751c85e26b8f1c74edc19cd3936e2c3c4",
	"0.7.0": "35d257ade89a6b252226c62c47687dda5d64958c",
	"0.8.0": "7b94ef92a8bf3ed414ceafe90246dd2fbd9da115",
}

// Extract writes a release's source to a new directory in dir, and returns its path.
func Extract(ctx context.Context, version, dir string) (source string, _ error) {
	root, err := Run(ctx, "", "go", "list", "-m", "-f", "{{.Dir}}")
	if err != nil {
		return "", err
	}
	archive := filepath.Join(dir, version+".tar")
	if _, err := Run(ctx, strings.TrimSpace(root), "git", "archive", "--prefix="+version+"/", "-o", archive, commits[version]); err != nil {
		return "", fmt.Errorf("release %s is built from the git history; in a shallow clone, run git fetch --unshallow: %w", version, err)
	}
	_, err = Run(ctx, dir, "tar", "-xf", archive)
	return filepath.Join(dir, version), err
}

// Build compiles an extracted release, and returns the path of the binary.
func Build(ctx context.Context, source string) (binary string, _ error) {
	binary = filepath.Join(filepath.Dir(source), "queen-"+filepath.Base(source))
	_, err := Run(ctx, source, "go", "build", "-buildvcs=false", "-o", binary, "./cmd/queen")
	return binary, err
}

// Run runs a command in dir, and returns its standard output.
func Run(ctx context.Context, dir string, command ...string) (string, error) {
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	var stderr strings.Builder
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", strings.Join(command, " "), err, stderr.String())
	}
	return string(out), nil
}
