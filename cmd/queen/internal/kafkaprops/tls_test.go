package kafkaprops

import (
	"bytes"
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
)

// stores holds files that openssl and keytool wrote. Their certificate, "leaf", has no host name.
const stores = "../../../../queen/parse/tlsfile/testdata/"

func readStore(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(stores + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func TestHandshakes(t *testing.T) {
	t.Parallel()
	pair, err := tls.LoadX509KeyPair(stores+"leaf.pem", stores+"key.pem")
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Seen", tls.VersionName(r.TLS.Version)+" anonymous")
		for _, c := range r.TLS.PeerCertificates[:min(1, len(r.TLS.PeerCertificates))] {
			w.Header().Set("Seen", tls.VersionName(r.TLS.Version)+" "+c.Subject.CommonName)
		}
	}))
	server.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, ClientAuth: tls.RequestClientCert}
	server.StartTLS()
	defer server.Close()

	const anyHost, trusting = "ssl.endpoint.identification.algorithm=\n", "ssl.endpoint.identification.algorithm=none\nssl.ca.location=" + stores + "cas.pem\n"
	continued := func(name string) string { return strings.ReplaceAll(readStore(t, name), "\n", " \\\n  ") + "\n" }
	escaped := func(name string) string { return strings.ReplaceAll(readStore(t, name), "\n", `\n`) + "\n" }
	for text, want := range map[string]string{
		"ssl.ca.location=" + stores + "cas.pem": "127.0.0.1",
		anyHost:                                 "unknown authority",
		"enable.ssl.certificate.verification=false": "TLS 1.3 anonymous",

		anyHost + "ssl.ca.location=" + stores:                                                                    "TLS 1.3 anonymous",
		anyHost + "ssl.truststore.location=" + stores + "truststore.jks":                                         "TLS 1.3 anonymous",
		anyHost + "ssl.truststore.password=secret\nssl.truststore.location=" + stores + "truststore-keytool.p12": "TLS 1.3 anonymous",
		anyHost + "ssl.truststore.type=PEM\nssl.truststore.certificates=" + continued("cas.pem"):                 "TLS 1.3 anonymous",

		trusting + "ssl.enabled.protocols=TLSv1.2,TLSv1.1":                     "TLS 1.2 anonymous",
		trusting + "ssl.cipher.suites=TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384": "TLS 1.2 anonymous",
		trusting + "ssl.cipher.suites=TLS_AES_256_GCM_SHA384":                  "which ssl.cipher.suites does not list",

		trusting + "ssl.keystore.password=secret\nssl.key.password=key-secret\nssl.keystore.location=" + stores + "keystore.jks": "TLS 1.3 leaf",
		trusting + "ssl.keystore.password=secret\nssl.keystore.location=" + stores + "keystore-keytool.p12":                      "TLS 1.3 leaf",
		trusting + "ssl.certificate.pem=" + escaped("leaf.pem") + "ssl.key.pem=" + escaped("key.pem"):                            "TLS 1.3 leaf",
	} {
		cfg, err := load(t, "security.protocol=SSL\n"+text)
		if err != nil {
			t.Errorf("%q: %v", text, err)
			continue
		}
		var got string
		if res, err := (&http.Client{Transport: &http.Transport{TLSClientConfig: cfg.TLS, DisableKeepAlives: true}}).Get(server.URL); err != nil {
			got = strings.ReplaceAll(err.Error(), server.URL, "")
		} else {
			got = res.Header.Get("Seen")
			res.Body.Close()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestACutOffKeystoreIsAnError(t *testing.T) {
	t.Parallel()
	data := []byte(readStore(t, "keystore.jks"))
	for size := 0; size < len(data); size++ {
		if _, err := jksKeyPair(data[:size], "", "key-secret"); err == nil {
			t.Fatalf("%d of %d bytes were accepted", size, len(data))
		}
	}
}

func TestTheFirstKeyOfAKeystoreIsUsed(t *testing.T) {
	t.Parallel()
	password := []byte("p\xe4ssword")
	store := keystore.New(keystore.WithOrderedAliases())
	for _, alias := range []string{"a", "b", "c", "d"} {
		entry := keystore.PrivateKeyEntry{
			PrivateKey:       []byte(readStore(t, "key-pkcs8.der")),
			CertificateChain: []keystore.Certificate{{Type: "X.509", Content: []byte(alias)}},
		}
		if err := store.SetPrivateKeyEntry(alias, entry, password); err != nil {
			t.Fatal(err)
		}
	}
	var file bytes.Buffer
	if err := store.Store(&file, password); err != nil {
		t.Fatal(err)
	}
	for range 10 { // the library lists the keys in random order
		if pair, err := jksKeyPair(file.Bytes(), "pässword", "pässword"); err != nil || string(pair.Certificate[0]) != "a" {
			t.Fatalf("got %v, %v; want the key a", pair, err)
		}
	}
}
