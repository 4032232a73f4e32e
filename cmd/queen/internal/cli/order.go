package cli

import (
	"fmt"
	"slices"
	"strings"
)

// orderFlags choose the order of a new group.
type orderFlags struct {
	Order     string `placeholder:"ORDER" help:"Which messages a new group runs in sequence: partition, key or none (default: the queue's option)."`
	Unordered bool   `help:"The same as --order none."`
}

func (c *orderFlags) checkOrder() error {
	c.Order = strings.ToLower(c.Order)
	switch {
	case !slices.Contains([]string{"", "partition", "key", "none"}, c.Order):
		return fmt.Errorf("--order is %q, must be partition, key or none", c.Order)
	case c.Unordered && c.Order != "" && c.Order != "none":
		return fmt.Errorf("--unordered disagrees with --order %s; use only --order", c.Order)
	}
	return nil
}

// kindCell returns a group's kind and order as one word, so that scripts can split the row.
func kindCell(kind, order string) string {
	if order == "" {
		return orDash(&kind)
	}
	if kind == "unordered" {
		kind = "ordered"
	}
	return kind + "-by-" + order
}
