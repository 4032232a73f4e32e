// Package kafkaread reads a Kafka cluster with raw requests: topics, offsets, record batches,
// groups and ACLs. It never writes: it creates no topic, joins no group and commits no offset.
// Callers retry failed calls themselves.
package kafkaread

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
	"github.com/twmb/franz-go/pkg/sasl"
)

const (
	dialTimeout    = 10 * time.Second
	requestTimeout = 30 * time.Second
)

// Config says how to reach a cluster.
type Config struct {
	Seeds    []string
	TLS      *tls.Config    // nil for plaintext
	SASL     sasl.Mechanism // nil without a login
	ClientID string
}

// Cluster is a connection to a cluster. It is safe for concurrent use.
type Cluster struct {
	// ID is the cluster id at the time of Open.
	ID     string
	client *kgo.Client
	admin  *kadm.Client
	// listsOffsetsTopic says whether the last list of all topics had it.
	listsOffsetsTopic atomic.Bool
}

// Open connects and logs in. Its error names the likely cause, in the terms of Kafka's client
// properties.
func Open(ctx context.Context, cfg Config) (*Cluster, error) {
	// Older versions create topics on a lookup, or cannot read committed records.
	var oldest kversion.Versions
	oldest.SetMaxKeyVersion(kmsg.Metadata.Int16(), 4)
	oldest.SetMaxKeyVersion(kmsg.Fetch.Int16(), 4)
	opts := []kgo.Opt{
		kgo.SeedBrokers(cfg.Seeds...), kgo.ClientID(cfg.ClientID), kgo.MinVersions(&oldest), kgo.DisableClientMetrics(),
		kgo.DialTimeout(dialTimeout), kgo.RequestTimeoutOverhead(requestTimeout),
		kgo.RequestRetries(max(2, len(cfg.Seeds))), kgo.MetadataMinAge(time.Second),
	}
	if cfg.TLS != nil {
		opts = append(opts, kgo.DialTLSConfig(cfg.TLS))
	}
	if cfg.SASL != nil {
		opts = append(opts, kgo.SASL(cfg.SASL))
	}
	client, err := kgo.NewClient(opts...)
	if err != nil {
		return nil, err
	}
	c := &Cluster{client: client, admin: kadm.NewClient(client)}
	if err := c.greet(ctx, cfg); err != nil {
		client.Close()
		return nil, err
	}
	return c, nil
}

// Close closes the connections.
func (c *Cluster) Close() { c.client.Close() }

// greet reads the cluster id, and checks that a broker responds at its advertised address.
func (c *Cluster) greet(ctx context.Context, cfg Config) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{}
	resp, err := req.RequestWith(ctx, c.client)
	if err != nil {
		return fmt.Errorf("connect to %s: %s; %s", strings.Join(cfg.Seeds, ","), err.Error(), advice(err, cfg))
	}
	c.ID = orZero(resp.ClusterID)
	for _, b := range resp.Brokers {
		_, err = c.client.Broker(int(b.NodeID)).Request(ctx, req)
		if err == nil {
			return nil
		}
		fix := "use a listener whose advertised addresses this machine can reach"
		if untrusted, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
			fix = certificateAdvice(untrusted)
		}
		err = fmt.Errorf("the cluster advertises its broker %d at %s:%d, where the connection fails: %s; %s", b.NodeID, b.Host, b.Port, err.Error(), fix)
	}
	return err
}

// advice returns the fix for a failed first request.
func advice(err error, cfg Config) string {
	var untrusted *tls.CertificateVerificationError
	var notTLS tls.RecordHeaderError
	var network *net.OpError
	var login *LoginError
	switch {
	case errors.As(err, &login):
		return login.Fix
	case errors.As(err, &untrusted):
		return certificateAdvice(untrusted)
	case errors.As(err, &notTLS):
		return "this port does not use TLS, so check security.protocol"
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		return "check the user and password or the token, and sasl.mechanism"
	case errors.Is(err, kerr.UnsupportedSaslMechanism):
		return "set sasl.mechanism to one that the listener offers"
	case errors.Is(err, kerr.IllegalSaslState):
		return "this port does not use SASL, so check security.protocol"
	case errors.As(err, &network) && network.Op == "remote error":
		return "the broker refused the TLS connection, so check the client certificate (ssl.keystore.location or ssl.certificate.location)"
	case errors.As(err, &network) && network.Op == "dial":
		return "check the address, and that the cluster is running"
	case cfg.TLS == nil && cfg.SASL == nil:
		return "check that this is a Kafka port; if it needs TLS or a login, give a file of client properties with security.protocol"
	case errors.Is(err, io.EOF):
		return "check the login, and that security.protocol matches this port"
	}
	return "check that this is a port of Kafka 1.0 or newer, and that security.protocol matches it"
}

// certificateAdvice returns the fix for a broker's certificate that was refused.
func certificateAdvice(err error) string {
	const anyHost = "or set ssl.endpoint.identification.algorithm= (empty) to accept any host name from the trusted issuer"
	wrongHost, hostRefused := errors.AsType[x509.HostnameError](err)
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](err)
	switch {
	case hostRefused && len(wrongHost.Certificate.DNSNames)+len(wrongHost.Certificate.IPAddresses) == 0:
		return "the certificate names its host only in the common name (CN), which Java accepts and this command does not; " +
			"issue it with a subject alternative name, " + anyHost
	case hostRefused:
		return "use one of the certificate's host names, " + anyHost
	case isInvalid && invalid.Reason == x509.Expired:
		return "renew the certificate, or correct this machine's clock"
	}
	return "set ssl.truststore.location or ssl.ca.location to the certificate's issuer"
}

// ErrUnsupported means that the cluster does not have a request.
var ErrUnsupported = errors.New("it does not support the request")

// explain replaces the error of a request with an ErrUnsupported if the cluster lacks that request.
func (c *Cluster) explain(ctx context.Context, key kmsg.Key, err error) error {
	if _, network := errors.AsType[net.Error](err); err == nil || network {
		return err
	}
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "queen-mirror", "1"
	versions, versionsErr := req.RequestWith(ctx, c.client)
	if versionsErr != nil || versions.ErrorCode != 0 ||
		slices.ContainsFunc(versions.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == key.Int16() }) {
		return err
	}
	return fmt.Errorf("%w %s", ErrUnsupported, key.Name())
}

// LoginError is a failure of a SASL mechanism to get its credentials.
type LoginError struct{ Problem, Fix string }

// Error implements error.
func (e *LoginError) Error() string { return e.Problem }

// Denied reports whether err is a refusal by the cluster's ACLs.
func Denied(err error) bool {
	return errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.GroupAuthorizationFailed) ||
		errors.Is(err, kerr.ClusterAuthorizationFailed)
}

func orZero[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}
