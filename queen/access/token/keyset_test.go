package token_test

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"log/slog"
	"math/big"
	"strings"
	"testing"

	"queenmq/queen/access/accesstest"
)

// negativeSerialCertificate returns a certificate of the kind that WSO2 publishes.
func negativeSerialCertificate(t *testing.T) []byte {
	t.Helper()
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{SerialNumber: big.NewInt(0x7abbccdd)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}
	return bytes.Replace(der, []byte{0x7a, 0xbb, 0xcc, 0xdd}, []byte{0x8a, 0xbb, 0xcc, 0xdd}, 1)
}

func TestAKeyWorksWhateverItsCertificate(t *testing.T) {
	t.Parallel()
	issuer, p := accesstest.NewIssuer(t), &provider{}
	chain := fmt.Appendf(nil, `"x5c":[%q],"kid"`, base64.StdEncoding.EncodeToString(negativeSerialCertificate(t)))
	p.jwks.Store(new(bytes.Replace(issuer.JWKS, []byte(`"kid"`), chain, 1)))
	if _, err := p.verifier(t, *issuer).Verify(t.Context(), issuer.Token(t, "ann", nil)); err != nil {
		t.Fatal(err)
	}
}

func TestASkippedSigningKeyIsLogged(t *testing.T) {
	t.Parallel()
	issuer, p := accesstest.NewIssuer(t), &provider{}
	var log strings.Builder
	issuer.Config.Log = slog.New(slog.NewTextHandler(&log, nil))
	p.jwks.Store(new(joinKeys(issuer.JWKS, []byte(`{"keys":[{"kty":"RSA","kid":"short","n":"AQAB","e":"AQAB"},{"kty":"RSA","kid":"sealing","use":"enc"}]}`))))
	p.verifier(t, *issuer).Close()
	if got := log.String(); !strings.Contains(got, "short") || !strings.Contains(got, "at least 2048 bits") || strings.Contains(got, "sealing") {
		t.Errorf("want a warning for the short key only, got:\n%s", got)
	}
}
