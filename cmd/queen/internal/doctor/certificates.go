package doctor

import (
	"context"
	"crypto/x509"
	"fmt"
	"slices"
	"time"

	"queenmq/queen/parse/tlsfile"
	"queenmq/store"
)

// expiryWarn is shortened to a quarter of the lifetime of a short-lived certificate.
const expiryWarn = 21 * 24 * time.Hour

func checkCertificates(_ context.Context, f *facts, r *report) {
	c := f.flags
	if c.TLSClientCA != "" {
		checkValidity(c.Truststore("--tls-client-ca", c.TLSClientCA), tlsfile.Authorities, f.now, r)
	}
	if c.TLSCert == "" {
		r.skip("--tls-cert is not set")
		return
	}
	cert := c.Keystore("--tls-cert", c.TLSCert)
	leaf := checkValidity(cert, tlsfile.Chain, f.now, r)
	if leaf == nil {
		return
	}
	if c.TLSKey != "" {
		if _, err := tlsfile.KeyPair(cert, c.Keystore("--tls-key", c.TLSKey)); err != nil {
			r.fail(err.Error(), "set --tls-key to the file of the certificate's key")
		}
	}
	// Each broker may have its own certificate, so one match is enough.
	var addresses []store.Address
	if f.db != nil {
		for _, b := range f.db.Brokers {
			addresses = append(addresses, advertised(b)...)
		}
	}
	if len(addresses) > 0 && !slices.ContainsFunc(addresses, func(a store.Address) bool { return leaf.VerifyHostname(a.Host) == nil }) {
		r.warn(fmt.Sprintf("%s matches no advertised host: %v", c.TLSCert, leaf.VerifyHostname(addresses[0].Host)),
			"add the host to the certificate's subject alternative names, or advertise a name that it has")
	}
	r.otherwiseOK("%s is valid until %s", c.TLSCert, leaf.NotAfter.Format(time.DateOnly))
}

// checkValidity checks the dates of all certificates in a file. It returns the first one, or
// nil if the file is unusable.
func checkValidity(file tlsfile.File, read func(tlsfile.File) ([]*x509.Certificate, error), now time.Time, r *report) *x509.Certificate {
	certs, err := read(file)
	if err != nil {
		r.fail(err.Error(), "name a readable file of certificates")
		return nil
	}
	const renew = "renew the certificate and replace the file"
	for _, c := range certs {
		name := fmt.Sprintf("%q in %s", c.Subject, file.Path)
		switch left := c.NotAfter.Sub(now); {
		case now.Before(c.NotBefore):
			r.fail(name+" is not valid before "+c.NotBefore.Format(time.RFC3339), "check this host's clock, or use the previous certificate until then")
		case left < 0:
			r.fail(name+" expired at "+c.NotAfter.Format(time.RFC3339), renew)
		case left < min(expiryWarn, c.NotAfter.Sub(c.NotBefore)/4):
			r.warn(name+" expires at "+c.NotAfter.Format(time.RFC3339), renew)
		}
	}
	return certs[0]
}
