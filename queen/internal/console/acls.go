package console

import (
	"cmp"
	"slices"
	"strings"

	"queenmq/queen/access"
)

func (c *Console) listACLs(r *request) error {
	acls, err := r.caller.ACLs(r.ctx, access.AnyACL())
	if err != nil {
		return err
	}
	user := &access.Identity{User: r.Get("user")}
	acls = slices.DeleteFunc(acls, func(a access.ACL) bool {
		return user.User != "" && !a.AppliesTo(user) || !r.searched(a.Principal) && !r.searched(a.Name)
	})
	return r.render("acls", fields{"ACLs": paginate(r, "page", acls)})
}

func aclFromForm(r *request, operation string) (access.ACL, error) {
	a := access.ACL{Name: r.Get("name"), Principal: r.Get("principal"), Host: r.Get("host")}
	err := cmp.Or(
		a.Kind.UnmarshalText([]byte(r.Get("kind"))),
		a.Pattern.UnmarshalText([]byte(r.Get("pattern"))),
		a.Operation.UnmarshalText([]byte(operation)),
		a.Permission.UnmarshalText([]byte(r.Get("permission"))),
	)
	return a, err
}

// aclsToCreate reads the form that adds an ACL, and fills in its defaults.
func aclsToCreate(r *request) ([]access.ACL, error) {
	a, err := aclFromForm(r, strings.NewReplacer("read-only", "read", "consume", "read").Replace(r.Get("operation")))
	a.Name, a.Principal = strings.TrimSpace(a.Name), strings.TrimSpace(a.Principal)
	a.Host = access.HostOf(cmp.Or(strings.TrimSpace(a.Host), access.Wildcard))
	if a.Principal != "" && !strings.Contains(a.Principal, ":") {
		a.Principal = "User:" + a.Principal
	}
	if a.Kind == access.KindCluster {
		a.Name = cmp.Or(a.Name, access.ClusterName)
	}
	switch err := cmp.Or(err, a.Check()); {
	case err != nil:
		return nil, err
	case r.Get("operation") == "read-only":
		return a.ReadOnly()
	case r.Get("operation") == "consume" && a.Kind == access.KindTopic:
		return []access.ACL{a.OnDefaultGroup(), a}, nil
	}
	return []access.ACL{a}, nil
}

func (c *Console) createACL(r *request) error {
	acls, err := aclsToCreate(r)
	if err != nil {
		return err
	}
	var rules []string
	for _, a := range acls {
		rules = append(rules, a.String())
	}
	question := confirmation{Details: rules, Button: "Add ACL", Back: link("/acls")}
	lockouts, err := r.caller.Lockouts(r.ctx, acls)
	if err != nil {
		return err
	}
	switch a := acls[len(acls)-1]; {
	case len(lockouts) > 0:
		question.Title, question.Text = "Add a rule that locks out other users?", "Warning: "+strings.Join(lockouts, ". Also, ")+"."
	case a.Warning() != "":
		question.Title, question.Text = "Add a rule that may match nothing?", "Warning: "+a.Warning()+"."
	case a.Permission == access.Deny:
		question.Title, question.Text = "Add a deny rule?", "It overrides every allow rule and applies to connected clients."
	}
	if question.Title != "" {
		if ok, err := r.confirmed(question); !ok {
			return err
		}
	}
	if err := r.caller.CreateACLs(r.ctx, acls); err != nil {
		return err
	}
	return r.done(link("/acls"), "Added: %s.", strings.Join(rules, "; "))
}

func (c *Console) deleteACL(r *request) error {
	a, err := aclFromForm(r, r.Get("operation"))
	if err != nil {
		return err
	}
	if ok, err := r.confirmed(confirmation{
		Title: "Delete this ACL?", Text: "The change also applies to connected clients.",
		Details: []string{a.String()}, Button: "Delete ACL", Decline: "Keep ACL", Back: link("/acls"),
	}); !ok {
		return err
	}
	deleted, err := r.caller.DeleteACLs(r.ctx, []access.Filter{a.Filter()})
	if err != nil {
		return err
	}
	return r.done(link("/acls"), "Deleted %s.", plural(len(deleted[0]), "ACL"))
}
