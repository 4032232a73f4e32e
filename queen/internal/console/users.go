package console

import (
	"cmp"
	"crypto/rand"
	"slices"
	"strings"
	"time"

	"queenmq/queen/access"
	"queenmq/queen/admin"
)

func (c *Console) listUsers(r *request) error {
	users, err := r.caller.Users(r.ctx)
	if err != nil {
		return err
	}
	users = slices.DeleteFunc(users, func(u admin.User) bool { return !r.searched(u.Name) })
	return r.render("users", fields{"Users": paginate(r, "page", users)})
}

func (c *Console) createUser(r *request) error {
	name, password := strings.TrimSpace(r.Get("name")), r.Get("password")
	generated := password == ""
	if generated {
		password = rand.Text()
	}
	if err := r.caller.CreateUser(r.ctx, name, password, r.Has("superuser")); err != nil {
		return err
	}
	if generated {
		return r.showPassword(newPassword{name, password, time.Now()})
	}
	return r.done(link("/users"), "Created %s.", name)
}

// newPassword is a password that the console has generated.
type newPassword struct {
	User, Text string
	At         time.Time
}

func (r *request) showPassword(p newPassword) error {
	r.outcome = &outcome{Password: &p}
	return r.render("password", fields{"Name": p.User, "Password": p.Text})
}

func (c *Console) resetPassword(r *request) error {
	name := r.Get("user")
	if ok, err := r.confirmed(confirmation{
		Title: "Reset the password of " + name + "?", Button: "Reset password", Decline: "Keep password", Back: link("/users"),
		Text: "A new password is generated and shown once. Clients that use the old one are disconnected.",
	}); !ok {
		return err
	}
	password := rand.Text()
	if err := r.caller.UpdateUser(r.ctx, name, &password, nil); err != nil {
		return err
	}
	return r.showPassword(newPassword{name, password, time.Now()})
}

func (c *Console) disableUser(r *request) error {
	name := cmp.Or(r.Get("user"), strings.TrimSpace(r.Get("typed")))
	if ok, err := r.confirmed(confirmation{
		Title: "Disable " + name + "?", Button: "Disable user", Decline: "Keep enabled", Back: link("/users"),
		Text: "Its clients are disconnected, and its password, tokens and certificates are refused until you enable it again.",
	}); !ok {
		return err
	}
	if err := r.caller.SetUserDisabled(r.ctx, name, true); err != nil {
		return err
	}
	return r.done(link("/users"), "Disabled %s.", name)
}

func (c *Console) enableUser(r *request) error {
	name := r.Get("user")
	if err := r.caller.SetUserDisabled(r.ctx, name, false); err != nil {
		return err
	}
	return r.done(link("/users"), "Enabled %s.", name)
}

func (c *Console) deleteUser(r *request) error {
	name := r.Get("user")
	question := confirmation{
		Title: "Delete " + name + "?", Button: "Delete user", Decline: "Keep user", Back: link("/users"),
		Text: "Its clients are disconnected, and its ACLs are deleted. No token or certificate with that name works until you add the user again.",
	}
	if name == access.AnonymousUser {
		question.Text, question.Typed = "Every client that does not log in loses access, on all listeners and in this console.", name
	}
	if ok, err := r.confirmed(question); !ok {
		return err
	}
	if err := r.caller.DeleteUser(r.ctx, name); err != nil {
		return err
	}
	return r.done(link("/users"), "Deleted %s.", name)
}
