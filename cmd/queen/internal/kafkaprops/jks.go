package kafkaprops

import (
	"bytes"
	"crypto/sha1"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"slices"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"golang.org/x/text/encoding/charmap"
)

func isJKS(data []byte) bool { return bytes.HasPrefix(data, []byte("\xfe\xed\xfe\xed")) }

// readJKS reads a Java keystore. Like Java, it checks the final digest only if there is a password.
func readJKS(data []byte, password string) (keystore.KeyStore, error) {
	if password == "" { // keystore-go always checks, so give it the digest of the empty password
		entries := data[:max(0, len(data)-sha1.Size)]
		digest := sha1.Sum(slices.Concat([]byte("Mighty Aphrodite"), entries))
		data = slices.Concat(entries, digest[:])
	}
	store := keystore.New(keystore.WithCaseExactAliases())
	latin1, err := jksPassword(password)
	if err == nil && store.Load(bytes.NewReader(data), latin1) != nil {
		err = errors.New("is a Java keystore with another password, or is cut off or damaged")
	}
	return store, err
}

// jksPassword encodes a password for keystore-go, which takes each byte for a character.
func jksPassword(password string) ([]byte, error) {
	latin1, err := charmap.ISO8859_1.NewEncoder().Bytes([]byte(password))
	if err != nil {
		return nil, errors.New("needs a password in ISO 8859-1; change it with keytool -storepasswd or -keypasswd")
	}
	return latin1, nil
}

// jksAuthorities returns the certificates of a keystore. Like Java, it also trusts those of keys.
func jksAuthorities(data []byte, password string) (trusted []*x509.Certificate, err error) {
	store, err := readJKS(data, password)
	for _, alias := range store.Aliases() {
		entry, _ := store.GetTrustedCertificateEntry(alias) // an entry is of one of the two types
		if chain, _ := store.GetPrivateKeyEntryCertificateChain(alias); len(chain) > 0 {
			entry.Certificate = chain[0]
		}
		if c, err := x509.ParseCertificate(entry.Certificate.Content); err == nil {
			trusted = append(trusted, c)
		}
	}
	return trusted, err
}

// jksKeyPair returns the first key of a keystore, with its chain.
func jksKeyPair(data []byte, storePassword, keyPassword string) (*tls.Certificate, error) {
	store, err := readJKS(data, storePassword)
	if err != nil {
		return nil, err
	}
	latin1, err := jksPassword(keyPassword)
	if err != nil {
		return nil, err
	}
	keys := slices.DeleteFunc(store.Aliases(), store.IsTrustedCertificateEntry)
	if len(keys) == 0 {
		return nil, errors.New("holds no private key")
	}
	// Aliases has no order. In the file, the tag 1 and the length of the alias precede a key's alias.
	position := func(alias string) int {
		return bytes.Index(data, append([]byte{0, 0, 0, 1, byte(len(alias) >> 8), byte(len(alias))}, alias...))
	}
	entry, err := store.GetPrivateKeyEntry(slices.MinFunc(keys, func(a, b string) int { return position(a) - position(b) }), latin1)
	if err != nil {
		return nil, errors.New("holds a key with another password; set ssl.key.password")
	}
	pair := &tls.Certificate{}
	pair.PrivateKey, err = x509.ParsePKCS8PrivateKey(entry.PrivateKey)
	if err != nil {
		return nil, errors.New("holds a key that is not RSA, ECDSA or Ed25519")
	}
	for _, c := range entry.CertificateChain {
		pair.Certificate = append(pair.Certificate, c.Content)
	}
	return pair, nil
}
