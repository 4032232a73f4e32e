package access

import (
	"context"
	"crypto/x509"

	"queenmq/queen/access/internal/dn"
)

// LoginCertificate names the client of a TLS connection. verifiedChains is the field of
// tls.ConnectionState.
func (s *Service) LoginCertificate(ctx context.Context, host string, verifiedChains [][]*x509.Certificate) (*Identity, error) {
	if len(verifiedChains) == 0 {
		return nil, s.FailLogin(ctx, host, "", "no verified client certificate")
	}
	withdrawn := func() bool { return !s.trusts(verifiedChains) }
	if withdrawn() {
		return nil, s.FailLogin(ctx, host, "", "the client certificate has expired, or its CA is no longer trusted")
	}
	name := certificateNames[s.cfg.CertificateUser](verifiedChains[0][0])
	if !validUserName(name) || name == AnonymousUser {
		return nil, s.FailLogin(ctx, host, "", "the client certificate has no usable "+s.cfg.CertificateUser)
	}
	id := &Identity{User: name, Proof: ProofCertificate, Host: host, withdrawn: withdrawn}
	if s.cfg.CertificateUser == "dn" {
		id.formerUser = dn.FormerName(name)
	}
	return s.admit(ctx, id)
}

var certificateNames = map[string]func(*x509.Certificate) string{
	"cn": func(c *x509.Certificate) string { return c.Subject.CommonName },
	"dn": func(c *x509.Certificate) string { return dn.Name(c.RawSubject) },
	"uri": func(c *x509.Certificate) string {
		if len(c.URIs) != 1 {
			return ""
		}
		return c.URIs[0].String()
	},
}

// QuotaUser returns the user name to pass to [Image.Quota]. That is id.User, unless the quota is
// set only for the former spelling of a certificate's subject.
func (m *Image) QuotaUser(id *Identity, clientID, key string) string {
	hasQuota := func(user string) bool {
		for _, client := range [...]QuotaName{{ScopeNamed, clientID}, {Scope: ScopeDefault}, {}} {
			if _, ok := m.quotas[QuotaEntity{QuotaName{ScopeNamed, user}, client}][key]; ok {
				return true
			}
		}
		return false
	}
	if id.formerUser != "" && hasQuota(id.formerUser) && !hasQuota(id.User) {
		return id.formerUser
	}
	return id.User
}
