package cluster

import (
	"crypto/x509"
	"time"

	"queenmq/compat/testkit/certs"
)

const certificateLifetime = 365 * 24 * time.Hour

// issue returns a certificate for servers and clients. It also names 127.0.0.1: that is the source
// of connections on loopback, and etcd compares a peer's source with its certificate.
func (c *Cluster) issue(name string, addresses []string) (certs.Pair, error) {
	addresses = append(addresses, "127.0.0.1")
	template := certs.Template(name, certificateLifetime, addresses...)
	template.DNSNames = addresses // pgBackRest 2.45 and older versions of libpq find an address only there
	template.KeyUsage, template.ExtKeyUsage = x509.KeyUsageDigitalSignature, []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	return certs.New(template, &c.ca.TLS)
}
