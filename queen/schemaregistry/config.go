package schemaregistry

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"

	"queenmq/queen/parse"
	"queenmq/queen/parse/tlsfile"
)

// Config names a registry and its login. Errors name the flags: --schema-registry is URL, and
// --schema-registry-user is User.
type Config struct {
	// URL is the base of Confluent's REST API, or HOST:PORT. It may hold a user and a password.
	// Empty means no registry.
	URL string
	CA  string // file of the authorities that sign the registry's certificate; default: the system's

	User                   string // for basic authentication
	Password, PasswordFile string // of User; the file has precedence
	TokenFile              string // holds a bearer token
}

// Validate checks the fields without reading files. Its errors do not quote the URL.
func (c Config) Validate() error {
	if c.URL == "" {
		return nil
	}
	u, err := c.baseURL()
	switch {
	case err != nil:
		return err
	case c.User != "" && c.TokenFile != "", u.User != nil && (c.User != "" || c.TokenFile != ""):
		return errors.New("--schema-registry-user, --schema-registry-token-file and a user in the URL are three ways to log in; keep one")
	case c.User == "" && c.PasswordFile != "":
		return errors.New("--schema-registry-password-file needs --schema-registry-user")
	case c.CA != "" && u.Scheme != "https":
		return errors.New("--schema-registry-ca needs an https URL in --schema-registry")
	}
	return nil
}

func (c Config) baseURL() (*url.URL, error) {
	base, err := parse.BaseURL(c.URL)
	u, _ := url.Parse(base)
	// After an unencoded slash, the rest of a password would be sent to a wrong host as the path.
	if err != nil || u == nil || strings.Contains(u.EscapedPath(), "@") {
		return nil, errors.New("--schema-registry must be one URL such as http://127.0.0.1:8081; " +
			"percent-encode special characters in its password, or use --schema-registry-user")
	}
	return u, nil
}

// Open checks the configuration and its files. It makes no request, so the registry may be down.
// It returns nil if Config.URL is empty.
func Open(cfg Config) (*Registry, error) {
	if err := cfg.Validate(); err != nil || cfg.URL == "" {
		return nil, err
	}
	u, err := cfg.baseURL()
	if err != nil {
		return nil, err
	}
	if cfg.User != "" && cfg.Password == "" && cfg.PasswordFile == "" {
		return nil, errors.New("--schema-registry-user needs a password; set QUEEN_SCHEMA_REGISTRY_PASSWORD or --schema-registry-password-file")
	}
	if u.User != nil { // keeps the login out of the errors that quote the URL
		cfg.User = u.User.Username()
		cfg.Password, _ = u.User.Password()
		u.User = nil
	}
	if err := cfg.logIn(&http.Request{Header: http.Header{}}); err != nil {
		return nil, err
	}
	transport, err := cfg.transport()
	if err != nil {
		return nil, err
	}
	fixes := advice{path: "check the path in --schema-registry", login: "check --schema-registry-user or --schema-registry-token-file"}
	return newRegistry(u.String(), limitedTransport{transport}, fixes, sr.PreReq(func(req *http.Request) error {
		if cfg.logIn(req) != nil {
			return errLoginFile
		}
		return nil
	}))
}

func newRegistry(base string, transport http.RoundTripper, fixes advice, options ...sr.ClientOpt) (r *Registry, err error) {
	r = &Registry{
		advice: fixes, timeout: LookupTimeout, compile: compile,
		compilingSmall: make(chan struct{}, smallSchemaSlots), compilingLarge: make(chan struct{}, 1),
		http: &http.Client{Transport: transport, CheckRedirect: refuseRedirect},
	}
	r.client, err = sr.NewClient(append(options, sr.URLs(base), sr.HTTPClient(r.http), sr.UserAgent("queen"))...)
	return r, err
}

// errLoginFile leaves out the path, because users of the console see it.
var errLoginFile = errors.New("the file with the registry's password or token cannot be read")

// logIn reads the files for each request, so that a secret can be replaced without a restart.
func (c Config) logIn(req *http.Request) (err error) {
	switch {
	case c.TokenFile != "":
		var token string
		token, err = parse.File("--schema-registry-token-file", c.TokenFile)
		req.Header.Set("Authorization", "Bearer "+token)
	case c.PasswordFile != "":
		c.Password, err = parse.File("--schema-registry-password-file", c.PasswordFile)
		fallthrough
	case c.User != "":
		req.SetBasicAuth(c.User, c.Password)
	}
	return err
}

func (c Config) transport() (*http.Transport, error) {
	t := &http.Transport{Proxy: http.ProxyFromEnvironment, IdleConnTimeout: failureTTL, TLSHandshakeTimeout: 2 * LookupTimeout}
	if c.CA == "" {
		return t, nil
	}
	authorities, err := tlsfile.Authorities(tlsfile.File{Flag: "--schema-registry-ca", Path: c.CA})
	t.TLSClientConfig = &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: x509.NewCertPool()}
	for _, ca := range authorities {
		t.TLSClientConfig.RootCAs.AddCert(ca)
	}
	return t, err
}
