package schemaimport

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"queenmq/cmd/queen/internal/schemaclient"
)

// configChange holds the fields to set in a config of the target.
type configChange struct {
	subject string
	fields  schemaclient.Settings
}

// textLengthMax is not part of the patterns, where it would slow the start of every command.
const textLengthMax = 125

// textFields has the values that Queen accepts, because a config has no dry run.
var textFields = map[string]*regexp.Regexp{
	schemaclient.Level:  regexp.MustCompile(`^(NONE|(BACKWARD|FORWARD|FULL)(_TRANSITIVE)?)$`),
	schemaclient.Policy: regexp.MustCompile(`^(STRICT|LENIENT)$`),
	schemaclient.Group:  regexp.MustCompile(`^\PC+$`),
}

func isSupported(field string, value any) bool {
	if text, ok := value.(string); ok {
		return textFields[field] != nil && textFields[field].MatchString(text) && utf8.RuneCountInString(text) <= textLengthMax
	}
	return field == schemaclient.Normalize && value == true
}

func isUnset(value any) bool {
	object, isObject := value.(map[string]any)
	return value == nil || value == false || value == "" || isObject && len(object) == 0
}

func (r *run) planConfigs(ctx context.Context) error {
	subjects := map[string]bool{schemaclient.Global: true}
	for _, v := range r.versions {
		if v.conflict == "" { // otherwise the target may refuse the very name
			subjects[v.Subject] = true
		}
	}
	changes, err := mapWithProgress(ctx, r, "configs checked", slices.Sorted(maps.Keys(subjects)), r.planConfig)
	r.configs = slices.DeleteFunc(changes, func(c configChange) bool { return len(c.fields) == 0 })
	r.warnOfUnchecked()
	return err
}

// warnOfUnchecked counts the subjects that get the level NONE, because not every source means it.
func (r *run) warnOfUnchecked() {
	count := 0
	for _, change := range r.configs {
		if change.subject != schemaclient.Global && change.fields[schemaclient.Level] == "NONE" {
			count++
		}
	}
	if count > 0 {
		r.warn(schemaclient.Key{}, "the level NONE turns off the checks for %d of the subjects; Apicurio also reports it for a subject without a level, so correct those with queen schema config set", count)
	}
}

// planConfig keeps the fields that are set at the target, because it cannot tell which side has changed them since the last import.
func (r *run) planConfig(ctx context.Context, subject string) (configChange, error) {
	change, key := configChange{subject, schemaclient.Settings{}}, schemaclient.Key{Subject: subject}
	wanted, err := r.readConfig(ctx, key)
	if err != nil || len(wanted) == 0 {
		return change, err
	}
	own, err := r.Target.Settings(ctx, subject, true)
	if err != nil {
		return change, err
	}
	effective, err := r.Target.Settings(ctx, subject, false)
	for _, field := range slices.Sorted(maps.Keys(wanted)) {
		switch value := wanted[field]; {
		case own[field] == value, subject == schemaclient.Global && effective[field] == value:
		case r.OverwriteConfigs, own[field] == nil && subject != schemaclient.Global:
			change.fields[field] = value
		case own[field] == nil && !r.partial:
			change.fields[field] = value
			r.warn(key, "the global %s becomes %v, also for the subjects that are only here", field, value)
		default:
			r.warn(key, "%s %s stays %v here, but is %v at the source; copy it with --overwrite-configs", scope(key), field, cmp.Or[any](effective[field], "unset"), value)
		}
	}
	if mode := fmt.Sprint(effective[schemaclient.Mode]); len(change.fields) > 0 && strings.HasPrefix(mode, "READONLY") {
		r.refuse(key, scope(key)+" config cannot change in the mode "+mode+"; change the mode with queen schema config set")
	}
	return change, err
}

func scope(key schemaclient.Key) string {
	if key.Subject == schemaclient.Global {
		return "the global"
	}
	return "its"
}

// readConfig returns the fields of a source's config that can be copied, and warns of its other settings.
func (r *run) readConfig(ctx context.Context, key schemaclient.Key) (schemaclient.Settings, error) {
	found, wanted := schemaclient.Settings{}, schemaclient.Settings{}
	for _, route := range []string{"config", "mode"} {
		switch err := r.get(ctx, schemaclient.Path(route, key.Subject)+"?own=true", &found); {
		case schemaclient.HasStatus(err, http.StatusUnauthorized, http.StatusForbidden):
			r.warn(key, "%s %s is not copied, because the login at the source may not read it", scope(key), route)
		case schemaclient.HasStatus(err, http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusUnprocessableEntity, http.StatusNotImplemented):
		case err != nil:
			return nil, err
		}
	}
	for _, field := range slices.Sorted(maps.Keys(found)) {
		value := found[field]
		if field == "compatibility" { // some registries respond with the name that a PUT has
			field = schemaclient.Level
		}
		switch {
		case isSupported(field, value):
			wanted[field] = value
		case isUnset(value), value == schemaclient.ReadWrite:
		case field == schemaclient.Mode:
			r.warn(key, "%s mode %.50v is not copied; if you need it here, use queen schema config set", scope(key), value)
		default:
			r.warn(key, "%s config %.50q is not copied, because Queen does not support it or its value", scope(key), field)
		}
	}
	return wanted, nil
}
