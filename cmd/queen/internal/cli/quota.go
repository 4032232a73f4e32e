package cli

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"queenmq/cmd/queen/internal/command"
	"queenmq/queen/api"
	"queenmq/queen/client"
)

type quotaCommands struct {
	List   quotaListCommand   `cmd:"" help:"List the client quotas."`
	Set    quotaSetCommand    `cmd:"" help:"Limit the bytes per second of a user, a client ID or both."`
	Remove quotaRemoveCommand `cmd:"" help:"Remove limits of a user, a client ID or both. Exits 3 if none of them is set."`
}

// quotaFlags selects the entity of a quota. The flag --user is taken by the login.
type quotaFlags struct {
	clientFlags
	ForUser         string `placeholder:"NAME" xor:"quota-user" help:"User that the quota is for."`
	DefaultUser     bool   `xor:"quota-user" help:"The quota is for each user without a quota of its own."`
	ClientID        string `name:"client-id" placeholder:"ID" xor:"quota-client" help:"Client ID that the quota is for."`
	DefaultClientID bool   `name:"default-client-id" xor:"quota-client" help:"The quota is for each client ID without a quota of its own."`
}

func (c *quotaFlags) entity() api.QuotaEntity {
	return api.QuotaEntity{User: c.ForUser, DefaultUser: c.DefaultUser, ClientID: c.ClientID, DefaultClientID: c.DefaultClientID}
}

func (c *quotaFlags) requireEntity() error {
	if c.entity() == (api.QuotaEntity{}) {
		return errors.New("specify --for-user NAME, --default-user, --client-id ID or --default-client-id (--user only selects the login)")
	}
	return c.clientFlags.Validate()
}

func quotaTable(quotas []api.Quota) *table {
	t := &table{header: []string{"USER", "CLIENT ID", "QUOTA", "LIMIT"}}
	for _, q := range quotas {
		for _, key := range slices.Sorted(maps.Keys(q.Limits)) {
			limit := strconv.FormatFloat(q.Limits[key], 'f', -1, 64)
			if slices.Contains(q.NoEffect, key) {
				limit += " (no effect)"
			}
			t.add(quotaNameCell(q.User, q.DefaultUser), quotaNameCell(q.ClientID, q.DefaultClientID), key, limit)
		}
	}
	return t
}

// quotaNameCell quotes a name that could be mistaken for the default or for an absent part.
func quotaNameCell(name string, isDefault bool) string {
	switch {
	case isDefault:
		return "(default)"
	case name == "-" || strings.ContainsAny(name, `"( `) || looksLikeDefault(name):
		return strconv.Quote(name)
	}
	return orDash(&name)
}

func looksLikeDefault(name string) bool {
	return name == "*" || strings.EqualFold(strings.Trim(name, "<>()"), "default")
}

type quotaListCommand struct{ quotaFlags }

// Run lists the quotas that have the parts given by the flags.
func (c *quotaListCommand) Run(env *command.Env) error {
	var got api.QuotaList
	_, err := c.call(env, func(broker *client.Client) (err error) {
		got, err = broker.Quotas(env.Ctx)
		return err
	})
	if err != nil {
		return err
	}
	got.Quotas = slices.DeleteFunc(got.Quotas, func(q api.Quota) bool {
		return c.ForUser != "" && q.User != c.ForUser || c.DefaultUser && !q.DefaultUser ||
			c.ClientID != "" && q.ClientID != c.ClientID || c.DefaultClientID && !q.DefaultClientID
	})
	text, _ := json.Marshal(got) // it was decoded from JSON
	return c.show(env, text, quotaTable(got.Quotas))
}

type quotaSetCommand struct {
	quotaFlags
	Limits []string `arg:"" sep:"none" name:"quota=limit" help:"Limits to set, such as producer_byte_rate=10MB or consumer_byte_rate=20MiB. Other limits stay."`
}

// Validate requires an entity and checks the syntax of the limits.
func (c *quotaSetCommand) Validate() error {
	return cmp.Or(validatePairs("a limit", c.Limits), validateOnePairEach("separate them with spaces", c.Limits), c.requireEntity())
}

// Run sets limits.
func (c *quotaSetCommand) Run(env *command.Env) error {
	return c.report(env, func(broker *client.Client) (*table, error) {
		limits, err := configChanges(c.Limits, nil)
		if err != nil {
			return nil, err
		}
		got, err := broker.AlterQuotas(env.Ctx, api.QuotaChange{QuotaEntity: c.entity(), Limits: limits})
		for _, q := range got.Quotas {
			warnNoEffect(env, q.NoEffect, limits)
			warnLiteralNames(env, q.QuotaEntity)
		}
		return quotaTable(got.Quotas), err
	})
}

// warnLiteralNames points out valid names that were probably meant as something else.
func warnLiteralNames(env *command.Env, e api.QuotaEntity) {
	if looksLikeDefault(e.User) {
		notice(env, "this quota is only for the user named %q; for every user, use --default-user", e.User)
	}
	if name, ok := strings.CutPrefix(e.User, "User:"); ok {
		notice(env, "this quota is only for the user named %q; for the user %q, omit User:", e.User, name)
	}
	if looksLikeDefault(e.ClientID) {
		notice(env, "this quota is only for the client ID %q; for every client ID, use --default-client-id", e.ClientID)
	}
}

type quotaRemoveCommand struct {
	quotaFlags
	Keys []string `arg:"" optional:"" name:"quota" help:"Limits to remove, such as producer_byte_rate (default: all)."`
}

// Validate requires an entity.
func (c *quotaRemoveCommand) Validate() error { return c.requireEntity() }

// Run removes limits, and shows those that the entity keeps.
func (c *quotaRemoveCommand) Run(env *command.Env) error {
	return c.report(env, func(broker *client.Client) (*table, error) {
		all, err := broker.Quotas(env.Ctx)
		if err != nil {
			return nil, err
		}
		var stored []string
		if i := slices.IndexFunc(all.Quotas, func(q api.Quota) bool { return q.QuotaEntity == c.entity() }); i >= 0 {
			stored = slices.Collect(maps.Keys(all.Quotas[i].Limits))
		}
		if len(c.Keys) == 0 {
			c.Keys = stored
		}
		limits, err := configChanges(nil, c.Keys)
		var kept api.QuotaList
		if len(limits) > 0 { // also if none is stored, so that the broker reports a misspelled key
			kept, err = broker.AlterQuotas(env.Ctx, api.QuotaChange{QuotaEntity: c.entity(), Limits: limits})
		}
		if err == nil && !slices.ContainsFunc(c.Keys, func(key string) bool { return slices.Contains(stored, key) }) {
			err = command.Exit(command.ExitNotFound, fmt.Errorf("no such quota for user %s and client ID %s; see queen quota list",
				quotaNameCell(c.ForUser, c.DefaultUser), quotaNameCell(c.ClientID, c.DefaultClientID)))
		}
		t := quotaTable(kept.Quotas)
		if len(t.rows) == 0 {
			t.footer = "no limits remain"
		}
		return t, err
	})
}
