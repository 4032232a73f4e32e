package access_test

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"encoding/json"
	"testing"
	"time"

	"queenmq/queen/access"
	"queenmq/queen/access/accesstest"
	"queenmq/store/storetest"
)

// forwarded returns id as another broker reads it, and as a 0.2.0 broker does.
func forwarded(t *testing.T, id *access.Identity) (current, released *access.Identity) {
	t.Helper()
	encoded, err := json.Marshal(id)
	must(t, err)
	var known struct{ User, Proof, Host string }
	must(t, json.Unmarshal(encoded, &known))
	must(t, json.Unmarshal(encoded, &current))
	return current, &access.Identity{User: known.User, Proof: access.Proof(known.Proof), Host: known.Host}
}

func TestBothSpellingsOfASubjectMatch(t *testing.T) {
	t.Parallel()
	const name, former = "UID=ann", "0.9.2342.19200300.100.1.1=#1303616e6e"
	ctx, service := t.Context(), accesstest.Open(t, access.Config{DB: storetest.Isolated(t), CertificateUser: "dn"})
	subject, err := hex.DecodeString("301531133011060a0992268993f22c6401010c03616e6e")
	must(t, err)
	id, err := service.LoginCertificate(ctx, host, [][]*x509.Certificate{{{RawSubject: subject, NotAfter: time.Now().Add(time.Hour)}}})
	must(t, err)
	deny := accesstest.Allow(former, access.Delete, orders)
	deny.Permission = access.Deny
	must(t, service.CreateACLs(ctx, nil, []access.ACL{
		accesstest.Allow(former, access.Read, orders), accesstest.Allow(name, access.Write, orders),
		accesstest.Allow(access.Wildcard, access.Delete, orders), deny,
	}))
	image := service.Image()
	current, released := forwarded(t, id)
	for _, id := range []*access.Identity{id, current, image.Impersonate(name, nil, host), released} {
		wantEqual(t, image.Allowed(id, access.Read, orders), true)
		wantEqual(t, image.Allowed(id, access.Delete, orders), false)
		wantEqual(t, id.User == name && image.Allowed(id, access.Write, orders), id != released)
	}

	wantEqual(t, image.QuotaUser(id, "app", access.ProducerByteRate), name)
	for _, user := range []string{former, name} {
		entity := access.QuotaEntity{User: access.QuotaName{Scope: access.ScopeNamed, Name: user}}
		must(t, service.AlterQuotas(ctx, nil, []access.QuotaChange{{Entity: entity, Key: access.ProducerByteRate, Value: 1000}}))
		wantEqual(t, service.Image().QuotaUser(id, "app", access.ProducerByteRate), user)
	}
}

func TestCertificateHoldsWhileItsChainDoes(t *testing.T) {
	t.Parallel()
	valid := func() *x509.Certificate {
		return &x509.Certificate{Subject: pkix.Name{CommonName: "ann"}, NotAfter: time.Now().Add(time.Hour)}
	}
	leaf, intermediate, root, otherRoot := valid(), valid(), valid(), valid()
	trusted := root
	db, chains := storetest.Isolated(t), [][]*x509.Certificate{{leaf, intermediate, root}, {leaf, otherRoot}}
	service := accesstest.Open(t, access.Config{DB: db, TrustsCA: func(c *x509.Certificate) bool { return c == trusted }})
	id, err := service.LoginCertificate(t.Context(), host, chains)
	must(t, err)
	onPeer, _ := forwarded(t, id)
	for i, step := range []struct {
		expire, trust *x509.Certificate
		valid         bool
	}{
		{valid(), root, true},
		{valid(), nil, false},
		{root, root, true}, // renewed
		{intermediate, root, false},
		{valid(), intermediate, true},
		{valid(), otherRoot, true},
		{leaf, otherRoot, false},
		{leaf, leaf, false},
	} {
		step.expire.NotAfter, trusted = time.Now().Add(-time.Second), step.trust
		_, err := service.LoginCertificate(t.Context(), host, chains)
		if image := service.Image(); image.Valid(id) != step.valid || (err == nil) != step.valid || !image.Valid(onPeer) {
			t.Errorf("step %d: valid %t, on a peer %t; new login: %v", i, image.Valid(id), image.Valid(onPeer), err)
		}
	}
	_, err = accesstest.Open(t, access.Config{DB: db}).LoginCertificate(t.Context(), host, chains)
	wantError(t, err, access.ErrLoginFailed)
}
