package cli

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/google/uuid"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/schemaclient"
	"queenmq/cmd/queen/internal/terminal"
)

type schemaListCommand struct {
	clientFlags
	Subject string `arg:"" optional:"" help:"Subject whose versions to list."`
	Prefix  string `placeholder:"TEXT" help:"List only the subjects that start with this text."`
	Deleted bool   `help:"Include soft-deleted subjects or versions."`
}

// RejectUnused refuses a prefix beside a subject.
func (c *schemaListCommand) RejectUnused(set command.SetFlags) error {
	return set.Reject(command.Unused{Flag: "prefix", When: c.Subject != "", Reason: "with a subject; remove one of them"})
}

// Run lists versions without their texts.
func (c *schemaListCommand) Run(env *command.Env) error {
	return c.withRegistry(env, func(registry *schemaclient.Client) error {
		versions, err := c.versions(env.Ctx, registry)
		if err != nil {
			return err
		}
		t := &table{header: []string{"VERSION", "ID", "TYPE", "DELETED", "SUBJECT"}, names: []string{"SUBJECT"}}
		for _, v := range versions {
			t.add(itoa(v.Number), itoa(v.ID), v.Type, map[bool]string{true: "yes", false: "-"}[v.Deleted], v.Subject)
		}
		return c.showValue(env, map[string]any{"schemas": versions}, t.textFor(env))
	})
}

// versions reads all subjects with one request. It reads one version at a time for a single subject, or if that response would be too large.
func (c *schemaListCommand) versions(ctx context.Context, registry *schemaclient.Client) (versions []schemaclient.Version, _ error) {
	query := "?deleted=" + strconv.FormatBool(c.Deleted)
	if c.Subject == "" {
		err := registry.Get(ctx, "/schemas"+query+"&latestOnly=true&subjectPrefix="+url.QueryEscape(c.Prefix), &versions)
		if refusal, _ := errors.AsType[*schemaclient.Error](err); refusal == nil || refusal.Code != schemaclient.CodeTooLarge {
			for i := range versions {
				versions[i].Schema = schemaclient.Schema{Type: versions[i].Type}
			}
			return versions, err
		}
	}
	keys, err := c.keys(ctx, registry, query)
	if err != nil {
		return nil, err
	}
	versions, err = schemaclient.Map(ctx, keys, func(ctx context.Context, key schemaclient.Key) (v schemaclient.Version, err error) {
		err = registry.Get(ctx, key.Path()+query, &v)
		if schemaclient.IsMissing(err) { // deleted meanwhile
			err = nil
		}
		v.Schema = schemaclient.Schema{Type: v.Type}
		return v, err
	})
	return slices.DeleteFunc(versions, func(v schemaclient.Version) bool { return v.ID == 0 }), err
}

func (c *schemaListCommand) keys(ctx context.Context, registry *schemaclient.Client, query string) (keys []schemaclient.Key, err error) {
	subjects, numbers := []string{c.Subject}, []int{schemaclient.Latest}
	if c.Subject == "" {
		err = registry.Get(ctx, "/subjects"+query+"&subjectPrefix="+url.QueryEscape(c.Prefix), &subjects)
	} else {
		err = registry.Get(ctx, schemaclient.Path("subjects", c.Subject, "versions")+query, &numbers)
	}
	for _, subject := range subjects {
		for _, number := range numbers {
			keys = append(keys, schemaclient.Key{Subject: subject, Number: number})
		}
	}
	return keys, err
}

type schemaShowCommand struct {
	clientFlags
	Subject string        `arg:"" optional:"" help:"Subject to show."`
	Version versionNumber `arg:"" optional:"" help:"Version to show (default: latest)."`
	ID      string        `name:"id" placeholder:"ID" help:"Id or GUID of the schema, instead of a subject."`
	Deleted bool          `help:"Also find a soft-deleted version."`
	Text    bool          `help:"Print only the text of the schema."`
}

// Validate requires one way to name the schema.
func (c *schemaShowCommand) Validate() error {
	if (c.Subject == "") == (c.ID == "") {
		return errors.New("specify either a subject or --id")
	}
	if _, err := strconv.ParseUint(c.ID, 10, 31); c.ID != "" && err != nil && uuid.Validate(c.ID) != nil {
		return fmt.Errorf("--id is %q, must be a number or a GUID", c.ID)
	}
	return c.clientFlags.Validate()
}

// shownSchema is a version, or a schema that was found by its id with the versions that have it.
type shownSchema struct {
	schemaclient.Version
	Versions []schemaclient.Key `json:"versions,omitempty"`
}

// Run shows a schema.
func (c *schemaShowCommand) Run(env *command.Env) error {
	var s shownSchema
	var missing bool
	err := c.withRegistry(env, func(registry *schemaclient.Client) error {
		err := c.fetch(env.Ctx, registry, &s)
		missing = schemaclient.IsMissing(err)
		return err
	})
	switch {
	case missing:
		return command.Exit(command.ExitNotFound, err)
	case err != nil:
	case c.Text && !env.Terminal:
		_, err = fmt.Fprintln(env.Stdout, strings.TrimSuffix(s.Text, "\n"))
	case c.Text:
		_, err = fmt.Fprintln(env.Stdout, s.readableText())
	default:
		err = c.showValue(env, s, s.table().textFor(env)+"\n"+s.readableText()+"\n")
	}
	return err
}

func (c *schemaShowCommand) fetch(ctx context.Context, registry *schemaclient.Client, s *shownSchema) error {
	query := "?deleted=" + strconv.FormatBool(c.Deleted)
	if c.ID == "" {
		key := schemaclient.Key{Subject: c.Subject, Number: cmp.Or(int(c.Version), schemaclient.Latest)}
		return registry.Get(ctx, key.Path()+query, s)
	}
	kind := "ids"
	if uuid.Validate(c.ID) == nil {
		kind = "guids"
	}
	if err := registry.Get(ctx, schemaclient.Path("schemas", kind, c.ID), s); err != nil {
		return err
	}
	return registry.Get(ctx, schemaclient.Path("schemas", "ids", itoa(s.ID), "versions")+query, &s.Versions)
}

func (s *shownSchema) table() *table {
	t := &table{header: []string{"FIELD", "VALUE"}}
	for _, key := range append([]schemaclient.Key{s.Key}, s.Versions...) {
		if key.Subject != "" {
			t.add("subject", key.Subject)
			t.add("version", itoa(key.Number))
		}
	}
	if s.Deleted {
		t.add("deleted", "yes")
	}
	t.add("id", itoa(s.ID))
	t.add("guid", s.GUID)
	t.add("type", s.Type)
	for _, ref := range s.References {
		t.add("reference", fmt.Sprintf("%s=%s:%d", ref.Name, ref.Subject, ref.Number))
	}
	addObject := func(name string, object map[string]any) {
		if text, _ := json.Marshal(object); len(object) > 0 {
			t.add(name, string(text))
		}
	}
	addObject("metadata", s.Metadata)
	addObject("rules", s.RuleSet)
	return t
}

// readableText indents JSON, and escapes control characters.
func (s *shownSchema) readableText() string {
	text := strings.TrimSpace(s.Text)
	var indented bytes.Buffer
	if json.Indent(&indented, []byte(text), "", "  ") == nil {
		return terminal.EscapeJSON(indented.String())
	}
	return terminal.EscapeLines(strings.NewReplacer("\t", "    ", "\r\n", "\n").Replace(text))
}
