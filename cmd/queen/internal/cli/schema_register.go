package cli

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/schemaclient"
	"queenmq/cmd/queen/internal/schemafile"
)

// schemaFileFlags names a file and its subject.
type schemaFileFlags struct {
	clientFlags
	Subject    string          `arg:"" help:"Subject, such as orders-value for the values of the topic orders."`
	File       string          `arg:"" help:"File with the schema, or - for stdin."`
	Type       string          `default:"auto" enum:"auto,avro,protobuf,json" help:"Type of the schema: ${enum}. auto goes by the file's extension and content."`
	Reference  []referenceFlag `sep:"none" placeholder:"NAME=SUBJECT[:VERSION]" help:"Registered schema that provides an Avro type, a Protobuf import or a JSON Schema reference. The default version is the latest. Can be repeated."`
	ImportPath []string        `short:"I" sep:"none" placeholder:"DIR" help:"Directory to search for Protobuf imports, before the file's directory and its parents. Can be repeated."`
}

type referenceFlag schemaclient.Reference

var referencePattern = regexp.MustCompile(`^(.+?)=(.*?[^:])(?::(-?\d+|(?i:latest)))?$`)

// UnmarshalText implements encoding.TextUnmarshaler.
func (r *referenceFlag) UnmarshalText(text []byte) (err error) {
	parts := referencePattern.FindSubmatch(text)
	if parts == nil {
		return fmt.Errorf("%q must be NAME=SUBJECT or NAME=SUBJECT:VERSION, such as shop.Address=address:2", text)
	}
	version := versionNumber(schemaclient.Latest)
	if parts[3] != nil {
		err = version.UnmarshalText(parts[3])
	}
	r.Name, r.Subject, r.Number = string(parts[1]), string(parts[2]), int(version)
	return err
}

type schemaRegisterCommand struct{ schemaFileFlags }

// Run registers a file and its imports.
func (c *schemaRegisterCommand) Run(env *command.Env) error {
	return c.apply(env, schemafile.Register, "the change is not compatible, so nothing was registered")
}

type schemaCheckCommand struct{ schemaFileFlags }

// Run checks a file and its imports.
func (c *schemaCheckCommand) Run(env *command.Env) error {
	return c.apply(env, schemafile.Check, "the change is not compatible")
}

// apply loads the files, runs an operation on them, and prints their results.
func (c *schemaFileFlags) apply(env *command.Env, operation func(context.Context, *schemaclient.Client, []*schemafile.File) error, ifIncompatible string) error {
	in := schemafile.Input{Subject: c.Subject, Path: c.File, Stdin: env.Stdin, ImportPaths: c.ImportPath}
	if c.Type != "auto" {
		in.Type = strings.ToUpper(c.Type)
	}
	for _, ref := range c.Reference {
		in.References = append(in.References, schemaclient.Reference(ref))
	}
	files, err := schemafile.Load(in)
	if err != nil {
		return err
	}
	err = c.withRegistry(env, func(registry *schemaclient.Client) error { return operation(env.Ctx, registry, files) })
	if err != nil {
		for _, f := range files {
			if f.Status == schemafile.Registered {
				notice(env, "%s was registered as version %d of %q before the error", f.Path, f.Number, f.Subject)
			}
		}
		if strings.Contains(err.Error(), `"references"`) {
			return fmt.Errorf("%w; this command takes them as --reference NAME=SUBJECT", err)
		}
		return err
	}
	if err := c.showFiles(env, files); err != nil || schemafile.AllCompatible(files) {
		return err
	}
	return errors.New(ifIncompatible)
}

// showFiles also prints the problems on stderr, where the log of a CI step shows them as text.
func (c *schemaFileFlags) showFiles(env *command.Env, files []*schemafile.File) error {
	t := &table{header: []string{"STATUS", "VERSION", "ID", "LEVEL", "FILE", "SUBJECT"}, names: []string{"SUBJECT"}}
	for _, f := range files {
		t.add(string(f.Status), numberCell(f.Number), numberCell(f.ID), orDash(&f.Level), f.Path, f.Subject)
	}
	last := len(files) - 1
	err := c.showValue(env, struct {
		Compatible bool `json:"compatible"`
		*schemafile.File
		Imports []*schemafile.File `json:"imports"`
	}{schemafile.AllCompatible(files), files[last], files[:last]}, t.textFor(env))
	for _, f := range files {
		if f.Status == schemafile.NewSubject {
			notice(env, "%s: the subject %q is new, so there is no version to compare with", f.Path, f.Subject)
			if f == files[last] && !strings.HasSuffix(f.Subject, "-value") && !strings.HasSuffix(f.Subject, "-key") {
				notice(env, "if you meant the values of a topic, their subject is %q", f.Subject+"-value")
			}
		} else if f.Status == schemafile.Compatible && f.Level == "NONE" {
			notice(env, "%s: the subject %q has the level NONE, so every valid schema passes", f.Path, f.Subject)
		}
		for _, problem := range f.Problems {
			notice(env, "%s: %s", f.Path, problem)
		}
	}
	return err
}
