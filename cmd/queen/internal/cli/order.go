package cli

import (
	"errors"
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
	order := strings.ToLower(c.Order)
	switch {
	case !slices.Contains([]string{"", "partition", "key", "none"}, order):
		return errors.New("--order must be partition, key or none")
	case c.Unordered && order != "" && order != "none":
		return fmt.Errorf("--unordered disagrees with --order %s; use only --order", c.Order)
	}
	c.Order = order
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
