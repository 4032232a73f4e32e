// Package loginflags defines the TLS and login flags of the commands that connect to a broker.
// Embed [Flags] or [KafkaFlags] in a command and call Load.
package loginflags

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"

	"queenmq/cmd/queen/login"
	"queenmq/queen/parse"
	"queenmq/queen/parse/tlsfile"
	"queenmq/queen/schemaregistry"
)

// Flags holds the flags for both protocols. Secrets come from files or the environment,
// because other users of a machine can read command lines.
type Flags struct {
	TLS          bool   `env:"QUEEN_TLS" name:"tls" help:"Connect with TLS. Implied by --ca and --client-cert."`
	CA           string `env:"QUEEN_CA" name:"ca" placeholder:"FILE" help:"Certificates that verify the broker, in PEM, DER or PKCS#12 (default: the system's)."`
	ClientCert   string `env:"QUEEN_CLIENT_CERT" placeholder:"FILE" help:"Client certificate, in PEM, DER or PKCS#12."`
	ClientKey    string `env:"QUEEN_CLIENT_KEY" placeholder:"FILE" help:"Private key of --client-cert, unless that file holds it."`
	User         string `env:"QUEEN_USER" placeholder:"NAME" help:"User to log in as, with the password in QUEEN_PASSWORD or --password-file."`
	PasswordFile string `env:"QUEEN_PASSWORD_FILE" placeholder:"FILE" help:"File that holds the password of --user."`
	TokenFile    string `env:"QUEEN_TOKEN_FILE" placeholder:"FILE" help:"File that holds a bearer token to log in with, instead of --user."`
	StoreFlags
}

// KafkaFlags adds the choice of SASL mechanism.
type KafkaFlags struct {
	Flags
	SASLMechanism string `env:"QUEEN_SASL_MECHANISM" name:"sasl-mechanism" placeholder:"NAME" help:"SASL mechanism for --user: SCRAM-SHA-256 (default), SCRAM-SHA-512 or PLAIN."`
}

// Load is Flags.Load with the mechanism.
func (f *KafkaFlags) Load() (*login.Config, error) {
	cfg, err := f.Flags.Load()
	switch m := strings.ToUpper(f.SASLMechanism); {
	case err != nil || m == "":
	case m != login.ScramSHA256 && m != login.ScramSHA512 && m != login.Plain:
		return nil, fmt.Errorf("--sasl-mechanism is %q, must be SCRAM-SHA-256, SCRAM-SHA-512 or PLAIN; for OAUTHBEARER set --token-file", f.SASLMechanism)
	case f.User == "":
		return nil, errors.New("--sasl-mechanism needs --user")
	default:
		cfg.Mechanism = m
	}
	return cfg, err
}

// Load checks the flags and reads the files they name.
func (f *Flags) Load() (*login.Config, error) { return f.load(os.Getenv("QUEEN_PASSWORD")) }

func (f *Flags) load(password string) (cfg *login.Config, err error) {
	cfg = &login.Config{User: f.User, Password: password}
	switch {
	case f.User != "" && f.TokenFile != "":
		err = errors.New("--user and --token-file are two ways to log in; remove one")
	case f.User == "" && f.PasswordFile != "":
		err = errors.New("--password-file needs --user")
	case f.TokenFile != "":
		cfg.Token, err = ReadText("--token-file", f.TokenFile)
	case f.PasswordFile != "":
		cfg.Password, err = ReadText("--password-file", f.PasswordFile)
	case f.User != "" && cfg.Password == "":
		err = errors.New("--user needs a password; set QUEEN_PASSWORD or --password-file")
	}
	if err == nil && (f.TLS || f.CA != "" || f.ClientCert != "" || f.ClientKey != "") {
		cfg.TLS, err = f.tlsConfig()
	}
	return cfg, err
}

func (f *Flags) tlsConfig() (*tls.Config, error) {
	cfg := &tls.Config{MinVersion: tls.VersionTLS12}
	if f.CA != "" {
		cas, err := tlsfile.Authorities(f.Truststore("--ca", f.CA))
		if err != nil {
			return nil, err
		}
		cfg.RootCAs = x509.NewCertPool()
		for _, ca := range cas {
			cfg.RootCAs.AddCert(ca)
		}
	}
	if f.ClientCert == "" && f.ClientKey != "" {
		return nil, errors.New("--client-cert and --client-key must be set together")
	}
	if f.ClientCert != "" {
		pair, err := tlsfile.KeyPair(f.Keystore("--client-cert", f.ClientCert), f.Keystore("--client-key", f.ClientKey))
		if err != nil {
			return nil, err
		}
		cfg.Certificates = []tls.Certificate{pair}
	}
	return cfg, nil
}

// ReadText returns the text of the file that a flag names. See [parse.File].
func ReadText(flag, path string) (string, error) { return parse.File(flag, path) }

// RegistryFlags holds the login at a schema registry. Each command declares --schema-registry
// itself, because only the broker's flag has a variable.
type RegistryFlags struct {
	SchemaRegistryCA           string `env:"QUEEN_SCHEMA_REGISTRY_CA" name:"schema-registry-ca" placeholder:"FILE" help:"Certificates that verify the schema registry, in PEM or DER (default: the system's)."`
	SchemaRegistryUser         string `env:"QUEEN_SCHEMA_REGISTRY_USER" placeholder:"NAME" help:"User or API key at the schema registry, with the password in QUEEN_SCHEMA_REGISTRY_PASSWORD or --schema-registry-password-file."`
	SchemaRegistryPasswordFile string `env:"QUEEN_SCHEMA_REGISTRY_PASSWORD_FILE" placeholder:"FILE" help:"File that holds the password of --schema-registry-user."`
	SchemaRegistryTokenFile    string `env:"QUEEN_SCHEMA_REGISTRY_TOKEN_FILE" placeholder:"FILE" help:"File that holds a bearer token for the schema registry."`
}

// Registry returns the configuration of the registry at a URL.
func (f *RegistryFlags) Registry(url string) schemaregistry.Config {
	return schemaregistry.Config{
		URL: url, CA: f.SchemaRegistryCA, User: f.SchemaRegistryUser, Password: os.Getenv("QUEEN_SCHEMA_REGISTRY_PASSWORD"),
		PasswordFile: f.SchemaRegistryPasswordFile, TokenFile: f.SchemaRegistryTokenFile,
	}
}

// SourceFlags holds the login at a server that a command copies from. That server never gets the broker's login.
type SourceFlags struct {
	FromCA           string `name:"from-ca" placeholder:"FILE" help:"Certificates that verify the source, in PEM, DER or PKCS#12 (default: the system's)."`
	FromClientCert   string `placeholder:"FILE" help:"Client certificate for the source, in PEM, DER or PKCS#12."`
	FromClientKey    string `placeholder:"FILE" help:"Private key of --from-client-cert, unless that file holds it."`
	FromUser         string `placeholder:"NAME" help:"User or API key at the source, with the password in QUEEN_FROM_PASSWORD or --from-password-file."`
	FromPasswordFile string `placeholder:"FILE" help:"File that holds the password of --from-user."`
	FromTokenFile    string `placeholder:"FILE" help:"File that holds a bearer token for the source, instead of --from-user."`
}

var flagWithSourceForm = regexp.MustCompile(`--(ca|client-cert|client-key|user|password-file|token-file)\b`)

// LoadSource is Flags.Load for the source. stores has the passwords of its PKCS#12 files.
func (f *SourceFlags) LoadSource(stores StoreFlags) (*login.Config, error) {
	flags := Flags{
		CA: f.FromCA, ClientCert: f.FromClientCert, ClientKey: f.FromClientKey,
		User: f.FromUser, PasswordFile: f.FromPasswordFile, TokenFile: f.FromTokenFile, StoreFlags: stores,
	}
	cfg, err := flags.load(os.Getenv("QUEEN_FROM_PASSWORD"))
	if err != nil {
		text := flagWithSourceForm.ReplaceAllString(err.Error(), "--from-$1")
		return nil, errors.New(strings.ReplaceAll(text, "QUEEN_PASSWORD", "QUEEN_FROM_PASSWORD"))
	}
	return cfg, nil
}

// The variables that hold the passwords themselves.
const (
	KeystorePasswordVar   = "QUEEN_KEYSTORE_PASSWORD"
	TruststorePasswordVar = "QUEEN_TRUSTSTORE_PASSWORD"
)

// StoreFlags holds the passwords of PKCS#12 files, for the broker and for its clients.
type StoreFlags struct {
	KeystorePasswordFile   string `env:"QUEEN_KEYSTORE_PASSWORD_FILE" placeholder:"FILE" help:"File that holds the password of a PKCS#12 certificate and key (default: the value of QUEEN_KEYSTORE_PASSWORD)."`
	TruststorePasswordFile string `env:"QUEEN_TRUSTSTORE_PASSWORD_FILE" placeholder:"FILE" help:"File that holds the password of a PKCS#12 file of CAs (default: the value of QUEEN_TRUSTSTORE_PASSWORD)."`
}

// Keystore describes the file of a certificate or key.
func (s StoreFlags) Keystore(flag, path string) tlsfile.File {
	return tlsfile.File{Flag: flag, Path: path, Password: os.Getenv(KeystorePasswordVar), PasswordFile: s.KeystorePasswordFile}
}

// Truststore describes a file of CAs.
func (s StoreFlags) Truststore(flag, path string) tlsfile.File {
	return tlsfile.File{Flag: flag, Path: path, Password: os.Getenv(TruststorePasswordVar), PasswordFile: s.TruststorePasswordFile}
}
