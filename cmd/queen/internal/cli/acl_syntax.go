package cli

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"queenmq/queen/access"
)

// aclArguments describes a set of ACLs on the command line.
type aclArguments struct {
	Principal string `arg:"" help:"A user name, Role:NAME, or * for everybody."`
	Operation string `arg:"" help:"Operations such as read,write, or a preset: produce, consume, read-only, view, admin."`
	Resource  string `arg:"" optional:"" help:"[topic:]NAME, group:NAME, transactional-id:NAME or cluster. A final * makes the name a prefix. A name in double quotes is exact. view and admin default to everything."`
	Group     string `short:"g" placeholder:"NAME" help:"With consume: the consumer group, or a prefix that ends in * (default: the default group of those topics)."`
	Host      string `default:"*" placeholder:"IP" help:"Apply only to clients at this address."`
}

var aclPresets = map[string][]access.Operation{
	"produce":   {access.Write, access.Create},
	"consume":   {access.Read},
	"read-only": {access.Read},
	"view":      {access.Describe, access.DescribeConfigs},
	"admin":     {access.All},
}

// expand returns the ACLs that the arguments stand for.
func (a *aclArguments) expand(permission access.Permission) (acls []access.ACL, err error) {
	preset := strings.ToLower(a.Operation)
	operations, err := parseOperations(preset)
	resources := []string{a.Resource}
	switch {
	case err != nil:
		return nil, err
	case a.Group != "" && preset != "consume":
		return nil, errors.New("--group is only for the consume preset; name other groups as the resource group:NAME")
	case a.Resource == "" && (preset == "view" || preset == "admin"):
		resources = []string{"cluster", "topic:*", "group:*", "transactional-id:*"}
	case a.Resource == "":
		return nil, errors.New("the resource is missing: give a topic name, group:NAME or cluster")
	case a.Group != "":
		resources = append(resources, "group:"+a.Group)
	}
	for _, resource := range resources {
		acl, err := parseResource(resource)
		acl.Principal, acl.Host, acl.Permission = parsePrincipal(a.Principal), unquote(a.Host), permission
		for _, acl.Operation = range operations {
			if err := cmp.Or(err, acl.Validate()); err != nil {
				return nil, err
			}
			acls = append(acls, acl)
		}
	}
	if a.isReadOnly() {
		return acls[0].ReadOnly()
	}
	if (preset == "consume" || preset == "admin") && len(acls) == 1 && acls[0].Kind == access.KindTopic {
		acls = append(acls, acls[0].OnDefaultGroup())
	}
	return acls, nil
}

func (a *aclArguments) isReadOnly() bool { return strings.EqualFold(a.Operation, "read-only") }

// useful leaves out the operations of a preset that the resource does not have, unless none remains.
func (a *aclArguments) useful(acls []access.ACL) []access.ACL {
	kept := slices.DeleteFunc(slices.Clone(acls), func(acl access.ACL) bool { return !acl.Kind.Has(acl.Operation) })
	if aclPresets[strings.ToLower(a.Operation)] == nil || len(kept) == 0 {
		return acls
	}
	return kept
}

func parseOperations(text string) (operations []access.Operation, err error) {
	if preset, ok := aclPresets[text]; ok {
		return preset, nil
	}
	for word := range strings.SplitSeq(text, ",") {
		var op access.Operation
		if err := op.UnmarshalText([]byte(strings.TrimSpace(word))); err != nil {
			return nil, fmt.Errorf("%w; or one preset: produce, consume, read-only, view, admin", err)
		}
		operations = append(operations, op)
	}
	return operations, nil
}

// Kafka clients can store any name, principal or host. Where the short syntax would read one as
// something else, it is written in double quotes, with Go's escapes.

// unquote returns the text in double quotes, or else the text itself.
func unquote(text string) string {
	if exact, err := strconv.Unquote(text); err == nil && text[0] == '"' {
		return exact
	}
	return text
}

// quoteUnless quotes text unless it is plain and is one word of printable characters.
func quoteUnless(plain bool, text string) string {
	if quoted := strconv.Quote(text); !plain || quoted != `"`+text+`"` || strings.Contains(text, " ") {
		return quoted
	}
	return text
}

func formatPrincipal(principal string) string {
	return quoteUnless(parsePrincipal(principal) == principal, principal)
}

func parsePrincipal(text string) string {
	if exact := unquote(text); exact != text && strings.Contains(exact, ":") {
		return exact
	}
	kind, name, found := strings.Cut(text, ":")
	for _, known := range []string{"User", "Role"} {
		if found && strings.EqualFold(kind, known) {
			return known + ":" + name
		}
	}
	return "User:" + text
}

// parseResource sets the resource fields of an ACL.
func parseResource(text string) (access.ACL, error) {
	a := access.ACL{Kind: access.KindTopic, Pattern: access.Literal, Name: text}
	if strings.EqualFold(text, "cluster") {
		a.Kind, a.Name = access.KindCluster, access.ClusterName
	} else if kind, name, found := strings.Cut(text, ":"); found && !strings.HasPrefix(text, `"`) {
		a.Name = name
		if err := a.Kind.UnmarshalText([]byte(kind)); err != nil && !strings.EqualFold(kind, "queue") {
			return a, fmt.Errorf("%w; put topic: before a name that contains a colon", err)
		}
	}
	if prefix, found := strings.CutSuffix(a.Name, access.Wildcard); found && prefix != "" {
		a.Pattern, a.Name = access.Prefixed, prefix
	}
	if exact := unquote(a.Name); exact != a.Name {
		a.Name = exact
	} else if strings.Contains(strings.TrimSuffix(text, access.Wildcard), access.Wildcard) {
		return a, fmt.Errorf("resource %s: * is allowed only at the end; for a name that contains one, use double quotes, as in 'topic:\"a*b\"'", excerpt(text))
	}
	return a, nil
}

// formatResource is the inverse of parseResource.
func formatResource(a access.ACL) string {
	name := quoteUnless(!strings.Contains(a.Name, access.Wildcard) || a.Name == access.Wildcard && a.Pattern == access.Literal, a.Name)
	switch {
	case a.Pattern == access.Prefixed:
		return a.Kind.String() + ":" + name + access.Wildcard
	case a.Kind == access.KindCluster:
		return "cluster"
	}
	return a.Kind.String() + ":" + name
}
