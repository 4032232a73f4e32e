package cli

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/login"
	"queenmq/queen/client"
)

// connect sets c.broker. It reads the login files only once, because a file may be a pipe.
func (c *clientFlags) connect(env *command.Env) error {
	if c.broker != nil {
		return nil
	}
	cfg, err := c.clientConfig(env)
	if err != nil {
		return err
	}
	c.broker, err = client.New(cfg)
	return err
}

// clientConfig reads the login files.
func (c *clientFlags) clientConfig(env *command.Env) (client.Config, error) {
	login, err := c.Load()
	if err != nil {
		return client.Config{}, command.Exit(command.ExitUsage, err)
	}
	return configFor(env, c.URL, login), nil
}

func configFor(env *command.Env, url string, login *login.Config) client.Config {
	return client.Config{
		URL: url, TLS: login.TLS, User: login.User, Password: login.Password, Token: login.Token,
		UserAgent: "queen/" + env.Version, Timeout: requestTimeout,
	}
}

// tlsFailure explains a failed TLS handshake, which a retry would not fix. It returns nil
// for other errors.
func tlsFailure(err error) error {
	var untrusted *tls.CertificateVerificationError
	var network *net.OpError
	switch {
	case errors.As(err, &untrusted):
		return fmt.Errorf("%w; set --ca or QUEEN_CA to the certificate's issuer, and use one of its host names in --url", untrusted)
	case errors.Is(err, http.ErrSchemeMismatch):
		return errors.New("the broker does not use TLS on this port; use an http:// URL without --tls, --ca (QUEEN_CA) or --client-cert")
	case errors.As(err, &network) && network.Op == "remote error":
		return fmt.Errorf("the broker refused the connection: %w; check --client-cert and --client-key", network.Err)
	}
	return nil
}
