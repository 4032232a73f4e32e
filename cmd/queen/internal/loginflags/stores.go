package loginflags

import (
	"os"

	"queenmq/queen/parse/tlsfile"
)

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
