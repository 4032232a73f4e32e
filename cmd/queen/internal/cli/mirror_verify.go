package cli

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/url"
	"sync"
	"sync/atomic"
	"time"

	"queenmq/cmd/queen/internal/command"
	"queenmq/cmd/queen/internal/kafkaread"
	"queenmq/cmd/queen/internal/mirror"
	"queenmq/cmd/queen/login"
	"queenmq/queen/client"
)

type mirrorVerifyCommand struct {
	mirrorSourceFlags
	To       []string `address:"kafka,plaintext" placeholder:"HOST:PORT" help:"Kafka addresses of this cluster (default: those that its brokers advertise)."`
	ToConfig string   `placeholder:"FILE" help:"Client properties for this cluster's Kafka listener (default: the TLS settings and the login of --url)."`
}

// Run compares the source with what Kafka consumers read here.
func (c *mirrorVerifyCommand) Run(env *command.Env) error {
	return c.with(env, c.config(), nil, func(m *mirror.Mirror, http client.Config, progress *mirrorProgress) error {
		target, err := c.openTarget(env.Ctx, http)
		if err != nil {
			return err
		}
		defer target.Close()
		var compared atomic.Int64
		var drawing sync.WaitGroup
		done := make(chan struct{})
		drawing.Go(func() {
			for tick := time.Tick(time.Second); ; {
				select {
				case <-tick:
					progress.show(fmt.Sprintf("compared %d records", compared.Load()), false)
				case <-done:
					return
				}
			}
		})
		result, err := m.Verify(env.Ctx, target, &compared)
		close(done)
		drawing.Wait()
		progress.clear()
		if err != nil {
			return err
		}
		return cmp.Or(c.showValue(env, result, verificationText(env, result)), result.Err())
	})
}

// openTarget connects to the Kafka listener of the cluster at --url.
func (c *mirrorVerifyCommand) openTarget(ctx context.Context, http client.Config) (*kafkaread.Cluster, error) {
	cfg, err := kafkaConfig("--to", c.To, c.ToConfig)
	if err != nil {
		return nil, err
	}
	broker, err := client.New(http)
	if err != nil {
		return nil, err
	}
	defer broker.Close()
	status, err := broker.Status(ctx)
	if err != nil {
		return nil, err
	}
	if len(cfg.Seeds) == 0 {
		for _, b := range status.Brokers {
			cfg.Seeds = append(cfg.Seeds, net.JoinHostPort(b.Kafka.Host, itoa(b.Kafka.Port)))
		}
	}
	if c.ToConfig == "" {
		same := login.Config{TLS: http.TLS, User: http.User, Password: http.Password, Token: http.Token}
		u, _ := url.Parse(http.URL) // it is validated
		if password, ok := u.User.Password(); ok && same.User == "" && same.Token == "" {
			same.User, same.Password = u.User.Username(), password
		}
		if same.TLS == nil && u.Scheme == "https" {
			same.TLS = &tls.Config{MinVersion: tls.VersionTLS12}
		}
		cfg.TLS, cfg.SASL = same.TLS, same.SASL()
	}
	target, err := kafkaread.Open(ctx, cfg)
	if err != nil {
		return nil, fmt.Errorf("target: %w; verify reads Queen's Kafka listener, whose address and properties --to and --to-config set", err)
	}
	if target.ID != status.ClusterID {
		target.Close()
		return nil, fmt.Errorf("the Kafka listener at %s belongs to another cluster than --url; name Queen's with --to", cfg.Seeds[0])
	}
	return target, nil
}
