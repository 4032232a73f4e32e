package parse

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
)

const fileBytesMax = 1 << 20

// File returns the text of a small file, such as a password, without final line breaks.
// See [FileBytes].
func File(flag, path string) (string, error) {
	b, err := FileBytes(flag, path)
	if err != nil {
		return "", err
	}
	text := strings.TrimRight(string(b), "\r\n")
	switch {
	case text == "":
		return "", fmt.Errorf("%s: %s is empty", flag, path)
	case strings.Contains(text, "\x00"):
		return "", fmt.Errorf("%s: %s has NUL bytes, as UTF-16 without a byte order mark does; save it as UTF-8", flag, path)
	}
	return text, nil
}

// FileBytes returns the content of a small file. Text is converted to UTF-8 without a byte order
// mark. Errors start with flag, the setting that names the file. They leave out a path that may
// be the secret itself.
func FileBytes(flag, path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", flag, openError(path, err))
	}
	defer func() { _ = f.Close() }()
	b, err := io.ReadAll(io.LimitReader(f, fileBytesMax+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s: %w", flag, err)
	case len(b) > fileBytesMax:
		return nil, fmt.Errorf("%s: %s is larger than 1 MiB", flag, path)
	}
	b, err = io.ReadAll(Text(bytes.NewReader(b)))
	if err != nil {
		return nil, fmt.Errorf("%s: %s: %w", flag, path, err)
	}
	return b, nil
}

var (
	// Several lines, PEM, JSON, a JWT, or PEM or DER in base64.
	contentPattern = regexp.MustCompile(`\S\s*[\r\n]\s*\S|-----BEGIN|^\W*\{|\beyJ[\w-]{8}|^\W*(LS0tLS1|MI[G-I])[\w+/]{20}`)
	// Explicitly relative, absolute in lower case, or with a known extension.
	pathPattern = regexp.MustCompile(`^(\.\.?|~)/|^(/[a-z0-9._-]+){2,}$|^[\w ./-]+\.(?i:pem|crt|cer|der|key|p12|pfx|jks|txt|json|jwks|jwt|ya?ml)\s*$`)
)

// openError hides a path unless it clearly is one. A password can look like any file name.
func openError(path string, err error) error {
	top, _, nested := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	if strings.HasPrefix(path, "/") {
		top = "/" + top
	}
	const fix = "write the content to a file, and give the path of that file"
	switch {
	case exists(path):
		return err
	case contentPattern.MatchString(path):
		return errors.New("the value looks like the content of a file rather than a path, so it is not shown; " + fix)
	case pathPattern.MatchString(path), nested && len(top) > 2 && exists(top):
		return err
	}
	return fmt.Errorf("%w; the value is not shown, because it may be content rather than a path: correct the path, or %s", errors.Unwrap(err), fix)
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
