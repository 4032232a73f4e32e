package kafkaprops

import (
	"bytes"
	"crypto/sha1"
	"crypto/subtle"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/binary"
	"errors"
	"slices"
	"unicode/utf16"
)

// A Java keystore has a magic number, a version, counted entries and a SHA-1 digest. An entry is a
// protected key with its chain, or a trusted certificate.
const (
	jksMagic        = "\xfe\xed\xfe\xed\x00\x00\x00\x02"
	jksKeyEntry     = 1
	jksDigestPhrase = "Mighty Aphrodite"
)

var errJKSDamaged = errors.New("is a Java keystore that is cut off or damaged")

func isJKS(data []byte) bool { return bytes.HasPrefix(data, []byte(jksMagic)) }

type jks struct {
	trusted []*x509.Certificate
	key     []byte   // the first key, still protected
	chain   [][]byte // of that key
}

// readJKS reads a keystore. Like Java, it checks the digest only if there is a password.
func readJKS(data []byte, password string) (*jks, error) {
	r := &jksReader{rest: data[len(jksMagic):]}
	store := &jks{}
	for entries := r.number(4); entries > 0 && !r.failed; entries-- {
		kind := r.number(4)
		r.take(r.number(2)) // the alias
		r.take(8)           // the time
		var key []byte
		var chain [][]byte
		certs := 1
		if kind == jksKeyEntry {
			key = r.take(r.number(4))
			certs = r.number(4)
		}
		for ; certs > 0 && !r.failed; certs-- {
			r.take(r.number(2)) // the type
			chain = append(chain, r.take(r.number(4)))
		}
		if store.key == nil && key != nil {
			store.key, store.chain = key, chain
		}
		if len(chain) > 0 { // Java also trusts the certificate of a key
			if c, err := x509.ParseCertificate(chain[0]); err == nil {
				store.trusted = append(store.trusted, c)
			}
		}
	}
	if r.failed || len(r.rest) != sha1.Size {
		return nil, errJKSDamaged
	}
	if password != "" && !bytes.Equal(r.rest, jksHash(password, []byte(jksDigestPhrase), data[:len(data)-sha1.Size])) {
		return nil, errors.New("is a Java keystore with another password, or is damaged")
	}
	return store, nil
}

// jksKeyPair returns the first key of a keystore, with its chain.
func jksKeyPair(data []byte, storePassword, keyPassword string) (*tls.Certificate, error) {
	store, err := readJKS(data, storePassword)
	if err != nil {
		return nil, err
	}
	if store.key == nil {
		return nil, errors.New("holds no private key")
	}
	var protected struct {
		Algorithm pkix.AlgorithmIdentifier
		Data      []byte // a salt, the key XORed with a chain of hashes, and a hash of the key
	}
	if _, err := asn1.Unmarshal(store.key, &protected); err != nil || len(protected.Data) <= 2*sha1.Size {
		return nil, errJKSDamaged
	}
	pad, key, check := protected.Data[:sha1.Size], protected.Data[sha1.Size:len(protected.Data)-sha1.Size], protected.Data[len(protected.Data)-sha1.Size:]
	for block := range slices.Chunk(key, sha1.Size) {
		pad = jksHash(keyPassword, pad)
		subtle.XORBytes(block, block, pad)
	}
	if !bytes.Equal(check, jksHash(keyPassword, key)) {
		return nil, errors.New("holds a key with another password; set ssl.key.password")
	}
	private, err := x509.ParsePKCS8PrivateKey(key)
	if err != nil {
		return nil, errors.New("holds a key that is not RSA, ECDSA or Ed25519")
	}
	return &tls.Certificate{Certificate: store.chain, PrivateKey: private}, nil
}

// jksHash returns the SHA-1 of the password in UTF-16, followed by the parts.
func jksHash(password string, parts ...[]byte) []byte {
	var text []byte
	for _, unit := range utf16.Encode([]rune(password)) {
		text = binary.BigEndian.AppendUint16(text, unit)
	}
	sum := sha1.Sum(append(text, slices.Concat(parts...)...))
	return sum[:]
}

type jksReader struct {
	rest   []byte
	failed bool
}

func (r *jksReader) take(n int) (b []byte) {
	r.failed = r.failed || n < 0 || n > len(r.rest)
	if !r.failed {
		b, r.rest = r.rest[:n], r.rest[n:]
	}
	return b
}

// number reads a big-endian number of size bytes.
func (r *jksReader) number(size int) (n int) {
	for _, b := range r.take(size) {
		n = n<<8 | int(b)
	}
	return n
}
