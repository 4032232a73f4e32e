package access

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
	"time"

	"queenmq/queen/access/internal/dn"
)

// AuditHandshake records a failed login if a TLS handshake failed because of the client's
// certificate. It ignores other errors.
func (s *Service) AuditHandshake(host string, err error) {
	refused, unverified := errors.AsType[*tls.CertificateVerificationError](err)
	// crypto/tls has no types for the other errors.
	switch {
	case err == nil:
	case unverified:
		s.auditCertificate(host, verificationFailure(refused.Err), refused.UnverifiedCertificates[0])
	case strings.Contains(err.Error(), "didn't provide a certificate"):
		s.audit.loginFailed(time.Now(), host, "", "the client sent no certificate: it has none, or none from a trusted CA")
	case strings.Contains(err.Error(), "client certificate"), strings.Contains(err.Error(), "client sent certificate"):
		s.audit.loginFailed(time.Now(), host, "", "the client certificate is malformed, or its key is unusable")
	}
}

func verificationFailure(err error) string {
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](err)
	switch _, unknown := errors.AsType[x509.UnknownAuthorityError](err); {
	case unknown:
		return "the client certificate is not from a trusted CA"
	case isInvalid && invalid.Reason == x509.Expired:
		return "the client certificate or its CA has expired or is not valid yet"
	case isInvalid && invalid.Reason == x509.IncompatibleUsage:
		return "the client certificate lacks the extended key usage clientAuth"
	}
	return "the client certificate is invalid"
}

func (s *Service) auditCertificate(host, reason string, c *x509.Certificate) {
	s.audit.loginFailed(time.Now(), host, "", reason,
		"subject", fmt.Sprintf("%.200s", dn.Name(c.RawSubject)), "issuer", fmt.Sprintf("%.200s", dn.Name(c.RawIssuer)), "expires", c.NotAfter)
}
