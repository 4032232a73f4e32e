package registry

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"unicode"

	"queenmq/queen/access"
	"queenmq/queen/internal/registry/format"
	"queenmq/store"
)

// Global stands for the settings of all subjects, in place of a subject's name.
const Global = ""

// The modes. A global ModeReadOnlyOverride also applies to subjects with a mode of their own.
const (
	ModeReadWrite        = "READWRITE"
	ModeReadOnly         = "READONLY"
	ModeReadOnlyOverride = "READONLY_OVERRIDE"
	ModeImport           = "IMPORT"
)

var (
	levels   = []string{"BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE", "NONE"}
	policies = []string{"STRICT", "LENIENT"}
	modes    = []string{ModeReadWrite, ModeReadOnly, ModeReadOnlyOverride, ModeImport}
)

// Config says how schemas are checked. An empty field is inherited.
type Config struct {
	Level  string `json:"compatibilityLevel,omitempty"`
	Policy string `json:"compatibilityPolicy,omitempty"`
	// Group names a metadata property. A schema is compared only with versions that have the same value in it.
	Group string `json:"compatibilityGroup,omitempty"`
	// Normalize only widens the search for a Protobuf schema, because other spellings never count. See versionSearch.
	Normalize *bool `json:"normalize,omitempty"`
}

// or fills the empty fields of c.
func (c Config) or(other Config) Config {
	return Config{cmp.Or(c.Level, other.Level), cmp.Or(c.Policy, other.Policy), cmp.Or(c.Group, other.Group), cmp.Or(c.Normalize, other.Normalize)}
}

// Settings are the config and the mode of a subject. Their JSON is stored.
type Settings struct {
	Config
	Mode string `json:"mode,omitempty"`
}

func (s *subjectState) effective() Settings {
	mode := cmp.Or(s.Own.Mode, s.Global.Mode, ModeReadWrite)
	if s.Global.Mode == ModeReadOnlyOverride {
		mode = ModeReadOnlyOverride
	}
	return Settings{s.Own.or(s.Global.Config).or(Config{Level: "BACKWARD"}), mode}
}

func (s *subjectState) requireWritable() error {
	mode, path := s.effective().Mode, "/mode"
	if mode != ModeReadOnly && mode != ModeReadOnlyOverride {
		return nil
	}
	if s.name != Global && s.Own.Mode == mode {
		path += "/" + s.name
	}
	return Refuse(CodeNotPermitted, "the mode %s allows no change; set READWRITE with PUT %s", mode, path)
}

// Settings returns the settings that a subject has itself, and those that apply to it.
func (c Caller) Settings(ctx context.Context, subject string) (own, effective Settings, _ error) {
	if err := c.requireRead(ctx, subject); err != nil {
		return own, effective, err
	}
	state, err := c.state(ctx, subject)
	if err != nil {
		return own, effective, err
	}
	return state.Own, state.effective(), nil
}

// SetConfig changes the fields that config sets, and returns them.
func (c Caller) SetConfig(ctx context.Context, subject string, config Config) (Config, error) {
	config.Level, config.Policy = strings.ToUpper(config.Level), strings.ToUpper(config.Policy)
	switch {
	case config == Config{} || config.Level != "" && !slices.Contains(levels, config.Level):
		return config, notOneOf(CodeInvalidConfig, "compatibility", config.Level, levels)
	case config.Policy != "" && !slices.Contains(policies, config.Policy):
		return config, notOneOf(CodeInvalidConfig, "compatibilityPolicy", config.Policy, policies)
	case len(config.Group) > format.NameBytesMax || strings.ContainsFunc(config.Group, unicode.IsControl):
		return config, Refuse(CodeInvalidConfig, "compatibilityGroup must have at most %d bytes, without control characters", format.NameBytesMax)
	}
	if c.onlyProduces(subject) {
		// KafkaJS sets the level after it registers a schema. A producer may confirm the level that applies, which stores nothing.
		_, effective, err := c.Settings(ctx, subject)
		if err != nil || config == (Config{Level: effective.Level}) {
			return config, err
		}
	}
	return config, c.configure(ctx, subject, func(state *subjectState) error {
		state.Own.Config = config.or(state.Own.Config)
		return state.requireWritable()
	})
}

// DeleteConfig removes a subject's own config, and returns the one that applied.
func (c Caller) DeleteConfig(ctx context.Context, subject string) (before Config, err error) {
	err = c.configure(ctx, subject, func(state *subjectState) error {
		if subject != Global && state.Own.Config == (Config{}) {
			return Refuse(CodeNoSubject, "Subject '%s' has no config of its own", subject)
		}
		before, state.Own.Config = state.effective().Config, Config{}
		return state.requireWritable()
	})
	return before, err
}

// SetMode changes a mode. Without force, ModeImport requires that it affects no live version.
func (c Caller) SetMode(ctx context.Context, subject, mode string, force bool) error {
	if !slices.Contains(modes, mode) {
		return notOneOf(CodeInvalidMode, "mode", mode, modes)
	}
	return c.configure(ctx, subject, func(state *subjectState) error {
		if mode == ModeImport && !force && state.effective().Mode != ModeImport {
			for e, err := range c.asBroker().Subjects(ctx, subject) {
				if err != nil || !e.Deleted && (subject == Global || e.Subject == subject) {
					return cmp.Or(err, Refuse(CodeNotPermitted, "the mode IMPORT would stop the producers of existing subjects from registering; add ?force=true"))
				}
			}
		}
		state.Own.Mode = mode
		return nil
	})
}

// DeleteMode removes a subject's own mode, and returns it.
func (c Caller) DeleteMode(ctx context.Context, subject string) (before string, err error) {
	err = c.configure(ctx, subject, func(state *subjectState) error {
		if subject != Global && state.Own.Mode == "" {
			return Refuse(CodeNoSubject, "Subject '%s' has no mode of its own", subject)
		}
		before, state.Own.Mode = cmp.Or(state.Own.Mode, ModeReadWrite), ""
		return nil
	})
	return before, err
}

// configure stores the settings that edit leaves in Own.
func (c Caller) configure(ctx context.Context, subject string, edit func(*subjectState) error) error {
	if err := c.require(access.AlterConfigs, subject); err != nil {
		return err
	}
	return c.change(ctx, subject, func(state *subjectState) error {
		if err := edit(state); err != nil {
			return err
		}
		change := state.newChange()
		_, err := c.write(ctx, func() (store.SubjectChanged, error) { return c.db.ConfigureSubject(ctx, change) })
		if err == nil {
			c.logChange("changed the settings of the schema registry", subject, "settings", string(Encode(state.Own)))
		}
		return err
	})
}

func notOneOf(code int, field, value string, allowed []string) error {
	return Refuse(code, "Invalid %s %.50q; set %[1]q to one of %[3]s", field, value, strings.Join(allowed, ", "))
}
