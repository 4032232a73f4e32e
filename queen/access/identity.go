package access

import (
	"net/netip"
	"time"
)

// AnonymousUser is the user of every client on a listener without login.
const AnonymousUser = "ANONYMOUS"

// Proof is the way a client authenticated.
type Proof string

// The kinds of proof.
const (
	ProofNone        Proof = "none"
	ProofPassword    Proof = "password" // SCRAM, PLAIN or HTTP
	ProofToken       Proof = "token"
	ProofCertificate Proof = "certificate"
	ProofNoneTLS     Proof = "none-tls" // see AnonymousTLS
)

// Identity is an authenticated client. It is immutable and holds no secret, and it can be
// passed to another broker as JSON.
type Identity struct {
	User    string    `json:"user"`
	Roles   []string  `json:"roles,omitempty"`
	Proof   Proof     `json:"proof"`
	Host    string    `json:"host"`             // as HostOf returns it
	Expires time.Time `json:"expires,omitzero"` // set for tokens only
	// Credential identifies the verifier that a password matched. The identity is revoked
	// when that verifier is replaced or deleted.
	Credential string `json:"credential,omitempty"`

	formerUser string // another spelling of a certificate's subject, which ACLs also match
	// disablings is how often the user had been disabled before this login. Like withdrawn, only the
	// broker of the login has it.
	disablings *int
	// withdrawn reports whether a token's key or a certificate is no longer trusted. It is nil
	// for other proofs, and on the brokers that requests are forwarded to.
	withdrawn func() bool
}

// Anonymous returns the identity of a client that has not logged in.
func Anonymous(host string) *Identity {
	return &Identity{User: AnonymousUser, Proof: ProofNone, Host: host}
}

// AnonymousTLS returns the identity of a client on a TLS listener that asks for no login. Such
// a listener is meant for other hosts, so the client is never a superuser.
func AnonymousTLS(host string) *Identity {
	return &Identity{User: AnonymousUser, Proof: ProofNoneTLS, Host: host}
}

// needsLogin reports whether no ACL can allow the operation to id. With Alter on the cluster, a
// client that has not logged in could add a superuser.
func (id *Identity) needsLogin(op Operation, kind Kind) bool {
	return (id.Proof == ProofNone || id.Proof == ProofNoneTLS) && op == Alter && kind == KindCluster
}

// Principal returns the name that ACLs use for the user.
func (id *Identity) Principal() string { return "User:" + id.User }

// Expired reports whether the identity's token has expired.
func (id *Identity) Expired(now time.Time) bool {
	return !id.Expires.IsZero() && !now.Before(id.Expires)
}

// HostOf returns the canonical form of an IP address that may have a port. It returns
// any other text unchanged.
func HostOf(address string) string {
	withPort, err := netip.ParseAddrPort(address)
	ip := withPort.Addr()
	if err != nil {
		ip, err = netip.ParseAddr(address)
		if err != nil {
			return address
		}
	}
	return ip.Unmap().WithZone("").String()
}

// networkOf returns the unit that login limits count by. An IPv6 client can choose any
// address in its /64.
func networkOf(host string) string {
	if ip, err := netip.ParseAddr(host); err == nil && ip.Is6() {
		return netip.PrefixFrom(ip, 64).Masked().String()
	}
	return host
}
