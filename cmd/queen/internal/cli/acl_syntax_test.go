package cli

import (
	"fmt"
	"strings"
	"testing"

	"queenmq/queen/access"
	"queenmq/queen/api"
)

func TestACLArgumentsExpand(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"ann produce orders":                     "[User:ann write topic:orders User:ann create topic:orders]",
		"role:ops Consume queue:or* g*":          "[Role:ops read topic:or* Role:ops read group:g*]",
		"* alter,DescribeConfigs cluster":        "[User:* alter cluster User:* describe-configs cluster]",
		"spiffe://a/b write TransactionalId:a:b": "[User:spiffe://a/b write transactional-id:a:b]",
		"a admin":                                "[User:a all cluster User:a all topic:* User:a all group:* User:a all transactional-id:*]",
		"ann consume or*":                        "[User:ann read topic:or* User:ann read group:__QUEUE_MODE__:or*]",
		"ann admin or":                           "[User:ann all topic:or User:ann read group:__QUEUE_MODE__:or]",
		"ann read-only or*":                      "[User:ann read group:__QUEUE_MODE__:or* User:ann read topic:or*]",
		"ann read-only *":                        "[User:ann read group:__QUEUE_MODE__:* User:ann read topic:*]",
		"ann read-only group:g":                  "only on topics",
		`"Group:x" read "a:*"`:                   `[Group:x read topic:"a:*"]`,
		"ann read":                               "the resource is missing",
		"ann reed orders":                        `unknown operation "reed"`,
		"ann read gruop:g":                       `unknown resource type "gruop"`,
		"ann read *.eu":                          "only at the end",
		"ann produce orders g":                   "only for the consume preset",
	} {
		words := append(strings.Fields(line), "", "")
		acls, err := (&aclArguments{words[0], words[1], words[2], words[3], "*"}).expand(access.Allow)
		var parts []any
		for _, a := range acls {
			parts = append(parts, a.Principal, a.Operation, formatResource(a))
		}
		if got := fmt.Sprint(parts, err); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}

func FuzzResourceSyntaxRoundTrips(f *testing.F) {
	for _, seed := range []string{"cluster", "topic:cluster", "group:a:b*", "*"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		acls, _ := (&aclArguments{"ann", "read", text, "", "*"}).expand(access.Allow)
		for _, a := range acls {
			if b, err := parseResource(formatResource(a)); err != nil || a.Kind != b.Kind || a.Pattern != b.Pattern || a.Name != b.Name {
				t.Fatalf("%v became %v, %v", a, b, err)
			}
		}
	})
}

func FuzzEveryStoredACLPrintsAsArgumentsThatSelectIt(f *testing.F) {
	for _, name := range []string{"pay*", "*", "a*b", `"a"`, `a\`, "a b", "cluster", "\u202e"} {
		for _, principal := range []string{"User:a", "user:a", "Group:a", "Role:*", `"a:b"`, ":"} {
			f.Add(name, principal, name, len(principal)%2 == 0)
			f.Add(name, principal, "*", len(principal)%2 == 1)
		}
	}
	f.Fuzz(func(t *testing.T, name, principal, host string, prefixed bool) {
		a := access.ACL{Kind: access.KindGroup, Pattern: access.Literal, Name: name, Principal: principal, Host: host, Operation: access.Read, Permission: access.Deny}
		if prefixed {
			a.Pattern = access.Prefixed
		}
		if a.Validate() != nil {
			return
		}
		table, _ := aclTable(nil, []api.ACL{apiACL(a)})
		row := table.rows[0]
		got, err := (&aclArguments{Principal: row[1], Operation: row[2], Host: row[3], Resource: row[4]}).expand(access.Deny)
		if err != nil || len(got) != 1 || got[0] != a {
			t.Fatalf("%v prints as %q, which means %v, %v", a, row, got, err)
		}
	})
}
