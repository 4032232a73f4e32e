//go:build release

package main

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
)

func TestNoCommandShowsAMisplacedPassword(t *testing.T) {
	t.Parallel()
	address, dir := refusingServer(t), t.TempDir()
	misplaced := []string{`postgres://app:SECRET%,SECRET="/SECRET @` + address + "/db", "host=" + dir + " password='SECRET SECRET'"}
	stopped, stop := context.WithCancel(t.Context())
	stop()
	tried := map[string]bool{} // flags that commands share
	visit(t, func(node *kong.Node) {
		if !node.Leaf() {
			return
		}
		ctx, base := stopped, strings.Fields(node.FullPath())[1:] // only client commands may do any work
		for _, f := range node.Flags {
			switch f.Name {
			case "url":
				ctx, base = t.Context(), append(base, "--url="+address)
			case "brokers", "http":
				base = append(base, "--"+f.Name+"="+address)
			case "data-dir":
				base = append(base, "--data-dir="+dir)
			}
		}
		arguments := slices.Repeat([]string{"1"}, len(node.Positional))
		var lines [][]string // with URL in place of the value
		for i := range len(arguments) + 1 {
			lines = append(lines, slices.Replace(append(slices.Clone(arguments), "")[:max(len(arguments), i+1)], i, i+1, "URL"))
		}
		for _, f := range slices.Concat(node.AllFlags(false)...) {
			if key := f.Name + f.Help; !tried[key] && f.PlaceHolder != "URL" && f.PlaceHolder != "SOURCE" {
				tried[key], lines = true, append(lines, append(slices.Clone(arguments), "--"+f.Name+"=URL"))
			}
		}
		t.Run(node.Path(), func(t *testing.T) {
			t.Parallel()
			for _, line := range lines {
				for _, value := range misplaced {
					args := slices.Clone(base)
					for _, arg := range line {
						args = append(args, strings.Replace(arg, "URL", value, 1))
					}
					wantNoSecret(ctx, t, "", args...)
				}
			}
		})
	})
}
