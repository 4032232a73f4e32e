package command

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"queenmq/cmd/queen/internal/secret"
	"queenmq/queen/parse"
)

// UseConfig makes a configuration file supply the flags that neither the command line nor the
// environment sets. Call it from the grammar's BeforeResolve hook. The file is named by the
// flag --config.
//
// Without that flag, client commands read the user's client.yaml. Other commands never read a
// file implicitly, because a forgotten one could point a test broker at a real database.
func UseConfig(parsed *kong.Context) error {
	var c configFile
	for _, flag := range parsed.Flags() {
		if flag.Name == "config" && flag.Set {
			c.path, _ = parsed.FlagValue(flag).(string)
			if c.path == "" {
				return errors.New("--config (QUEEN_CONFIG) is empty: give it a value, or omit it")
			}
		}
	}
	c.implicit = c.path == ""
	if c.implicit {
		c.path = clientConfigPath()
		if c.path == "" || !isClient(parsed.Selected()) {
			return nil
		}
		if _, err := os.Stat(c.path); errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
			return nil // under sudo or su, HOME may belong to another user
		}
	}
	if _, err := os.Stat(c.path); err != nil {
		if _, err := parse.FileBytes("configuration file", c.path); err != nil {
			return err // hides content that was given as the path
		}
	}
	var err error
	c.settings, err = readSettings(c.path)
	if err == nil && c.checkNames(parsed.Model) != nil { // a setting may be for a command that the parser has left out
		var all *kong.Application
		all, err = wholeModel(parsed)
		if err == nil {
			err = c.checkNames(all)
		}
	}
	if err != nil {
		return fmt.Errorf("configuration file %s: %w", c.path, err)
	}
	parsed.AddResolver(kong.ResolverFunc(c.resolve))
	if node := parsed.Selected(); node != nil {
		if command, ok := node.Target.Addr().Interface().(Declarer); ok {
			command.Declare(c.section("topics"), c.section("queues"))
		}
	}
	return nil
}

func (c *configFile) section(name string) Declarations {
	if i := slices.IndexFunc(c.settings, func(s setting) bool { return s.name == name }); i >= 0 {
		return c.settings[i].declared
	}
	return nil
}

// clientConfigPath returns the default file of client commands, or "" without a home directory.
func clientConfigPath() string {
	dir := os.Getenv("XDG_CONFIG_HOME")
	if !filepath.IsAbs(dir) {
		home, err := os.UserHomeDir()
		if err != nil {
			return ""
		}
		dir = filepath.Join(home, ".config")
	}
	return filepath.Join(dir, "queen", "client.yaml")
}

func isClient(node *kong.Node) bool {
	return node != nil && slices.ContainsFunc(node.Flags, func(f *kong.Flag) bool { return f.Name == "url" })
}

type configFile struct {
	path     string
	implicit bool // the file is the default of client commands
	settings []setting
}

// checkNames rejects settings that no command would read. Only flags that have an environment
// variable can be set, so that a file cannot supply --yes or change a request.
func (c *configFile) checkNames(app *kong.Application) error {
	usable := map[string]bool{"topics": !c.implicit, "queues": !c.implicit} // by name, also for each flag that has a variable
	for _, node := range app.Leaves(false) {
		for _, flag := range slices.Concat(node.AllFlags(false)...) {
			if len(flag.Envs) > 0 && flag.Name != "config" {
				usable[flag.Name] = usable[flag.Name] || !c.implicit || isClient(node)
			}
		}
	}
	for _, s := range c.settings {
		switch ok, known := usable[s.name]; {
		case secret.In(s.name):
			return fmt.Errorf(`line %d: a URL needs the name of its setting, as in "database-url: URL"`, s.line)
		case !known:
			return fmt.Errorf("line %d: unknown setting %q; use the name of a flag that has a QUEEN_ variable, such as url or data-dir", s.line, s.name)
		case !ok:
			return fmt.Errorf("line %d: %s has no effect, because only client commands read this file; move it to a file that you pass with --config", s.line, s.name)
		}
	}
	return nil
}

// resolve returns the file's value for a flag, or nil.
func (c *configFile) resolve(_ *kong.Context, _ *kong.Path, flag *kong.Flag) (any, error) {
	i := slices.IndexFunc(c.settings, func(s setting) bool { return s.name == flag.Name })
	inEnvironment := slices.ContainsFunc(flag.Envs, func(name string) bool {
		_, set := os.LookupEnv(name)
		return set
	})
	if i < 0 || len(flag.Envs) == 0 || isSection(flag.Name) || inEnvironment {
		return nil, nil
	}
	s := c.settings[i]
	text := strings.Join(s.values, ",")
	if s.list && flag.IsSlice() {
		text = kong.JoinEscaped(s.values, flag.Tag.Sep)
	}
	// Decode the value here as well, so that an error can name the line.
	scan := kong.Scan().PushTyped(text, kong.FlagValueToken)
	err := flag.Mapper.Decode(&kong.DecodeContext{Value: flag.Value, Scan: scan}, reflect.New(flag.Target.Type()).Elem())
	switch {
	case s.list && !flag.IsSlice() && !strings.HasSuffix(flag.Name, "-addr"):
		err = errors.New("must be a single value, not a list")
	case flag.Enum != "" && !flag.IsSlice():
		_, err = parse.Keyword(text, flag.EnumSlice()...)
	}
	if err != nil {
		return nil, fmt.Errorf("configuration file %s: line %d: %w", c.path, s.line, err)
	}
	return text, nil
}
