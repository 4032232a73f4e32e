package loginflags

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestLoad(t *testing.T) {
	t.Setenv("QUEEN_PASSWORD", "")
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte("\ufeffpass word \r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	cfg, err := (&KafkaFlags{Flags{User: "u", PasswordFile: secret, TLS: true}, "plain"}).Load()
	if err != nil || cfg.Password != "pass word " || cfg.SASL().Name() != "PLAIN" || cfg.TLS == nil {
		t.Errorf("got %+v, %v", cfg, err)
	}
	for want, f := range map[string]KafkaFlags{
		"set QUEEN_PASSWORD":            {Flags: Flags{User: "u"}},
		"remove one":                    {Flags: Flags{User: "u", TokenFile: secret}},
		"--password-file needs --user":  {Flags: Flags{PasswordFile: secret}},
		"is empty":                      {Flags: Flags{TokenFile: os.DevNull}},
		"no PEM certificate":            {Flags: Flags{CA: secret}},
		"must be set together":          {Flags: Flags{ClientKey: secret}},
		"--sasl-mechanism needs --user": {SASLMechanism: "PLAIN"},
		"must be SCRAM-SHA-256":         {SASLMechanism: "GSSAPI"},
	} {
		if _, err := f.Load(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q", f, err, want)
		}
	}
}
