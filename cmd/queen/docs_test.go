package main

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
)

// The reference tables of the manual are generated from the kong model. They only name most flags;
// TestHelpIsGolden guards their defaults, variables and descriptions.
func TestReferenceDocsAreGolden(t *testing.T) {
	t.Parallel()
	var root *kong.Node
	families := map[string][]*kong.Node{}
	visit(t, func(node *kong.Node) {
		switch {
		case node.Parent == nil:
			root = node
		case node.Leaf():
			families[family(node)] = append(families[family(node)], node)
		}
	})
	clientFlags := sharedFlags(families["client"])
	checkGenerated(t, "../../docs/cli.md", map[string]string{
		"client":       commandTable(families["client"], clientFlags),
		"client-flags": flagTable(clientFlags),
		"bench":        summaryTable(families["bench"]),
		"other":        commandTable(families["other"], nil),
	})
	checkGenerated(t, "../../docs/configuration.md", map[string]string{
		"global": flagTable(root.Flags),
		"serve":  flagTable(families["serve"][0].Flags),
	})
}

// family returns the section of the manual that documents a command.
func family(node *kong.Node) string {
	switch {
	case node.Path() == "serve":
		return "serve"
	case node.Parent.Name == "bench":
		return "bench"
	case slices.ContainsFunc(node.Flags, func(f *kong.Flag) bool { return f.Name == "url" }):
		return "client"
	}
	return "other"
}

func hasFlag(flags []*kong.Flag, f *kong.Flag) bool {
	return slices.ContainsFunc(flags, func(g *kong.Flag) bool { return g.Name == f.Name && g.Help == f.Help })
}

// sharedFlags returns the flags that all nodes have.
func sharedFlags(nodes []*kong.Node) []*kong.Flag {
	shared := slices.Clone(nodes[0].Flags)
	for _, node := range nodes[1:] {
		shared = slices.DeleteFunc(shared, func(f *kong.Flag) bool { return !hasFlag(node.Flags, f) })
	}
	return shared
}

// commandTable renders a row for each command, with the names of the flags that are not shared.
func commandTable(nodes []*kong.Node, shared []*kong.Flag) string {
	table := "| Command | Description | Flags |\n|---|---|---|\n"
	for _, node := range nodes {
		var names []string
		for _, f := range node.Flags {
			if !f.Hidden && !hasFlag(shared, f) {
				names = append(names, codeSpan(longFlagName(f)))
			}
		}
		table += tableRow(commandSynopsis(node), markdown(node.Help), strings.Join(names, " "))
	}
	return table
}

// summaryTable is commandTable without flags.
func summaryTable(nodes []*kong.Node) string {
	table := "| Command | Description |\n|---|---|\n"
	for _, node := range nodes {
		table += tableRow(commandSynopsis(node), markdown(node.Help))
	}
	return table
}

func commandSynopsis(node *kong.Node) string {
	words := []string{node.FullPath()}
	for _, argument := range node.Positional {
		words = append(words, argument.Summary())
	}
	return codeSpan(strings.Join(words, " "))
}

func longFlagName(f *kong.Flag) string {
	if f.Tag.Negatable != "" {
		return "--[no-]" + f.Name
	}
	return "--" + f.Name
}

// flagTable renders flags, omitting the variable column if it would be empty.
func flagTable(flags []*kong.Flag) string {
	if len(flags) == 0 {
		return ""
	}
	hasVariables := slices.ContainsFunc(flags, func(f *kong.Flag) bool { return len(f.Envs) > 0 })
	row := func(flag, variable, value, help string) string {
		if hasVariables {
			return tableRow(flag, variable, value, help)
		}
		return tableRow(flag, value, help)
	}
	table := row("Flag", "Variable", "Default", "Description") + row("---", "---", "---", "---")
	for _, f := range flags {
		name := longFlagName(f)
		if f.Short != 0 {
			name = fmt.Sprintf("-%c, %s", f.Short, name)
		}
		if !f.IsBool() {
			name += " " + cmp.Or(f.PlaceHolder, "VALUE")
		}
		value := codeSpan(f.Default)
		if f.Required {
			value = "required"
		}
		help := strings.Replace(f.Help, " (default: "+f.Default+")", "", 1)
		table += row(codeSpan(name), codeSpan(strings.Join(f.Envs, ", ")), value, markdown(help))
	}
	return table
}

func tableRow(cells ...string) string { return "| " + strings.Join(cells, " | ") + " |\n" }

func codeSpan(s string) string {
	if s == "" {
		return ""
	}
	return "`" + s + "`"
}

// markdown escapes the characters of a help text that Markdown would interpret.
var markdown = strings.NewReplacer("|", `\|`, "__", `\_\_`, "*", `\*`, "<", `\<`).Replace

// checkGenerated compares the marked sections of a page with the given text, or rewrites
// them with -update.
func checkGenerated(t *testing.T, path string, sections map[string]string) {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	page := string(data)
	for name, text := range sections {
		start, end := "<!-- generated: "+name+" -->\n", "<!-- /generated -->"
		before, rest, _ := strings.Cut(page, start)
		current, after, found := strings.Cut(rest, end)
		if !found {
			t.Fatalf("%s has no section between %q and %q", path, start, end)
		}
		want := "\n" + text + "\n"
		if current != want && !*update {
			t.Errorf("%s: section %q is out of date; run make golden", path, name)
		}
		page = before + start + want + end + after
	}
	if *update {
		if err := os.WriteFile(path, []byte(page), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}
