package kafkaprops

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"

	"queenmq/queen/parse"
)

func (p *properties) tlsConfig() (cfg *tls.Config, err error) {
	cfg = &tls.Config{MinVersion: tls.VersionTLS12}
	for _, key := range []string{"ssl.truststore.type", "ssl.keystore.type"} { // the content decides among these
		if !slices.Contains([]string{"", "JKS", "PKCS12", "PEM"}, strings.ToUpper(p.get(key))) {
			return nil, settingError(key, "must be JKS, PKCS12 or PEM; convert the file with keytool -importkeystore -deststoretype PKCS12")
		}
	}
	cfg.RootCAs, err = p.authorities()
	if err != nil {
		return nil, err
	}
	pair, err := p.keyPair()
	if pair != nil {
		// Certificates would send nothing if the broker's list of issuers lacked an intermediate.
		cfg.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return pair, nil }
	}
	return cfg, cmp.Or(err, p.limitVersions(cfg), p.limitCiphers(cfg), p.setVerification(cfg))
}

func (p *properties) limitVersions(cfg *tls.Config) error {
	enabled := splitList(strings.ToUpper(cmp.Or(p.get("ssl.enabled.protocols"), "TLSv1.2,TLSv1.3")))
	switch strings.ToUpper(p.get("ssl.protocol")) { // the newest version to use
	case "", "TLS", "TLSV1.3":
	case "TLSV1.2":
		cfg.MaxVersion = tls.VersionTLS12
	default:
		return settingError("ssl.protocol", "must be TLSv1.2 or TLSv1.3")
	}
	if !slices.Contains(enabled, "TLSV1.3") {
		cfg.MaxVersion = tls.VersionTLS12
	}
	if !slices.Contains(enabled, "TLSV1.2") {
		cfg.MinVersion = tls.VersionTLS13
		if cfg.MaxVersion != 0 {
			return settingError("ssl.enabled.protocols", "must include TLSv1.2 or TLSv1.3, and fit ssl.protocol")
		}
	}
	return nil
}

func (p *properties) limitCiphers(cfg *tls.Config) error {
	names := splitList(p.get("ssl.cipher.suites"))
	if len(names) == 0 {
		return nil
	}
	hasTLS13 := false
	for _, suite := range tls.CipherSuites() {
		if slices.Contains(names, suite.Name) {
			cfg.CipherSuites = append(cfg.CipherSuites, suite.ID)
			hasTLS13 = hasTLS13 || slices.Contains(suite.SupportedVersions, tls.VersionTLS13)
		}
	}
	if cfg.CipherSuites == nil {
		return settingError("ssl.cipher.suites", "names no supported suite; use standard names with commas, such as TLS_AES_256_GCM_SHA384")
	}
	if !hasTLS13 {
		cfg.MaxVersion = tls.VersionTLS12
	}
	cfg.VerifyConnection = func(state tls.ConnectionState) error { // crypto/tls offers all suites of TLS 1.3
		if !slices.Contains(cfg.CipherSuites, state.CipherSuite) {
			return fmt.Errorf("the broker chose %s, which ssl.cipher.suites does not list", tls.CipherSuiteName(state.CipherSuite))
		}
		return nil
	}
	return nil
}

func (p *properties) setVerification(cfg *tls.Config) error {
	const verifyKey, hostKey = "enable.ssl.certificate.verification", "ssl.endpoint.identification.algorithm"
	algorithm, stated := p.lookup(hostKey)
	verify, err := parse.Bool(cmp.Or(p.get(verifyKey), "true"))
	switch {
	case err != nil:
		return settingError(verifyKey, "must be true or false")
	case !verify:
		cfg.InsecureSkipVerify = true
	case !stated || strings.EqualFold(algorithm, "https"):
	case algorithm == "" || strings.EqualFold(algorithm, "none"): // any host name, but still a trusted issuer
		cfg.InsecureSkipVerify = true
		checkCipher := cfg.VerifyConnection
		cfg.VerifyConnection = func(state tls.ConnectionState) error {
			chain := state.PeerCertificates
			if _, err := chain[0].Verify(x509.VerifyOptions{Roots: cfg.RootCAs, Intermediates: poolOf(chain[1:])}); err != nil {
				return &tls.CertificateVerificationError{UnverifiedCertificates: chain, Err: err}
			}
			if checkCipher != nil {
				return checkCipher(state)
			}
			return nil
		}
	default:
		return settingError(hostKey, "must be https, or else none or empty to accept any host name")
	}
	return nil
}
