package tlsfile

import (
	"crypto/x509"
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"
)

func sample(name string) File {
	if name == "" {
		return File{Flag: "--key"}
	}
	return File{Flag: "--file", Path: filepath.Join("testdata", name), Password: "secret"}
}

func text(t testing.TB, name string) string {
	data, err := os.ReadFile(sample(name).Path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func write(t *testing.T, content string) File {
	f := File{Flag: "--file", Path: filepath.Join(t.TempDir(), "file"), Password: "secret"}
	if err := os.WriteFile(f.Path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return f
}

func inUTF16(text string) string {
	data, _ := binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune("\ufeff"+strings.ReplaceAll(text, "\n", "\r\n"))))
	return string(data)
}

func with(f File, password, passwordFile string) File {
	f.Password, f.PasswordFile = password, passwordFile
	return f
}

// describe returns the common names, or the error.
func describe(certs []*x509.Certificate, err error) string {
	if err != nil {
		return "error " + err.Error()
	}
	names := ""
	for _, c := range certs {
		names += " " + c.Subject.CommonName
	}
	return "[" + strings.TrimSpace(names) + "]"
}

func TestKeyPairs(t *testing.T) {
	t.Parallel()
	leaf, key, none := text(t, "leaf.pem"), text(t, "key.pem"), sample("")
	for i, c := range []struct {
		cert, key File
		want      string
	}{
		{sample("leaf.pem"), sample("key.pem"), "[leaf]"},
		{write(t, inUTF16(leaf)), write(t, inUTF16(key)), "[leaf]"},
		{write(t, key+leaf), none, "[leaf]"},
		{sample("leaf.der"), sample("key-sec1.der"), "[leaf]"},
		{sample("leaf.der"), sample("key-pkcs8.der"), "[leaf]"},
		{sample("keystore-openssl.p12"), none, "[leaf ca]"},
		{sample("keystore-legacy.p12"), sample("keystore-legacy.p12"), "[leaf ca]"},
		{sample("keystore-keytool.p12"), none, "[leaf ca]"},
		{with(sample("keystore-keytool.p12"), "wrong", write(t, inUTF16("secret\n")).Path), none, "[leaf ca]"},
		{with(sample("keystore-openssl.p12"), "", ""), none, "set QUEEN_KEYSTORE_PASSWORD or --keystore-password-file"},
		{sample("truststore-keytool.p12"), none, "private key missing"},
		{sample("leaf.pem"), none, "--file and --key must be set together"},
		{sample("cas.pem"), sample("key.pem"), "does not match"},
		{sample("leaf.pem"), sample("key-encrypted.pem"), "openssl pkey -in testdata/key-encrypted.pem"},
		{sample("leaf.pem"), sample("key-encrypted.der"), "openssl pkcs8 -inform DER"},
		{sample("leaf.pem"), File{Path: key}, "looks like the content"},
	} {
		pair, err := KeyPair(c.cert, c.key)
		var chain []*x509.Certificate
		for _, der := range pair.Certificate {
			parsed, _ := x509.ParseCertificate(der)
			chain = append(chain, parsed)
		}
		if got := describe(chain, err); !strings.Contains(got, c.want) || strings.Contains(got, key[40:60]) {
			t.Errorf("case %d: got %s, want %s", i, got, c.want)
		}
	}
}

func TestAuthorities(t *testing.T) {
	t.Parallel()
	cas, leaf := text(t, "cas.pem"), text(t, "leaf.pem")
	damaged := []byte(text(t, "truststore-openssl.p12"))
	damaged[len(damaged)/2] ^= 1
	for f, want := range map[File]string{
		sample("cas.pem"):                               "[ca other]",
		sample("leaf.der"):                              "[leaf]",
		write(t, inUTF16(cas)):                          "[ca other]",
		write(t, strings.ReplaceAll(cas, "\n", "\r  ")): "[ca other]",
		write(t, cas+"\ufeff"+leaf):                     "[ca other leaf]",
		write(t, strings.TrimSpace(cas)+leaf):           "[ca other leaf]",
		write(t, cas+text(t, "key-encrypted.pem")):      "[ca other]",
		sample("truststore-keytool.p12"):                "[ca other]",
		sample("truststore-openssl.p12"):                "[ca other]",
		with(sample("truststore-open.p12"), "", ""):     "[ca other]",

		with(sample("truststore-openssl.p12"), "wrong", ""): "QUEEN_TRUSTSTORE_PASSWORD",
		write(t, string(damaged)):                           "error",
		write(t, cas[:len(cas)-40]):                         "cut off",
		write(t, ""):                                        "no PEM certificate",
		sample("keystore-openssl.p12"):                      "holds a private key); convert it with: openssl pkcs12 -legacy -nokeys",
		sample("truststore.jks"):                            "keytool -importkeystore -srckeystore testdata/truststore.jks",
		sample("cas.p7b"):                                   "openssl pkcs7 -inform DER",
	} {
		if got := describe(Authorities(f)); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", f.Path, got, want)
		}
	}
}
