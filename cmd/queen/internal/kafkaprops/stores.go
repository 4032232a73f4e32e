package kafkaprops

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"queenmq/queen/parse"
	"queenmq/queen/parse/tlsfile"
)

// authorities returns the trusted CAs, or nil for the system's.
func (p *properties) authorities() (*x509.CertPool, error) {
	key := p.first("ssl.truststore.location", "ssl.ca.location", "ssl.truststore.certificates", "ssl.ca.pem")
	value, password := p.get(key), p.get("ssl.truststore.password")
	switch {
	case value == "" || key == "ssl.ca.location" && value == "probe":
		return nil, nil
	case strings.HasSuffix(key, ".location"):
		return readAuthorities(key, value, password)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(inlinePEM(value)) {
		return nil, settingError(key, "holds no PEM certificate")
	}
	return pool, nil
}

// readAuthorities reads a file of CAs, or a directory of such files.
func readAuthorities(key, path, password string) (*x509.CertPool, error) {
	if files, err := os.ReadDir(path); err == nil {
		var all []*x509.Certificate
		for _, f := range files {
			certs, _ := tlsfile.Authorities(tlsfile.File{Path: filepath.Join(path, f.Name())}) // it may hold other files too
			all = append(all, certs...)
		}
		if all == nil {
			return nil, fmt.Errorf("%s: the directory %s holds no certificate", key, path)
		}
		return poolOf(all), nil
	}
	data, err := parse.FileBytes(key, path)
	if err != nil {
		return nil, err
	}
	if isJKS(data) {
		certs, err := jksAuthorities(data, password)
		if err != nil {
			return nil, fmt.Errorf("%s: %s %w", key, path, err)
		}
		return poolOf(certs), nil
	}
	certs, err := tlsfile.Authorities(tlsfile.File{Flag: key, Path: path, Password: password, PasswordSetting: "ssl.truststore.password"})
	return poolOf(certs), err
}

func poolOf(certs []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, c := range certs {
		pool.AddCert(c)
	}
	return pool
}

// keyPair returns the client certificate, or nil.
func (p *properties) keyPair() (*tls.Certificate, error) {
	certKey := p.first("ssl.keystore.location", "ssl.certificate.location", "ssl.keystore.certificate.chain", "ssl.certificate.pem")
	cert, storePassword, keyPassword := p.get(certKey), p.get("ssl.keystore.password"), p.get("ssl.key.password")
	if cert == "" {
		return nil, nil
	}
	if !strings.HasSuffix(certKey, ".location") {
		key := p.first("ssl.keystore.key", "ssl.key.pem")
		pair, err := tls.X509KeyPair(inlinePEM(cert), inlinePEM(p.get(key)))
		if err != nil {
			return nil, settingError(certKey, "and %s must be a certificate and its key in PEM; remove a passphrase from the key with openssl pkey", key)
		}
		return &pair, nil
	}
	data, err := parse.FileBytes(certKey, cert)
	if err != nil {
		return nil, err
	}
	if isJKS(data) {
		pair, err := jksKeyPair(data, storePassword, cmp.Or(keyPassword, storePassword))
		if err != nil {
			return nil, fmt.Errorf("%s: %s %w", certKey, cert, err)
		}
		return pair, nil
	}
	password := cmp.Or(storePassword, keyPassword)
	pair, err := tlsfile.KeyPair(tlsfile.File{Flag: certKey, Path: cert, Password: password, PasswordSetting: "ssl.keystore.password"},
		tlsfile.File{Flag: "ssl.key.location", Path: p.get("ssl.key.location"), Password: password, PasswordSetting: "ssl.keystore.password"})
	return &pair, err
}

var pemBlock = regexp.MustCompile(`-----BEGIN ([A-Z0-9 ]+)-----([^-]*)-----END`)

// inlinePEM repairs PEM whose line breaks the properties format has removed or left as \n.
func inlinePEM(text string) (repaired []byte) {
	for _, m := range pemBlock.FindAllStringSubmatch(strings.ReplaceAll(text, `\n`, ""), -1) {
		if der, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(m[2]), "")); err == nil {
			repaired = append(repaired, pem.EncodeToMemory(&pem.Block{Type: m[1], Bytes: der})...)
		}
	}
	return repaired
}
