package parse

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"
)

const wantSize = "a size such as 4096, 64KiB or 1GB"

// Size parses a number of bytes. kB, MB, GB and TB are powers of 1000, and KiB, MiB, GiB and
// TiB are powers of 1024, in any case. Only a plain integer may be negative, for settings in
// which -1 means unlimited.
func Size(s string) (int64, error) { return SizeIn(s, 1) }

// SizeIn parses a setting that is counted in units of the given number of bytes, and returns
// the count. A plain integer is the count itself. A size is rounded down, but never to 0,
// which usually disables the setting.
func SizeIn(s string, unit int64) (int64, error) {
	s = strings.TrimSpace(s)
	if len(s) > quantityBytesMax {
		return 0, invalid(wantSize, s, "is too long")
	}
	if n, err := strconv.ParseInt(s, 10, 64); err == nil {
		return n, nil
	}
	if strings.Contains(s, ",") {
		return 0, invalid(wantSize, s, commaCause)
	}
	m := quantity.FindStringSubmatch(s)
	if m == nil || m[0] != s || m[2] == "" {
		return 0, invalid(wantSize, s, "is neither a 64-bit integer nor a positive number with a unit")
	}
	number, name := m[1], strings.ToUpper(m[2])
	bytes, err := humanize.ParseBigBytes(s)
	switch {
	case err != nil:
		return 0, invalid(wantSize, s, "has an unknown unit")
	case name == "B" && strings.Contains(number, "."):
		return 0, invalid(wantSize, s, "is not a whole number of bytes")
	case name != "B" && len(name) == 1:
		return 0, invalid(wantSize, s, fmt.Sprintf("could be decimal or binary; write %[1]s%[2]sB or %[1]s%[2]siB", number, name))
	case !bytes.IsInt64():
		return 0, invalid(wantSize, s, "is too large")
	}
	if bytes.Int64() < unit && strings.Trim(number, "0.") != "" {
		return 0, invalid(fmt.Sprintf("0 or at least %dB", unit), s, "would be rounded to 0")
	}
	return bytes.Int64() / unit, nil
}
