package cli

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"strconv"
	"strings"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/schemaclient"
	"queenmq/queen/client"
)

type schemaCommands struct {
	List     schemaListCommand     `cmd:"" help:"List the subjects with their latest versions, or the versions of one subject."`
	Show     schemaShowCommand     `cmd:"" help:"Show a schema by subject and version, or by id or GUID. Exits 3 if it is not found."`
	Register schemaRegisterCommand `cmd:"" help:"Register an Avro, Protobuf or JSON Schema file, with the .proto files that it imports."`
	Check    schemaCheckCommand    `cmd:"" help:"Check a file against its subject, and change nothing. Exits 1 if it is invalid or incompatible."`
	Delete   schemaDeleteCommand   `cmd:"" help:"Delete a version or a subject. Its ids stay readable, unless the deletion is permanent."`
	Config   schemaConfigCommands  `cmd:"" help:"Show, set and reset the compatibility level, the policy and the mode."`
	Import   schemaImportCommand   `cmd:"" help:"Copy another registry with its ids, versions and configs. After a conflict, it changes nothing and exits 1."`
}

// Help adds examples to the help.
func (*schemaCommands) Help() string {
	return `The schemas of a topic T belong to the subjects T-key and T-value. Examples:

	queen schema register orders-value order.avsc
	queen schema check orders-value proto/shop/order.proto -I vendor
	queen schema show orders-value 2 --text
	queen schema config set orders-value --level FULL
	queen schema import http://old-registry:8081 --dry-run`
}

// withRegistry runs requests to the broker's schema registry. It adds advice and an exit code to their error.
func (c *clientFlags) withRegistry(env *command.Env, requests func(*schemaclient.Client) error) error {
	cfg, err := c.clientConfig(env)
	if err != nil {
		return err
	}
	if u, _ := url.Parse(cfg.URL); path.Base(u.Path) != "registry" { // users also paste the URL of their serializers
		cfg.URL = u.JoinPath("registry").String()
	}
	registry := schemaclient.New(cfg)
	defer registry.Close()
	err = requests(registry)
	if refusal, ok := errors.AsType[*schemaclient.Error](err); ok {
		return c.explainRegistryRefusal(refusal, err.Error())
	}
	if failure, ok := errors.AsType[*url.Error](err); ok {
		return c.unreachable(env.Ctx, failure.Err)
	}
	if errors.Is(err, schemaclient.ErrBadResponse) {
		return fmt.Errorf("%w; check that --url points to a broker's HTTP API", err)
	}
	return err
}

// registryFixes gives the registry's error codes their keys in fixes.
var registryFixes = map[int]string{
	40101: "unauthorized", 40301: "forbidden", 42901: "quota_exceeded",
	schemaclient.CodeNoSubject: "unknown_subject", schemaclient.CodeNoVersion: "unknown_version",
}

// asCommands rewrites the registry's advice, which is for users of its API.
var asCommands = strings.NewReplacer(
	"set READWRITE with PUT /mode/", "run queen schema config set --mode READWRITE ",
	"set READWRITE with PUT /mode", "run queen schema config set --mode READWRITE",
	"add ?force=true", "add --force",
).Replace

func (c *clientFlags) explainRegistryRefusal(refusal *schemaclient.Error, message string) error {
	translated := &client.Error{Status: refusal.Status, Code: registryFixes[refusal.Code]}
	switch {
	case refusal.Code != 0:
		translated.Message = asCommands(strings.TrimSuffix(message, "."))
	case refusal.Status < http.StatusBadRequest: // a redirect
		translated.Message = refusal.Message
	case refusal.Status == http.StatusNotFound:
		return fmt.Errorf("%s has no schema registry; check that --url names a broker and has no extra path", c.shownURL())
	case refusal.Status == http.StatusUnauthorized:
		return fmt.Errorf("%s; %s", message, loginFix)
	}
	return explainRefusal(translated, refusal.Body)
}

// versionNumber is a version as a user types it. It is 0 if none was given.
type versionNumber int

// UnmarshalText implements encoding.TextUnmarshaler.
func (v *versionNumber) UnmarshalText(text []byte) error {
	number, err := strconv.ParseUint(string(text), 10, 31)
	switch {
	case strings.EqualFold(string(text), "latest"):
		*v = schemaclient.Latest
	case err != nil || number == 0:
		return fmt.Errorf("the version is %q, must be a number from 1, or latest", text)
	default:
		*v = versionNumber(number)
	}
	return nil
}

// numberCell shows a version or an id, of which 0 means none.
func numberCell(n int) string {
	if n == 0 {
		return "-"
	}
	return itoa(n)
}
