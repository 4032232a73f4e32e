package cli

import (
	"crypto/rand"
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/loginflags"
	"queenmq/queen/access"
	"queenmq/queen/api"
	"queenmq/queen/client"
	"queenmq/queen/parse"
)

type userCommands struct {
	Add      userAddCommand      `cmd:"" help:"Create a user and print its generated password, once."`
	List     userListCommand     `cmd:"" help:"List users."`
	Password userPasswordCommand `cmd:"" help:"Replace a user's password, which ends its sessions."`
	Set      userSetCommand      `cmd:"" help:"Make a user a superuser, or an ordinary user."`
	Disable  userDisableCommand  `cmd:"" help:"Refuse a user's password, tokens and certificates, end its sessions, and stop its timers. Other users are not affected."`
	Enable   userEnableCommand   `cmd:"" help:"Let a disabled user log in again."`
	Remove   userRemoveCommand   `cmd:"" help:"Delete a user and its ACLs, stop its timers, and refuse its tokens and certificates until it is added again. Removing ANONYMOUS ends access without login."`
}

// passwordFlags is shared by the commands that set a password.
type passwordFlags struct {
	clientFlags
	NewPasswordFile string `placeholder:"FILE" help:"Use the password in this file, or - for standard input, instead of generating one."`
}

// newPassword returns the password to set. ANONYMOUS has none.
func (c *passwordFlags) newPassword(env *command.Env, user string) (password string, err error) {
	switch {
	case c.NewPasswordFile == "" && user == access.AnonymousUser:
		return "", nil
	case c.NewPasswordFile == "":
		return rand.Text(), nil
	case c.NewPasswordFile == "-":
		var text []byte
		text, err = io.ReadAll(io.LimitReader(parse.Text(env.Stdin), 2*access.PasswordBytesMax))
		password = strings.TrimRight(string(text), "\r\n")
	default:
		password, err = loginflags.ReadText("--new-password-file", c.NewPasswordFile)
	}
	if err == nil && (password == "" || !utf8.ValidString(password) || strings.ContainsAny(password, "\r\n")) {
		err = errors.New("--new-password-file must hold one line of UTF-8 text")
	}
	return password, err
}

// setPassword calls send with the new password, and prints the password if it was generated.
func (c *passwordFlags) setPassword(env *command.Env, user string, send func(broker *client.Client, password string) error) error {
	password, err := c.newPassword(env, user)
	if err != nil {
		return command.Exit(command.ExitUsage, err)
	}
	if _, err := c.call(env, func(broker *client.Client) error { return send(broker, password) }); err != nil {
		return err
	}
	var result jsonObject
	result.text("name", user)
	shown := oneCell("USER", user)
	if c.NewPasswordFile == "" && password != "" {
		result.text("password", password)
		shown = &table{header: []string{"USER", "PASSWORD"}, rows: [][]string{{user, password}}, footer: "Save the password: it cannot be shown again."}
	}
	return c.show(env, result.end(), shown)
}

type userAddCommand struct {
	passwordFlags
	Name      string `arg:"" help:"Name of the new user."`
	Superuser bool   `help:"Exempt the user from ACLs. From then on, clients without a login are no superusers."`
}

// Run creates a user.
func (c *userAddCommand) Run(env *command.Env) error {
	return c.setPassword(env, c.Name, func(broker *client.Client, password string) error {
		return broker.CreateUser(env.Ctx, api.UserRequest{Name: c.Name, Password: password, Superuser: &c.Superuser})
	})
}

type userPasswordCommand struct {
	passwordFlags
	Name string `arg:"" help:"User to change."`
}

// Run replaces a password.
func (c *userPasswordCommand) Run(env *command.Env) error {
	return c.setPassword(env, c.Name, func(broker *client.Client, password string) error {
		return broker.UpdateUser(env.Ctx, c.Name, api.UserRequest{Password: password})
	})
}

type userSetCommand struct {
	clientFlags
	Name      string `arg:"" help:"User to change."`
	Superuser bool   `required:"" negatable:"" help:"Whether the user is exempt from ACLs."`
}

// Run sets the superuser flag.
func (c *userSetCommand) Run(env *command.Env) error {
	return c.report(env, func(broker *client.Client) (*table, error) {
		return oneCell("CHANGED", c.Name), broker.UpdateUser(env.Ctx, c.Name, api.UserRequest{Superuser: &c.Superuser})
	})
}

type userDisableCommand struct {
	clientFlags
	Name string `arg:"" help:"User to disable. It need not be stored."`
}

// Run disables a user.
func (c *userDisableCommand) Run(env *command.Env) error {
	err := c.report(env, func(broker *client.Client) (*table, error) {
		return oneCell("DISABLED", c.Name), broker.UpdateUser(env.Ctx, c.Name, api.UserRequest{Disabled: new(true)})
	})
	if err != nil {
		return err
	}
	got, err := c.broker.Users(env.Ctx)
	if err == nil && slices.ContainsFunc(got.Users, func(u api.User) bool { return u.Name == c.Name && len(u.Mechanisms) == 0 }) {
		notice(env, "warning: %q is disabled, but has no password; unless it logs in with a token or a certificate, check the name with queen user list", c.Name)
	}
	return nil
}

type userEnableCommand struct {
	clientFlags
	Name string `arg:"" help:"User to enable."`
}

// Run enables a user.
func (c *userEnableCommand) Run(env *command.Env) error {
	return c.report(env, func(broker *client.Client) (*table, error) {
		return oneCell("ENABLED", c.Name), broker.UpdateUser(env.Ctx, c.Name, api.UserRequest{Disabled: new(false)})
	})
}

type userRemoveCommand struct {
	clientFlags
	Name string `arg:"" help:"User to delete."`
}

// Run deletes a user.
func (c *userRemoveCommand) Run(env *command.Env) error {
	return c.report(env, func(broker *client.Client) (*table, error) {
		return oneCell("DELETED", c.Name), broker.DeleteUser(env.Ctx, c.Name)
	})
}

type userListCommand struct{ clientFlags }

// Run lists users.
func (c *userListCommand) Run(env *command.Env) error {
	return c.report(env, func(broker *client.Client) (*table, error) {
		got, err := broker.Users(env.Ctx)
		t := &table{header: []string{"USER", "SUPERUSER", "MECHANISMS", "DISABLED"}}
		for _, u := range got.Users {
			t.add(u.Name, strconv.FormatBool(u.Superuser), orDash(new(strings.Join(u.Mechanisms, ","))), strconv.FormatBool(u.Disabled))
		}
		return t, err
	})
}
