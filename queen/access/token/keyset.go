package token

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/MicahParks/jwkset"
	"github.com/golang-jwt/jwt/v5"
)

const (
	cachedTokensMax = 4096
	rsaBitsMin      = 2048
	secretBytesMin  = 32
)

var (
	errNotJWKS          = errors.New(`not a JWKS: expected JSON of the form {"keys": [...]}, with at least one key`)
	errNotForSignatures = errors.New("it is not for signatures")
)

// keySet is one version of the JWKS, with the tokens that it has verified.
type keySet struct {
	source  []byte
	keys    []key
	skipped []error // why each of the other keys cannot be used

	mu       sync.RWMutex
	verified map[[sha256.Size]byte]Claims
}

type key struct {
	id         string
	algorithms []string
	value      any
	material   [sha256.Size]byte // identifies the key, whatever its id
}

// parseKeySet skips keys that cannot verify signatures, as RFC 7517 asks.
func parseKeySet(data []byte, allowSecrets bool) (*keySet, error) {
	var document struct{ Keys []json.RawMessage }
	if json.Unmarshal(bytes.TrimPrefix(data, []byte("\ufeff")), &document) != nil || document.Keys == nil {
		return nil, errNotJWKS
	}
	set := &keySet{source: data}
	for i, raw := range document.Keys {
		var fields jwkset.JWKMarshal
		var k key
		err := json.Unmarshal(raw, &fields)
		if err == nil {
			k, err = parseKey(fields, allowSecrets)
		}
		if err != nil {
			set.skipped = append(set.skipped, fmt.Errorf("key %d (kid %.80q): %w", i+1, fields.KID, err))
		} else {
			set.keys = append(set.keys, k)
		}
	}
	if len(set.keys) == 0 && len(set.skipped) > 0 {
		return nil, fmt.Errorf("no usable key: %w", set.skipped[len(set.skipped)-1])
	}
	return set, nil
}

func parseKey(fields jwkset.JWKMarshal, allowSecrets bool) (key, error) {
	fields.X5C = nil // unused, and Go refuses some certificates, such as those with a negative serial number
	secret := fields.KTY == jwkset.KtyOct
	if secret && !allowSecrets {
		return key{}, errors.New("shared secrets (oct) are accepted only from a file")
	}
	if fields.USE != "" && fields.USE != jwkset.UseSig {
		return key{}, errNotForSignatures
	}
	parsed, err := jwkset.NewJWKFromMarshal(fields, jwkset.JWKMarshalOptions{Private: secret}, jwkset.JWKValidateOptions{SkipAll: true})
	if err != nil {
		return key{}, err
	}
	algorithms := slices.DeleteFunc(algorithmsOf(parsed.Key()), func(a string) bool { return fields.ALG != "" && a != string(fields.ALG) })
	if len(algorithms) == 0 {
		return key{}, fmt.Errorf("it must be RSA of at least %d bits, EC, Ed25519 or a secret of at least %d bytes, with a matching alg",
			rsaBitsMin, secretBytesMin)
	}
	material, isSecret := parsed.Key().([]byte)
	if !isSecret {
		material, err = x509.MarshalPKIXPublicKey(parsed.Key())
		if err != nil {
			return key{}, err
		}
	}
	return key{fields.KID, algorithms, parsed.Key(), sha256.Sum256(material)}, nil
}

// algorithmsOf lets the key decide how it is used, so that a token cannot choose "none"
// or have a public key treated as a secret.
func algorithmsOf(value any) []string {
	switch k := value.(type) {
	case *rsa.PublicKey:
		if k.N.BitLen() >= rsaBitsMin {
			return []string{"RS256", "RS384", "RS512", "PS256", "PS384", "PS512"}
		}
	case *ecdsa.PublicKey:
		return map[int][]string{256: {"ES256"}, 384: {"ES384"}, 521: {"ES512"}}[k.Params().BitSize]
	case ed25519.PublicKey:
		return []string{"EdDSA"}
	case []byte:
		if len(k) >= secretBytesMin {
			return []string{"HS256", "HS384", "HS512"}
		}
	}
	return nil
}

func (s *keySet) matching(t *jwt.Token) (found []key) {
	id, _ := t.Header["kid"].(string)
	for _, k := range s.keys {
		if (id == "" || k.id == "" || k.id == id) && slices.Contains(k.algorithms, t.Method.Alg()) {
			found = append(found, k)
		}
	}
	return found
}

// signer returns a test for the key that signed a token which s has verified.
func (s *keySet) signer(t *jwt.Token) func(key) bool {
	candidates := s.matching(t)
	if len(candidates) > 1 {
		signed := t.Raw[:strings.LastIndexByte(t.Raw, '.')]
		candidates = slices.DeleteFunc(candidates, func(k key) bool { return t.Method.Verify(signed, t.Signature, k.value) != nil })
	}
	material, algorithm := candidates[0].material, t.Method.Alg()
	return func(k key) bool { return k.material == material && slices.Contains(k.algorithms, algorithm) }
}

func (s *keySet) cached(raw string) (Claims, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	claims, ok := s.verified[sha256.Sum256([]byte(raw))]
	return claims, ok
}

func (s *keySet) remember(raw string, claims Claims) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.verified == nil || len(s.verified) >= cachedTokensMax {
		s.verified = map[[sha256.Size]byte]Claims{}
	}
	s.verified[sha256.Sum256([]byte(raw))] = claims
}
