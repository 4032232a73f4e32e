package main

import (
	"errors"
	"os"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/loginflags"
	"queenmq/queen/parse"
	"queenmq/queen/parse/tlsfile"
)

const adminPasswordVar = "QUEEN_ADMIN_PASSWORD" // not a flag, because other users can read command lines

type securityFlags struct {
	TLSCert     string `env:"QUEEN_TLS_CERT" name:"tls-cert" placeholder:"FILE" help:"Certificate chain of the TLS listeners, in PEM, DER or PKCS#12. Reloaded when it changes."`
	TLSKey      string `env:"QUEEN_TLS_KEY" name:"tls-key" placeholder:"FILE" help:"Private key of --tls-cert, unless that file holds it."`
	TLSClientCA string `env:"QUEEN_TLS_CLIENT_CA" name:"tls-client-ca" placeholder:"FILE" help:"Certificates of the authorities that sign client certificates, in PEM, DER or PKCS#12."`
	TLSUser     string `env:"QUEEN_TLS_USER" name:"tls-user" default:"cn" enum:"cn,dn,uri" help:"Part of a client certificate that names the user: ${enum}."`
	loginflags.StoreFlags

	JWTKeys     string `env:"QUEEN_JWT_KEYS" name:"jwt-keys" placeholder:"SOURCE" help:"File or https URL of the JWKS that verifies bearer tokens. Requires --jwt-issuer and --jwt-audience."`
	JWTIssuer   string `env:"QUEEN_JWT_ISSUER" name:"jwt-issuer" placeholder:"TEXT" help:"Required iss claim of a token."`
	JWTAudience string `env:"QUEEN_JWT_AUDIENCE" name:"jwt-audience" placeholder:"TEXT" help:"Required aud claim of a token, or client_id of a Cognito access token."`
	JWTUser     string `env:"QUEEN_JWT_USER" name:"jwt-user" default:"sub" placeholder:"CLAIM" help:"Claim that names the user (default: ${default})."`
	JWTRoles    string `env:"QUEEN_JWT_ROLES" name:"jwt-roles" default:"roles" placeholder:"CLAIM" help:"Claim that lists the user's roles; dots select a nested claim (default: ${default})."`

	AllowIfNoACL      bool   `env:"QUEEN_ALLOW_IF_NO_ACL" name:"allow-if-no-acl" help:"Let every user do anything with a resource that no ACL matches, except administer the cluster, like Kafka's allow.everyone.if.no.acl.found."`
	AdminPasswordFile string `env:"QUEEN_ADMIN_PASSWORD_FILE" placeholder:"FILE" help:"Make admin a superuser with the password in this file at each start. QUEEN_ADMIN_PASSWORD does the same without a file."`
}

// checkCombinations rejects flags that are set without those they depend on.
func (f *securityFlags) checkCombinations(set command.SetFlags) error {
	if f.AdminPasswordFile != "" && os.Getenv(adminPasswordVar) != "" {
		return errors.New("--admin-password-file and " + adminPasswordVar + " are both set; remove one")
	}
	unused := []command.Unused{
		{Flag: "tls-user", When: f.TLSClientCA == "", Reason: "without --tls-client-ca"},
		{Flag: "keystore-password-file", When: f.TLSCert == "", Reason: "without --tls-cert"},
		{Flag: "truststore-password-file", When: f.TLSClientCA == "", Reason: "without --tls-client-ca"},
	}
	for _, flag := range []string{"jwt-issuer", "jwt-audience", "jwt-user", "jwt-roles"} {
		unused = append(unused, command.Unused{Flag: flag, When: f.JWTKeys == "", Reason: "without --jwt-keys"})
	}
	return set.Reject(unused...)
}

// checkKeystore makes a missing --tls-key a usage error, unless the certificate's file holds the key.
func (f *securityFlags) checkKeystore() error {
	if f.TLSCert == "" || f.TLSKey != "" {
		return nil
	}
	cert := tlsfile.File{Flag: "--tls-cert", Path: f.TLSCert, Password: os.Getenv(loginflags.KeystorePasswordVar), PasswordFile: f.KeystorePasswordFile}
	_, err := tlsfile.KeyPair(cert, tlsfile.File{Flag: "--tls-key"})
	return err
}

func (f *securityFlags) adminPassword() (string, error) {
	if f.AdminPasswordFile == "" {
		return os.Getenv(adminPasswordVar), nil
	}
	return parse.File("--admin-password-file", f.AdminPasswordFile)
}
