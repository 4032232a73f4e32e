package access

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"queenmq/store"
)

func imageOf(acls ...ACL) *Image {
	var rows store.AccessRows
	for _, a := range acls {
		rows.ACLs = append(rows.ACLs, a.row())
	}
	return newImage(rows, false)
}

var ann = &Identity{User: "ann", Roles: []string{"ops"}, Proof: ProofToken, Host: "::1"}

func topicACL(permission Permission, op Operation, pattern Pattern, name string) ACL {
	return ACL{KindTopic, pattern, name, "User:ann", Wildcard, op, permission}
}

func TestOnlyAllowsImplyOperations(t *testing.T) {
	t.Parallel()
	implied := map[Operation]Operation{Read: Describe, Write: Describe, Delete: Describe, Alter: Describe, AlterConfigs: DescribeConfigs}
	for stored := range operationNames {
		allowing := imageOf(topicACL(Allow, stored, Literal, "t"))
		denying := imageOf(topicACL(Allow, All, Literal, "t"), topicACL(Deny, stored, Literal, "t"))
		for asked := range operationNames {
			direct := stored == asked || stored == All
			if got := allowing.Allowed(ann, asked, Topic("t")); got != (direct || implied[stored] == asked) {
				t.Errorf("allow %s: %s is allowed: %t", stored, asked, got)
			}
			if got := denying.Allowed(ann, asked, Topic("t")); got == direct {
				t.Errorf("deny %s: %s is allowed: %t", stored, asked, got)
			}
		}
	}
}

func TestIndexAgreesWithALinearScan(t *testing.T) {
	t.Parallel()
	acl := rapid.Custom(func(t *rapid.T) ACL {
		pick := func(choices string) string { return rapid.SampledFrom(strings.Fields(choices)).Draw(t, "") }
		return ACL{
			rapid.SampledFrom([]Kind{KindTopic, KindTransactionalID}).Draw(t, ""), Pattern(rapid.IntRange(3, 4).Draw(t, "")), pick("a ab b *"),
			pick("User:ann User:* Role:ops User:ops Role:ann Role:*"), pick("* 0:0:0:0:0:0:0:1 192.0.2.1"), Write, Permission(rapid.IntRange(2, 3).Draw(t, "")),
		}
	})
	rapid.Check(t, func(t *rapid.T) {
		acls := rapid.SliceOfN(acl, 4, 16).Draw(t, "acls")
		image, some := imageOf(acls...), false
		for _, name := range strings.Fields("a ab b ax abx bx x *x") {
			found := map[Permission]bool{}
			for _, a := range acls {
				if a.Kind == KindTopic && a.coversName(name) && a.Host != "192.0.2.1" && slices.Contains([]string{"User:ann", "User:*", "Role:ops"}, a.Principal) {
					found[a.Permission] = true
				}
			}
			want := found[Allow] && !found[Deny]
			some = some || want
			if image.Allowed(ann, Write, Topic(name)) != want {
				t.Fatalf("%s: want %t", name, want)
			}
		}
		if image.AllowedAny(ann, Write, KindTopic) != some {
			t.Fatalf("AllowedAny: want %t", some)
		}
	})
}

func TestFiltersAndPrefixes(t *testing.T) {
	t.Parallel()
	exact, prefix := topicACL(Allow, Read, Literal, "orders"), topicACL(Allow, Write, Prefixed, "or")
	wildcard, samePrefix := topicACL(Deny, Delete, Literal, "*"), topicACL(Allow, Read, Prefixed, "orders")
	image := imageOf(exact, prefix, wildcard, samePrefix, topicACL(Allow, Read, Literal, "or"))
	for pattern, want := range map[Pattern][]ACL{
		Literal: {exact}, Prefixed: {samePrefix}, PatternAny: {exact, samePrefix}, PatternMatch: {wildcard, prefix, exact, samePrefix},
	} {
		f := AnyACL()
		f.Pattern, f.Name = pattern, new("orders")
		if got := image.ACLs(f); !slices.Equal(got, want) {
			t.Errorf("pattern %s: got %v, want %v", pattern, got, want)
		}
	}
	if !image.Allowed(ann, Write, Topic("org")) || image.Allowed(ann, Read, Topic("org")) {
		t.Error("only a prefixed ACL applies to longer names")
	}
}

func TestInvalidInputIsRefused(t *testing.T) {
	t.Parallel()
	user := QuotaEntity{User: QuotaName{ScopeNamed, "ann"}}
	for _, bad := range []interface{ Validate() error }{
		Filter{},
		topicACL(PermissionAny, Read, Literal, "t"), topicACL(Allow, OperationAny, Literal, "t"), topicACL(Allow, Read, PatternMatch, "t"),
		topicACL(Allow, Read, Literal, ""), topicACL(Allow, Read, Literal, "\x00"), topicACL(Allow, Read, Literal, "\xff"),
		ACL{KindCluster, Literal, "other", "User:ann", "*", Alter, Allow},
		ACL{KindTopic, Literal, "t", "ann", "*", Read, Allow},
		QuotaChange{Key: ProducerByteRate, Value: 1},
		QuotaChange{user, "other", 1, false},
		QuotaChange{user, ProducerByteRate, 1.5, false},
		QuotaChange{user, ProducerByteRate, 0, false},
		QuotaChange{user, RequestPercentage, math.NaN(), false},
	} {
		if bad.Validate() == nil {
			t.Errorf("accepted %+v", bad)
		}
	}
}

func TestQuotaPrecedence(t *testing.T) {
	t.Parallel()
	user, client, byDefault, none := QuotaName{ScopeNamed, "ann"}, QuotaName{ScopeNamed, "app"}, QuotaName{Scope: ScopeDefault}, QuotaName{}
	var rows store.AccessRows
	for rank, c := range slices.Backward([][2]QuotaEntity{ // the entity and its bucket, strongest first
		{{user, client}, {user, client}},
		{{user, byDefault}, {user, client}},
		{{user, none}, {user, none}},
		{{byDefault, client}, {user, client}},
		{{byDefault, byDefault}, {user, client}},
		{{byDefault, none}, {user, none}},
		{{none, client}, {none, client}},
		{{none, byDefault}, {none, client}},
	}) {
		rows.Quotas = append(rows.Quotas, c[0].row(ProducerByteRate, float64(rank+1)))
		if limit, bucket, _ := newImage(rows, false).Quota("ann", "app", ProducerByteRate); limit != float64(rank+1) || bucket != c[1] {
			t.Errorf("%v: got limit %v for %v", c[0], limit, bucket)
		}
	}
}

func manyACLs(n int) *Image {
	acls := make([]ACL, n)
	for i := range acls {
		acls[i] = topicACL(Allow, Write, Literal+Pattern(i%2), fmt.Sprint("topic-", i))
	}
	return imageOf(acls...)
}

func TestDecisionDoesNotAllocate(t *testing.T) {
	image := manyACLs(10_000)
	if n := testing.AllocsPerRun(100, func() { image.Allowed(ann, Write, Topic("topic-1234")) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func BenchmarkAllowed(b *testing.B) {
	for _, n := range []int{10, 10_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			image := manyACLs(n)
			for b.Loop() {
				image.Allowed(ann, Write, Topic("topic-1234"))
			}
		})
	}
}
