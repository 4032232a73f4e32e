package model

import (
	"fmt"
	"strconv"
)

// ExactUnit is a unit of FormatExact.
type ExactUnit struct {
	Size   int64
	Suffix string
}

// MillisecondUnits are the units of a duration that is counted in milliseconds.
var MillisecondUnits = []ExactUnit{{86_400_000, "d"}, {3_600_000, "h"}, {60_000, "m"}, {1000, "s"}, {1, "ms"}}

// FormatExact uses the first unit that divides n, so that the text parses back to n.
func FormatExact(n int64, units []ExactUnit) string {
	for _, u := range units {
		if n > 0 && n%u.Size == 0 {
			return fmt.Sprint(n/u.Size, u.Suffix)
		}
	}
	return strconv.FormatInt(n, 10)
}
