package parse

import (
	"fmt"
	"io"
	"os"
	"strings"
)

const fileBytesMax = 1 << 20

// File returns the text of a small file, such as a password or a certificate, without a byte
// order mark and final line breaks. Errors start with flag, the setting that names the file.
func File(flag, path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", fmt.Errorf("%s: %w", flag, err)
	}
	defer func() { _ = f.Close() }()
	b, err := io.ReadAll(io.LimitReader(f, fileBytesMax+1))
	if err != nil {
		return "", fmt.Errorf("%s: %w", flag, err)
	}
	text := strings.TrimRight(strings.TrimPrefix(string(b), "\ufeff"), "\r\n")
	if text == "" || len(b) > fileBytesMax || strings.Contains(text, "\x00") {
		return "", fmt.Errorf("%s: %s must hold 1 byte to 1 MiB of UTF-8 text", flag, path)
	}
	return text, nil
}
