package access

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"fmt"
	"hash"
	"strings"
)

// Mechanism is a SCRAM mechanism, with the number it has in the Kafka protocol.
type Mechanism int8

// The SCRAM mechanisms.
const (
	SCRAMSHA256 Mechanism = 1
	SCRAMSHA512 Mechanism = 2
)

var mechanisms = [...]Mechanism{SCRAMSHA256, SCRAMSHA512}

func (m Mechanism) String() string {
	return enumNames[Mechanism]{SCRAMSHA256: "SCRAM-SHA-256", SCRAMSHA512: "SCRAM-SHA-512"}.format(m)
}

func (m Mechanism) newHash() hash.Hash {
	if m == SCRAMSHA512 {
		return sha512.New()
	}
	return sha256.New()
}

// Limits on credentials. The iteration counts are Kafka's.
const (
	IterationsMin    = 4096
	IterationsMax    = 16384
	PasswordBytesMax = 1024
	saltBytesMax     = 1024
)

// Credential is a SCRAM verifier (RFC 5802).
type Credential struct {
	Mechanism  Mechanism
	Iterations int

	salt, storedKey, serverKey []byte
	id                         string // see Identity.Credential; set once it is stored
	fromClient                 bool   // set with AlterCredentials
}

// derivedByBroker reports whether credentialsFor made the credential, together with those of the
// other mechanisms. Release 0.2.0 did not store the origin, so its credentials are recognized by
// their form: the Java, Go and librdkafka admin clients choose salts of other lengths.
func (c Credential) derivedByBroker() bool {
	return !c.fromClient && len(c.salt) == sha256.Size && c.Iterations == IterationsMin
}

// NewCredential derives a verifier from the fields of Kafka's AlterUserScramCredentials.
func NewCredential(m Mechanism, iterations int, salt, saltedPassword []byte) (Credential, error) {
	switch {
	case m != SCRAMSHA256 && m != SCRAMSHA512:
		return Credential{}, fmt.Errorf("%w: unknown SCRAM mechanism %d", ErrBadCredential, m)
	case iterations < IterationsMin || iterations > IterationsMax:
		return Credential{}, fmt.Errorf("%w: %d iterations: use %d to %d", ErrBadCredential, iterations, IterationsMin, IterationsMax)
	case len(salt) == 0 || len(salt) > saltBytesMax:
		return Credential{}, fmt.Errorf("%w: the salt must have 1 to %d bytes", ErrBadCredential, saltBytesMax)
	case len(saltedPassword) == 0:
		return Credential{}, fmt.Errorf("%w: the salted password is empty", ErrBadCredential)
	}
	storedKey := m.newHash()
	storedKey.Write(mac(m.newHash, saltedPassword, "Client Key"))
	return Credential{
		Mechanism: m, Iterations: iterations, salt: salt,
		storedKey: storedKey.Sum(nil), serverKey: mac(m.newHash, saltedPassword, "Server Key"),
	}, nil
}

// deriveCredential uses the password's bytes without SASLprep, as Kafka does.
func deriveCredential(m Mechanism, iterations int, salt []byte, password string) (Credential, error) {
	salted, err := pbkdf2.Key(m.newHash, password, salt, iterations, m.newHash().Size())
	if err != nil {
		return Credential{}, fmt.Errorf("%w: %w", ErrBadCredential, err)
	}
	return NewCredential(m, iterations, salt, salted)
}

// credentialsFor returns a verifier of the password for each mechanism.
func credentialsFor(password string) (credentials []Credential, err error) {
	if !validPassword(password) {
		return nil, fmt.Errorf("%w: a password must have 1 to %d bytes, and no NUL", ErrBadCredential, PasswordBytesMax)
	}
	for _, m := range mechanisms {
		c, err := deriveCredential(m, IterationsMin, randomKey(), password)
		if err != nil {
			return nil, err
		}
		credentials = append(credentials, c)
	}
	return credentials, nil
}

func validPassword(password string) bool {
	return password != "" && len(password) <= PasswordBytesMax && !strings.Contains(password, "\x00")
}

func (c Credential) matches(password string) bool {
	derived, err := deriveCredential(c.Mechanism, c.Iterations, c.salt, password)
	return err == nil && hmac.Equal(derived.storedKey, c.storedKey)
}

// verifier returns a user's credential. If there is none it makes one up that no password
// matches, so that a login does not reveal whether the user exists.
func (m *Image) verifier(name string, mechanism Mechanism) Credential {
	decoy := Credential{Mechanism: mechanism, Iterations: IterationsMin, salt: mac(sha256.New, m.secret, mechanism.String()+name)}
	if c, ok := m.users[name].credential(mechanism); ok {
		return c
	}
	return decoy
}

func mac(newHash func() hash.Hash, key []byte, message string) []byte {
	h := hmac.New(newHash, key)
	h.Write([]byte(message))
	return h.Sum(nil)
}

func randomKey() []byte {
	key := make([]byte, sha256.Size)
	_, _ = rand.Read(key) // never fails
	return key
}
