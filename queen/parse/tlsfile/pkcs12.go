package tlsfile

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"regexp"
	"slices"
	"strings"

	"software.sslmate.com/src/go-pkcs12"

	"queenmq/queen/parse"
)

// storeKind is the role of a PKCS#12 file. The flag and the variable of its password have this name.
type storeKind string

const (
	keystore   storeKind = "keystore"
	truststore storeKind = "truststore"
)

// pkcs12Start matches a SEQUENCE that starts with the version 3, in DER or BER.
var pkcs12Start = regexp.MustCompile(`^30(80|81..|82....|83......)020103`)

func isPKCS12(data []byte) bool {
	return pkcs12Start.MatchString(hex.EncodeToString(data[:min(len(data), 8)]))
}

func (f File) readPKCS12(data []byte, kind storeKind) (blocks []*pem.Block, err error) {
	passwordFlag, password := "--"+string(kind)+"-password-file", f.Password
	if f.PasswordFile != "" {
		password, err = parse.File(passwordFlag, f.PasswordFile)
		if err != nil {
			return nil, err
		}
	}
	decode, convert := decodeKeystore, "-nodes"
	if kind == truststore {
		decode, convert = decodeTruststore, "-nokeys"
	}
	blocks, err = decode(data, password)
	switch {
	case errors.Is(err, pkcs12.ErrIncorrectPassword) && f.PasswordSetting != "":
		return nil, f.errorf("is PKCS#12, and its password is missing or wrong; set %s", f.PasswordSetting)
	case errors.Is(err, pkcs12.ErrIncorrectPassword):
		return nil, f.errorf("is PKCS#12, and its password is missing or wrong; set QUEEN_%s_PASSWORD or %s", strings.ToUpper(string(kind)), passwordFlag)
	case err != nil:
		return nil, f.errorf("is not usable as a PKCS#12 %s (%v); convert it with: openssl pkcs12 -legacy %s -in %s -out %[1]s.pem", kind, err, convert, f.Path)
	}
	return blocks, nil
}

// decodeKeystore returns the key and its chain. keytool stores them among trusted certificates, in
// any order.
func decodeKeystore(data []byte, password string) ([]*pem.Block, error) {
	key, first, others, err := pkcs12.DecodeChain(data, password)
	if err != nil {
		return nil, err
	}
	certs := append([]*x509.Certificate{first}, others...)
	next := slices.IndexFunc(certs, func(c *x509.Certificate) bool {
		signer, isSigner := key.(crypto.Signer)
		public, isKnown := c.PublicKey.(interface{ Equal(crypto.PublicKey) bool })
		return isSigner && isKnown && public.Equal(signer.Public())
	})
	if next < 0 {
		return nil, errors.New("no certificate matches the key")
	}
	var chain []*x509.Certificate
	for next >= 0 {
		last := certs[next]
		chain, certs = append(chain, last), slices.DeleteFunc(certs, last.Equal)
		next = slices.IndexFunc(certs, func(c *x509.Certificate) bool { return bytes.Equal(c.RawSubject, last.RawIssuer) })
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	return append(certificateBlocks(chain), &pem.Block{Type: keyBlock, Bytes: der}), err
}

// decodeTruststore refuses a file with a key, because the CAs of that key's chain may be public
// ones that were never meant to vouch for clients.
func decodeTruststore(data []byte, password string) ([]*pem.Block, error) {
	certs, err := pkcs12.DecodeTrustStore(data, password)
	if err == nil {
		return certificateBlocks(certs), nil
	}
	if _, _, _, chainErr := pkcs12.DecodeChain(data, password); chainErr == nil {
		return nil, errors.New("it holds a private key")
	} else if !strings.Contains(chainErr.Error(), "private key missing") { // the library has no sentinel for this
		return nil, chainErr
	}
	return decodeUnmarked(data, password)
}
