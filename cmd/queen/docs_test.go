package main

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
)

// The reference tables of the manual are generated from the kong model.
func TestReferenceDocsAreGolden(t *testing.T) {
	t.Parallel()
	var root *kong.Node
	var commands []*kong.Node
	visit(t, func(node *kong.Node) {
		switch {
		case node.Parent == nil:
			root = node
		case node.Leaf():
			commands = append(commands, node)
		}
	})
	// Flags that a family of commands shares are listed once.
	families := map[string][]*kong.Node{}
	index := "| Command | Description |\n|---|---|\n"
	for _, node := range commands {
		families[family(node)] = append(families[family(node)], node)
		index += tableRow(commandLink(node), markdown(node.Help))
	}
	listed := listedFlags{}
	listed.add(families["serve"][0].Flags, commandLink(families["serve"][0]))
	checkGenerated(t, "../../docs/cli.md", map[string]string{ // in the page's order, because later sections link to earlier ones
		"commands": index,
		"client":   familyReference(families["client"], "[client commands](#client-commands)", listed),
		"bench":    familyReference(families["bench"], "[benchmarks](#benchmarks)", listed),
		"other":    familyReference(families["other"], "[other commands](#other-commands)", listed),
	})
	checkGenerated(t, "../../docs/configuration.md", map[string]string{
		"global": flagTable(root.Flags),
		"serve":  flagTable(families["serve"][0].Flags),
	})
}

// commandLink returns a link to the section of a command.
func commandLink(node *kong.Node) string {
	target := "#" + strings.ReplaceAll(node.FullPath(), " ", "-")
	if family(node) == "serve" {
		target = "configuration.md#broker-flags"
	}
	return fmt.Sprintf("[`%s`](%s)", node.FullPath(), target)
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

// listedFlags maps the table row of a flag to a link to the section that first has it.
type listedFlags map[string]string

func (l listedFlags) add(flags []*kong.Flag, link string) {
	for _, f := range flags {
		if row := flagTable([]*kong.Flag{f}); l[row] == "" {
			l[row] = link
		}
	}
}

// render is flagTable for the section with the given link. If an earlier section has several of
// the flags, it only names those and links there.
func (l listedFlags) render(flags []*kong.Flag, link string) []string {
	const several = 4
	from := func(f *kong.Flag) string { return l[flagTable([]*kong.Flag{f})] }
	names := map[string][]string{}
	for _, f := range flags {
		if from(f) != "" {
			names[from(f)] = append(names[from(f)], codeSpan("--"+f.Name))
		}
	}
	own := slices.DeleteFunc(slices.Clone(flags), func(f *kong.Flag) bool { return len(names[from(f)]) >= several })
	blocks := []string{flagTable(own)}
	for _, section := range slices.Sorted(maps.Keys(names)) {
		if len(names[section]) >= several {
			blocks = append(blocks, "Flags as for "+section+": "+strings.Join(names[section], ", ")+".\n")
		}
	}
	l.add(own, link)
	return blocks
}

// familyReference renders the flags common to all nodes, then a section for each node.
func familyReference(nodes []*kong.Node, link string, listed listedFlags) string {
	shared := func(f *kong.Flag) bool {
		for _, node := range nodes {
			if !slices.ContainsFunc(node.Flags, func(g *kong.Flag) bool { return g.Name == f.Name && g.Help == f.Help }) {
				return false
			}
		}
		return true
	}
	blocks := listed.render(slices.DeleteFunc(slices.Clone(nodes[0].Flags), func(f *kong.Flag) bool { return !shared(f) }), link)
	for _, node := range nodes {
		blocks = append(blocks, "### "+node.FullPath()+"\n", markdown(node.Help)+"\n", argumentTable(node.Positional))
		blocks = append(blocks, listed.render(slices.DeleteFunc(slices.Clone(node.Flags), shared), commandLink(node))...)
	}
	return strings.Join(slices.DeleteFunc(blocks, func(s string) bool { return s == "" }), "\n")
}

func argumentTable(arguments []*kong.Positional) string {
	if len(arguments) == 0 {
		return ""
	}
	table := "| Argument | Description |\n|---|---|\n"
	for _, a := range arguments {
		table += tableRow(codeSpan(a.Summary()), markdown(a.Help))
	}
	return table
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
		name := "--" + f.Name
		if f.Tag.Negatable != "" {
			name = "--[no-]" + f.Name
		}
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
