package tlsfile

import (
	"bytes"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"regexp"
	"slices"
	"strings"
)

const (
	certificateBlock = "CERTIFICATE"
	keyBlock         = "PRIVATE KEY" // crypto/tls tries PKCS#1, PKCS#8 and SEC 1 for it
)

// pemRepairs undoes the joining of files that have a byte order mark or no final line break.
var (
	pemRepairs = strings.NewReplacer("\ufeff", "", "\r\n", "\n", "\r", "\n", "----------BEGIN", "-----\n-----BEGIN")
	indent     = regexp.MustCompile(`(?m)^[ \t]+`)
)

// decodePEM also reports whether every block could be read. If a half-written list of CAs
// counted as valid, it would withdraw the rest.
func decodePEM(text string) (blocks []*pem.Block, complete bool) {
	text = "\n" + indent.ReplaceAllString(pemRepairs.Replace(text), "")
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		blocks = append(blocks, block)
	}
	return blocks, len(blocks) == strings.Count(text, "\n-----BEGIN")
}

// decodeDER returns nil unless data is a key, or one or more certificates.
func decodeDER(data []byte) (blocks []*pem.Block) {
	_, pkcs8 := x509.ParsePKCS8PrivateKey(data)
	_, pkcs1 := x509.ParsePKCS1PrivateKey(data)
	if _, sec1 := x509.ParseECPrivateKey(data); pkcs8 == nil || pkcs1 == nil || sec1 == nil {
		return []*pem.Block{{Type: keyBlock, Bytes: data}}
	}
	certs, _ := x509.ParseCertificates(data)
	return certificateBlocks(certs)
}

func certificateBlocks(certs []*x509.Certificate) (blocks []*pem.Block) {
	for _, c := range certs {
		blocks = append(blocks, &pem.Block{Type: certificateBlock, Bytes: c.Raw})
	}
	return blocks
}

// unsupportedFormat names the format of a file that needs conversion, and the command for it with
// %s for the path. A file with a usable block is left to the caller, which may need no more.
func unsupportedFormat(data []byte, blocks []*pem.Block) (name, command string) {
	has := func(kind string) bool {
		return slices.ContainsFunc(blocks, func(b *pem.Block) bool { return b.Type == kind })
	}
	var encryptedKey struct {
		Algorithm pkix.AlgorithmIdentifier
		Data      []byte
	}
	var pkcs7 struct{ ContentType asn1.ObjectIdentifier }
	switch {
	case bytes.HasPrefix(data, []byte("\xfe\xed\xfe\xed")), bytes.HasPrefix(data, []byte("\xce\xce\xce\xce")):
		return "a Java keystore (JKS or JCEKS)", "keytool -importkeystore -srckeystore %s -destkeystore store.p12 -deststoretype PKCS12"
	case has(certificateBlock):
	case has("PKCS7"):
		return "PKCS#7", "openssl pkcs7 -print_certs -in %s -out certs.pem"
	case has("TRUSTED CERTIFICATE"):
		return "a certificate with OpenSSL's trust settings", "openssl x509 -in %s -out cert.pem"
	case has("OPENSSH PRIVATE KEY"):
		return "an OpenSSH key", "cp %s key.pem && ssh-keygen -p -N '' -m PKCS8 -f key.pem"
	case isDER(data, &pkcs7):
		return "PKCS#7", "openssl pkcs7 -inform DER -print_certs -in %s -out certs.pem"
	case isDER(data, &encryptedKey):
		return "a key with a passphrase", "openssl pkcs8 -inform DER -in %s -out key.pem"
	}
	return "", ""
}

func isEncryptedKey(block *pem.Block) bool {
	return block.Type == "ENCRYPTED "+keyBlock || block.Headers["DEK-Info"] != ""
}

func isDER(data []byte, structure any) bool {
	_, err := asn1.Unmarshal(data, structure)
	return err == nil
}
