package main

import "path"

func init() {
	add := func(name, test, file, old, replacement string) {
		register(mutant{name: "input: " + name, pkg: "./" + path.Dir(file), test: test, changes: []change{{file, old, replacement}}})
	}
	const msgfile = "cmd/queen/internal/msgfile/"
	add("epoch seconds read as milliseconds", "TestTime", "queen/parse/time.go", "n != 0 && n < epochMillisMin", "false")
	add("duration rounded silently", "TestDuration", "queen/parse/duration.go", "d%unit != 0", "false")
	add("unpaired surrogate replaced", "TestText", "queen/parse/text.go", "replaced > 0", "false")
	add("raw bytes lose carriage returns", "TestFilesAsPeopleSaveThem", msgfile+"reader.go", "if r.format == Lines {", "if true {")
	add("null accepted as an id", "TestField", msgfile+"json.go", "!identifier.Match(value)", "false")
}
