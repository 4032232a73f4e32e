package topicconfig

import (
	"fmt"
	"math"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Markdown renders all topic configs as a Markdown table.
func Markdown() string {
	var b strings.Builder
	b.WriteString("| Topic config | Default | Values | Cluster-wide default | Effect |\n|---|---|---|---|---|\n")
	for i := range table {
		c := &table[i]
		fmt.Fprintf(&b, "| %s | %s | %s | %s | %s |\n", code(c.Name), code(c.Default), c.validValues(), code(c.brokerName), c.Doc)
	}
	return b.String()
}

func (c *Config) validValues() string {
	switch {
	case c.allowed != nil && c.Type == kmsg.ConfigTypeList:
		return "list of " + code(strings.Join(c.allowed, "`, `"))
	case c.allowed != nil:
		return code(strings.Join(c.allowed, "`, `"))
	case c.min == math.MinInt64:
		return "any integer"
	case c.max == math.MaxInt64:
		return fmt.Sprintf("%d or more", c.min)
	case c.max > 0 && c.Type != kmsg.ConfigTypeList:
		return fmt.Sprintf("%d to %d", c.min, c.max)
	}
	return strings.ToLower(c.Type.String())
}

func code(s string) string {
	if s == "" {
		return ""
	}
	return "`" + s + "`"
}
