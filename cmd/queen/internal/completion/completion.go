// Package completion provides shell completion. Embed Commands in a kong grammar. The shell
// scripts in this directory pass the words typed so far to a hidden command, which responds
// from the grammar, so the scripts never change with the commands.
package completion

import (
	"embed"
	"fmt"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"queenmq/cmd/queen/internal/command"
)

// Commands lists the completion commands.
type Commands struct {
	Completion scriptCommand   `cmd:"" help:"Print the completion script for bash, zsh or fish."`
	Complete   completeCommand `cmd:"" name:"__complete" hidden:""`
}

//go:embed queen.bash queen.zsh queen.fish
var scripts embed.FS

type scriptCommand struct {
	Shell string `arg:"" enum:"bash,zsh,fish" help:"Shell: ${enum}."`
}

// Run prints the script.
func (c *scriptCommand) Run(env *command.Env) error {
	script, err := scripts.ReadFile("queen." + c.Shell)
	if err == nil {
		_, err = env.Stdout.Write(script)
	}
	return err
}

type completeCommand struct {
	Words []string `arg:"" sep:"none"` // after "queen"; the last is incomplete and may be empty
}

// Run prints one candidate per line. Without any, the scripts offer file names.
func (c *completeCommand) Run(env *command.Env, parsed *kong.Context) error {
	typed, current := c.Words[:len(c.Words)-1], c.Words[len(c.Words)-1]
	if current == "=" { // bash splits --flag=value into three words
		current = ""
	}
	prefix := ""
	if name, value, found := strings.Cut(current, "="); found && strings.HasPrefix(name, "--") {
		typed, prefix, current = append(typed, name), name+"=", value
	}
	for _, word := range candidates(parsed.Model.Node, typed, strings.HasPrefix(current, "-")) {
		if word != "" && strings.HasPrefix(word, current) {
			fmt.Fprintln(env.Stdout, prefix+word)
		}
	}
	return nil
}

// candidates returns the words that may follow the typed ones.
func candidates(root *kong.Node, typed []string, wantFlag bool) (words []string) {
	node, arguments := root, 0
	var pending *kong.Flag // the flag that awaits its value
	for _, word := range typed {
		child := slices.IndexFunc(node.Children, func(n *kong.Node) bool { return n.Name == word })
		switch {
		case word == "=", word == "help" && node == root:
		case pending != nil:
			pending = nil
		case strings.HasPrefix(word, "-"):
			pending = flagWithValue(node, word)
		case child >= 0:
			node = node.Children[child]
		default:
			arguments++
		}
	}
	switch {
	case pending != nil:
		return pending.EnumSlice()
	case wantFlag:
		for _, flag := range slices.Concat(node.AllFlags(true)...) {
			words = append(words, "--"+flag.Name)
			if flag.Tag.Negatable != "" {
				words = append(words, "--no-"+flag.Name)
			}
		}
		return words
	case arguments < len(node.Positional):
		return node.Positional[arguments].EnumSlice()
	}
	for _, child := range node.Children {
		if !child.Hidden {
			words = append(words, child.Name)
		}
	}
	return words
}

// flagWithValue returns the flag that word names, if it takes a value.
func flagWithValue(node *kong.Node, word string) *kong.Flag {
	for _, flag := range slices.Concat(node.AllFlags(false)...) {
		if !flag.IsBool() && (word == "--"+flag.Name || word == "-"+string(flag.Short)) {
			return flag
		}
	}
	return nil
}
