package cli

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"queenmq/cmd/queen/internal/command"
	"queenmq/queen/access"
	"queenmq/queen/api"
	"queenmq/queen/client"
)

type aclCommands struct {
	Allow  aclAllowCommand  `cmd:"" help:"Allow operations on a resource."`
	Deny   aclDenyCommand   `cmd:"" help:"Deny operations on a resource, whatever other ACLs allow."`
	Remove aclRemoveCommand `cmd:"" help:"Remove the ACLs that allow or deny created. Exits 3 if none exist."`
	List   aclListCommand   `cmd:"" help:"List ACLs."`
	Check  aclCheckCommand  `cmd:"" help:"Show the ACL that decides an operation. Exits 1 if it is denied."`
}

func apiACL(a access.ACL) api.ACL {
	return api.ACL{
		ResourceType: a.Kind.String(), PatternType: a.Pattern.String(), ResourceName: a.Name,
		Principal: a.Principal, Host: a.Host, Operation: a.Operation.String(), Permission: a.Permission.String(),
	}
}

// accessACL is the inverse of apiACL.
func accessACL(from api.ACL) (access.ACL, error) {
	a := access.ACL{Name: from.ResourceName, Principal: from.Principal, Host: from.Host}
	if err := cmp.Or(a.Kind.UnmarshalText([]byte(from.ResourceType)), a.Pattern.UnmarshalText([]byte(from.PatternType)),
		a.Operation.UnmarshalText([]byte(from.Operation)), a.Permission.UnmarshalText([]byte(from.Permission))); err != nil {
		return a, fmt.Errorf("%w: %w", client.ErrBadResponse, err)
	}
	return a, nil
}

// aclTable lists ACLs in the syntax that queen acl remove reads, and prints their warnings.
func aclTable(env *command.Env, acls []api.ACL) (*table, error) {
	t := &table{header: []string{"PERMISSION", "PRINCIPAL", "OPERATION", "HOST", "RESOURCE"}, names: []string{"PRINCIPAL"}}
	for _, a := range acls {
		parsed, err := accessACL(a)
		if err != nil {
			return nil, err
		}
		row := []string{a.Permission, formatPrincipal(a.Principal), a.Operation, quoteUnless(true, a.Host), formatResource(parsed)}
		t.add(row...)
		if a.Warning != "" {
			notice(env, "warning: %s: %s", strings.Join(row, " "), a.Warning)
		}
	}
	return t, nil
}

// aclChange is shared by the commands that create and remove ACLs.
type aclChange struct {
	clientFlags
	aclArguments
}

func apiACLs(acls []access.ACL) (list []api.ACL) {
	for _, a := range acls {
		list = append(list, apiACL(a))
	}
	return list
}

func (c *aclChange) create(env *command.Env, permission access.Permission) error {
	acls, err := c.expand(permission)
	if err != nil {
		return command.Exit(command.ExitUsage, err)
	}
	acls = c.useful(acls)
	list := apiACLs(acls)
	var stored api.ACLsCreated
	if _, err := c.call(env, func(broker *client.Client) (err error) {
		stored, err = broker.CreateACLs(env.Ctx, list...)
		return err
	}); err != nil {
		return err
	}
	c.warnOfUnknownUser(env)
	for i, a := range acls {
		list[i].Warning = a.Warning()
	}
	for _, warning := range stored.Warnings {
		if !slices.ContainsFunc(list, func(a api.ACL) bool { return a.Warning == warning }) { // aclTable prints those
			notice(env, "warning: %s; queen acl remove undoes it", warning)
		}
	}
	t, err := aclTable(env, list)
	if err != nil {
		return err
	}
	created, _ := json.Marshal(api.ACLList{ACLs: list}) // strings always encode
	return c.show(env, created, t)
}

// warnOfUnknownUser points out a likely typo. The ACL is still valid, because clients with a
// token or a certificate need no stored user.
func (c *aclChange) warnOfUnknownUser(env *command.Env) {
	name, isUser := strings.CutPrefix(parsePrincipal(c.Principal), "User:")
	if !isUser || name == "*" || name == access.AnonymousUser {
		return
	}
	got, err := c.broker.Users(env.Ctx)
	if err == nil && !slices.ContainsFunc(got.Users, func(u api.User) bool { return u.Name == name }) {
		notice(env, "warning: the ACL is stored, but user %q does not exist; unless it logs in with a token or a certificate, check the name or run queen user add", name)
	}
}

type aclAllowCommand struct{ aclChange }

// Run creates allow ACLs.
func (c *aclAllowCommand) Run(env *command.Env) error { return c.create(env, access.Allow) }

type aclDenyCommand struct{ aclChange }

// Run creates deny ACLs.
func (c *aclDenyCommand) Run(env *command.Env) error { return c.create(env, access.Deny) }

type aclRemoveCommand struct {
	aclChange
	Deny bool `help:"Remove deny ACLs instead of allow ACLs."`
}

// Run removes ACLs. The preset read-only has an allow and a deny, and removing the deny could add a right. So that needs --deny.
func (c *aclRemoveCommand) Run(env *command.Env) error {
	permission := access.Allow
	if c.Deny {
		permission = access.Deny
	}
	expanded := permission
	if c.isReadOnly() {
		expanded = access.Allow
	}
	acls, err := c.expand(expanded)
	if err != nil {
		return command.Exit(command.ExitUsage, err)
	}
	acls = slices.DeleteFunc(acls, func(a access.ACL) bool { return a.Permission != permission })
	return c.report(env, func(broker *client.Client) (*table, error) {
		deleted, err := broker.DeleteACLs(env.Ctx, apiACLs(acls)...)
		switch {
		case err != nil:
			return nil, err
		case len(deleted.ACLs) == 0:
			return nil, command.Exit(command.ExitNotFound, errors.New("no such "+permission.String()+" ACL; copy it from queen acl list -o table, with any double quotes, and check --deny and --host"))
		}
		if c.isReadOnly() && !c.Deny {
			notice(env, "the deny on the default group stays, because removing it could let the principal take jobs; to remove it too, repeat the command with --deny")
		}
		return aclTable(env, deleted.ACLs)
	})
}

type aclListCommand struct {
	clientFlags
	Principal string `arg:"" optional:"" help:"List only the ACLs of this user or Role:NAME."`
	Resource  string `placeholder:"NAME" help:"List only the ACLs that apply to this topic, group:NAME or cluster."`
}

// Run lists ACLs. Those that a user shares with others are only mentioned, because scripts remove what is listed for a user.
func (c *aclListCommand) Run(env *command.Env) error {
	query := url.Values{}
	if c.Resource != "" {
		if err := setResource(query, c.Resource); err != nil {
			return err
		}
	}
	return c.report(env, func(broker *client.Client) (*table, error) {
		if c.Principal != "" {
			if err := c.noticeSharedACLs(env, broker, query); err != nil {
				return nil, err
			}
			query.Set("principal", parsePrincipal(c.Principal))
		}
		got, err := broker.ACLs(env.Ctx, query)
		if err != nil {
			return nil, err
		}
		return aclTable(env, got.ACLs)
	})
}

// noticeSharedACLs names the ACLs of other principals that apply to the listed one.
func (c *aclListCommand) noticeSharedACLs(env *command.Env, broker *client.Client, query url.Values) error {
	principal := parsePrincipal(c.Principal)
	id := &access.Identity{User: strings.TrimPrefix(principal, "User:")}
	if role, isRole := strings.CutPrefix(principal, "Role:"); isRole {
		id = &access.Identity{Roles: []string{role}}
	}
	all, err := broker.ACLs(env.Ctx, query)
	for _, listed := range all.ACLs {
		if a, unknown := accessACL(listed); unknown == nil && a.Principal != principal && a.AppliesTo(id) {
			notice(env, "this ACL also applies: %s", a)
		}
	}
	return err
}

func setResource(query url.Values, text string) error {
	resource, err := parseResource(text)
	if err == nil && resource.Pattern == access.Prefixed {
		err = errors.New("name one resource, not a prefix")
	}
	if err != nil {
		return command.Exit(command.ExitUsage, err)
	}
	query.Set("resourceType", resource.Kind.String())
	query.Set("resourceName", resource.Name)
	return nil
}

type aclCheckCommand struct {
	clientFlags
	Principal string   `arg:"" help:"A user name or Role:NAME."`
	Operation string   `arg:"" help:"One operation, such as read."`
	Resource  string   `arg:"" help:"[topic:]NAME, group:NAME, transactional-id:NAME or cluster."`
	Role      []string `placeholder:"NAME" help:"Roles in the user's token."`
	Host      string   `placeholder:"IP" help:"Address of the client, for ACLs that have a host."`
}

// Run asks the broker for a decision.
func (c *aclCheckCommand) Run(env *command.Env) error {
	kind, user, _ := strings.Cut(parsePrincipal(c.Principal), ":")
	if kind == "Role" {
		c.Role, user = append(c.Role, user), ""
	}
	query := url.Values{"user": {user}, "roles": {strings.Join(c.Role, ",")}, "host": {c.Host}, "operation": {c.Operation}}
	if err := setResource(query, c.Resource); err != nil {
		return err
	}
	var decision api.Decision
	var decisive access.ACL
	response, err := c.call(env, func(broker *client.Client) (err error) {
		decision, err = broker.CheckACL(env.Ctx, query)
		if decision.ACL != nil {
			decisive, err = accessACL(*decision.ACL)
		}
		return err
	})
	if err != nil {
		return err
	}
	result, reason := "allowed", "no ACL matches"
	if !decision.Allowed {
		result, err = "denied", errors.New("the operation is denied")
	}
	switch {
	case decision.Superuser:
		reason = "superuser"
	case decision.Disabled:
		reason = "the user is disabled or removed"
	case decision.ACL != nil:
		reason = decisive.String()
	}
	return cmp.Or(c.show(env, response, &table{header: []string{"RESULT", "REASON"}, rows: [][]string{{result, reason}}}), err)
}
