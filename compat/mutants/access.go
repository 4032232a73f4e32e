package main

import "path"

func init() {
	add := func(name, test, file, old, replacement string) {
		register(mutant{name: "access: " + name, pkg: "./" + path.Dir(file), test: test, changes: []change{{file, old, replacement}}})
	}
	const keyMatch = "		if (id == \"\" || k.id"
	add("deny after allow", "TestOnlyAllowsImplyOperations", "queen/access/acl_index.go", "(decisive == nil || r.Permission == Deny)", "decisive == nil")
	add("prefix as literal", "TestFiltersAndPrefixes", "queen/access/acl_index.go", "n <= len(name)", "n == len(name)")
	add("SCRAM authzid ignored", "TestSCRAM", "queen/access/scram.go", "authzID != name", "false")
	add("nonce unchecked", "TestSCRAM", "queen/access/scram.go", "fields[1] != first[3]+nonce", `nonce == ""`)
	add("unknown user refused early", "TestSCRAM", "queen/access/scram.go", "case err != nil:", `case err != nil || x.credential.id == "":`)
	add("token superuser", "TestPasswordIdentity", "queen/access/image.go", "return true, false", "return true, user.Superuser")
	add("last superuser removed", "TestLastSuperuserStays", "queen/access/users.go", " && u.Name != name", "")
	add("users: the old password stays", "TestANewCredentialReplacesTheWholePassword", "queen/access/credential.go", "return !c.fromClient &&", "return false &&")
	add("users: a client's credential is replaced", "TestANewCredentialReplacesTheWholePassword", "queen/access/users.go", "c.fromClient = true", "")
	add("users: enabling revives a session", "TestADisabledUserLosesEveryKindOfLogin", "queen/access/image.go", " || m.disabledSinceLogin(id)", "")
	add("users: a removed name logs in", "TestADisabledUserLosesEveryKindOfLogin", "queen/access/users.go", "change.RemoveNames = []string{name}", "")
	add("users: a disabled superuser counts", "TestDisablingKeepsASuperuser", "queen/access/users.go", " && !m.disabled[u.Name]", "")
	add("users: no lockout warning", "TestAnACLThatClosesAResourceHasAWarning", "queen/access/default_allow.go", "if !m.protected.open(resource) ||", "if resource.Kind != 0 ||")
	add("no refresh before a denial", "TestChangesReachOtherBrokers", "queen/access/checker.go", "_ = c.service.Refresh(c.ctx)", "")
	add("alg none", "TestKeyDecidesTheAlgorithm", "queen/access/token/keyset.go", keyMatch,
		"found = append(found, key{value: jwt.UnsafeAllowNoneSignatureType})\n"+keyMatch)
	add("HS with an RSA key", "TestKeyDecidesTheAlgorithm", "queen/access/token/keyset.go", keyMatch,
		"if public, ok := k.value.(*rsa.PublicKey); ok { found = append(found, key{value: public.N.Bytes()}) }\n"+keyMatch)
	add("exp ignored", "TestClaimsAreChecked", "queen/access/token/verifier.go", "ok && time.Now().Before(claims.Expires)", "ok")
	add("pop unchecked after a wait", "TestRevocationEndsWaitingRequests", "queen/internal/httpapi/guard_consume.go", "revoked != nil", "revoked != nil && err != nil")
	add("pop by label unfiltered", "TestPartialPermissions", "queen/internal/httpapi/guard_consume.go", "r.Among = &queues", "")
}
