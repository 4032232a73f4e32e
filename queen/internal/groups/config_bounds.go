package groups

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/google/uuid"

	"queenmq/queen/internal/dbcall"
	"queenmq/queen/queentype"
)

// configBounds holds the cluster's bounds that are set, by name.
type configBounds map[string]string

// boundKeys has a lower and an upper bound for each INT config and for the classic session timeout, sorted by name.
// A bound cannot pass the config's default, so no combination of bounds leaves a range empty.
var boundKeys = func() []configKey {
	all := []configKey{classicSessionMin, classicSessionMax}
	for _, k := range configKeys {
		if k.Type == "INT" {
			all = append(all, k.lowerBound(), k.upperBound())
		}
	}
	slices.SortFunc(all, func(a, b configKey) int { return cmp.Compare(a.Name, b.Name) })
	return all
}()

// ConfigBoundKeys returns the broker configs that bound group configs, sorted by name.
func ConfigBoundKeys() []queentype.GroupConfigKey { return describe(boundKeys) }

func (k configKey) lowerBound() configKey {
	standard, _ := strconv.Atoi(k.Default)
	return integer(k.boundName("min"), k.low, k.floor, standard, "The lowest value of "+k.Name+".", func(*queentype.GroupSettings, int) {})
}

func (k configKey) upperBound() configKey {
	standard, _ := strconv.Atoi(k.Default)
	return integer(k.boundName("max"), k.high, standard, k.ceiling, "The highest value of "+k.Name+".", func(*queentype.GroupSettings, int) {})
}

// boundName returns Kafka's name for a bound, as group.share.min.session.timeout.ms for
// share.session.timeout.ms.
func (k configKey) boundName(side string) string {
	protocol, rest, _ := strings.Cut(k.Name, ".")
	return "group." + protocol + "." + side + "." + rest
}

// apply returns k with the cluster's range.
func (b configBounds) apply(k configKey) configKey {
	if k.Type != "INT" {
		return k
	}
	if n, err := strconv.Atoi(b[k.boundName("min")]); err == nil {
		k.low = n
	}
	if n, err := strconv.Atoi(b[k.boundName("max")]); err == nil {
		k.high = n
	}
	k.Values = fmt.Sprintf("%d to %d; the broker configs %s and %s set this range", k.low, k.high, k.boundName("min"), k.boundName("max"))
	return k
}

// clamp replaces each value that is outside its range with the nearest bound.
func (b configBounds) clamp(values map[string]string) {
	for _, k := range configKeys {
		if n, err := strconv.Atoi(values[k.Name]); err == nil && k.Type == "INT" {
			k = b.apply(k)
			values[k.Name] = strconv.Itoa(min(max(n, k.low), k.high))
		}
	}
}

// GroupConfigBounds reads the bounds that are set, by broker config name.
func (s *ConfigStore) GroupConfigBounds(ctx context.Context) (map[string]string, error) {
	set, err := s.cfg.DB.GroupConfigBounds(ctx)
	return set, dbcall.Wrap("read the bounds of group configs", err)
}

// boundsFor reads the bounds, unless none of the values has any.
func (s *ConfigStore) boundsFor(ctx context.Context, values map[string]string) (configBounds, error) {
	if !slices.ContainsFunc(configKeys, func(k configKey) bool { _, set := values[k.Name]; return set && k.Type == "INT" }) {
		return configBounds{}, nil
	}
	return s.GroupConfigBounds(ctx)
}

// AlterGroupConfigBounds applies a change to the bounds. It returns ErrInvalidConfig, and changes nothing,
// if a name or value in Set is invalid. The stored configs of groups stay as they are.
func (s *ConfigStore) AlterGroupConfigBounds(ctx context.Context, c queentype.GroupConfigChange) (err error) {
	set := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(c.Set)) {
		i := slices.IndexFunc(boundKeys, func(k configKey) bool { return k.Name == name })
		if i < 0 {
			return fmt.Errorf("%w: %.100s is not a bound of a group config", queentype.ErrInvalidConfig, name)
		}
		set[name], err = boundKeys[i].normalize(c.Set[name])
		if err != nil {
			return err
		}
	}
	remove := removedNames(c, boundKeys)
	if c.ValidateOnly || len(set)+len(remove) == 0 {
		return nil
	}
	defer s.invalidateAll()
	call := uuid.Must(uuid.NewV7())
	return s.write(ctx, "alter the bounds of group configs", func(ctx context.Context) error {
		return s.cfg.DB.AlterGroupConfigBounds(ctx, call, set, remove)
	})
}
