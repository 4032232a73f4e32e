// Package tlsfile reads certificates and private keys from files in PEM, DER or PKCS#12. The
// content decides the format, not the name. For other formats, the error has the command that
// converts them. No error contains a key or a password.
//
// It is for Queen's own packages, and may change in any release.
//
//	pair, err := tlsfile.KeyPair(tlsfile.File{Flag: "--tls-cert", Path: cert}, tlsfile.File{Flag: "--tls-key", Path: key})
package tlsfile

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"

	"queenmq/queen/parse"
)

// File is a file and the setting that names it.
type File struct {
	Flag, Path string
	// Password opens a PKCS#12 file, and PasswordFile replaces it with the text of a file.
	Password, PasswordFile string
	// PasswordSetting names the source of Password in errors, if that is not one of the broker's variables.
	PasswordSetting string
}

// KeyPair returns a certificate chain with its private key. Without key.Path, cert must hold both.
func KeyPair(cert, key File) (tls.Certificate, error) {
	certBlocks, err := cert.read(keystore)
	keyBlocks := certBlocks
	switch {
	case err != nil:
	case key.Path == "" && !slices.ContainsFunc(keyBlocks, isKey):
		err = cert.errorf("holds no private key, so %s and %s must be set together", cert.Flag, key.Flag)
	case key.Path == "" || key.Path == cert.Path:
		key.Path = cert.Path
	default:
		keyBlocks, err = key.read(keystore)
	}
	if err == nil && slices.ContainsFunc(keyBlocks, isEncryptedKey) {
		err = key.errorf("holds a key with a passphrase, which only PKCS#12 may have; convert it with: openssl pkey -in %s -out key.pem", key.Path)
	}
	if err != nil {
		return tls.Certificate{}, err
	}
	pair, err := tls.X509KeyPair(encode(certBlocks), encode(keyBlocks))
	if err != nil {
		return pair, fmt.Errorf("%s %s and %s %s must be a certificate and its key in PEM, DER or PKCS#12: %w", cert.Flag, cert.Path, key.Flag, key.Path, err)
	}
	return pair, nil
}

// Chain returns the certificates that KeyPair would return.
func Chain(f File) ([]*x509.Certificate, error) { return f.certificates(keystore) }

// Authorities returns the certificates of a file of trusted CAs.
func Authorities(f File) ([]*x509.Certificate, error) { return f.certificates(truststore) }

// certificates skips certificates that crypto/x509 rejects, which bundles of public CAs contain.
func (f File) certificates(kind storeKind) (certs []*x509.Certificate, err error) {
	blocks, err := f.read(kind)
	if err != nil {
		return nil, err
	}
	detail := ""
	for _, block := range blocks {
		if block.Type != certificateBlock {
			continue
		}
		if c, err := x509.ParseCertificate(block.Bytes); err == nil {
			certs = append(certs, c)
		} else {
			detail = ": " + err.Error()
		}
	}
	if certs == nil {
		return nil, f.errorf("holds no PEM certificate, nor one in DER or PKCS#12%s", detail)
	}
	return certs, nil
}

// read returns the certificates and keys of a file in any format.
func (f File) read(kind storeKind) ([]*pem.Block, error) {
	data, err := parse.FileBytes(f.Flag, f.Path)
	if err != nil {
		return nil, err
	}
	if isPKCS12(data) {
		return f.readPKCS12(data, kind)
	}
	blocks := decodeDER(data)
	if blocks == nil {
		var complete bool
		blocks, complete = decodePEM(string(data))
		if !complete {
			return nil, f.errorf("has a PEM block that is cut off or damaged; copy the file again")
		}
	}
	if name, command := unsupportedFormat(data, blocks); name != "" {
		return nil, f.errorf("holds %s, which is not supported; convert it with: %s", name, fmt.Sprintf(command, f.Path))
	}
	return blocks, nil
}

func (f File) errorf(format string, args ...any) error {
	return fmt.Errorf("%s: %s %s", f.Flag, f.Path, fmt.Sprintf(format, args...))
}

func isKey(block *pem.Block) bool { return strings.HasSuffix(block.Type, keyBlock) }

func encode(blocks []*pem.Block) (text []byte) {
	for _, block := range blocks {
		text = append(text, pem.EncodeToMemory(block)...)
	}
	return text
}
