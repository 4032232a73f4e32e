package access

import (
	"encoding/json"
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

// AnonymousBypassesLogin reports whether users or tokens are set up while ANONYMOUS is still a
// superuser. A proxy in front of an open listener then makes each of its visitors a superuser.
func (s *Service) AnonymousBypassesLogin() bool {
	return s.LoginConfigured() && s.Image().Superuser(Anonymous(""))
}

// HasAnyAccess reports whether the client is valid, and may do anything at all. If an anonymous client may not,
// a request for a login tells it more than denials and empty lists would.
func (c *Checker) HasAnyAccess() bool {
	return c.holds(func(m *Image) bool {
		valid, superuser := m.standing(c.id)
		return superuser || valid && (m.protected != nil || m.index.mentions(c.id))
	})
}

// identityJSON is an Identity between brokers, as the previous release sends and reads it too.
type identityJSON struct {
	identityFields
	CurrentUser string `json:"currentUser,omitempty"` // set if User holds the former spelling
}

// identityFields is Identity without its methods.
type identityFields Identity

// MarshalJSON implements json.Marshaler.
func (id Identity) MarshalJSON() ([]byte, error) {
	encoded := identityJSON{identityFields: identityFields(id)}
	if id.formerUser != "" {
		encoded.User, encoded.CurrentUser = id.formerUser, id.User
	}
	if id.Proof == ProofNoneTLS {
		encoded.Proof = ProofCertificate // never a superuser, and no certificate can name ANONYMOUS
	}
	return json.Marshal(encoded)
}

// UnmarshalJSON implements json.Unmarshaler.
func (id *Identity) UnmarshalJSON(data []byte) error {
	var encoded identityJSON
	if err := json.Unmarshal(data, &encoded); err != nil {
		return err
	}
	*id = Identity(encoded.identityFields)
	if encoded.CurrentUser != "" {
		id.User, id.formerUser = encoded.CurrentUser, encoded.User
	}
	if id.Proof == ProofCertificate && id.User == AnonymousUser {
		id.Proof = ProofNoneTLS
	}
	return nil
}
