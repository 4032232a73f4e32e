// Command go-login logs in over SASL_SSL with franz-go, Sarama and kafka-go. Each step
// writes a record and reads it back. See ../secure.go.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"os"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
	kafkaplain "github.com/segmentio/kafka-go/sasl/plain"
	kafkascram "github.com/segmentio/kafka-go/sasl/scram"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	franzscram "github.com/twmb/franz-go/pkg/sasl/scram"
	"github.com/xdg-go/scram"
	"steps"
)

const (
	user, value = "app", "hello"

	sha256, sha512, plainText, bearer = "SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN", "OAUTHBEARER"
)

type program struct {
	brokers         []string
	tls             *tls.Config
	password, token string
}

func main() {
	p := &program{os.Args[1:], &tls.Config{RootCAs: x509.NewCertPool()}, os.Getenv("LOGIN_PASSWORD"), os.Getenv("LOGIN_TOKEN")}
	pem, err := os.ReadFile(os.Getenv("LOGIN_CA"))
	if err != nil {
		log.Fatal(err)
	}
	p.tls.RootCAs.AppendCertsFromPEM(pem)
	var all []steps.Step
	add := func(client string, run roundTrip, mechanisms ...string) {
		for _, m := range mechanisms {
			all = append(all, steps.Step{Name: client + "-" + m, Run: func(ctx context.Context) error {
				got, err := run(ctx, m, steps.Name("login-"+client))
				if err == nil && string(got) != value {
					err = fmt.Errorf("read %q, want %q", got, value)
				}
				return err
			}})
		}
	}
	add("franz-go", p.franz, sha256, sha512, plainText, bearer)
	add("sarama", p.sarama(sarama.SASLHandshakeV1), sha256, sha512, plainText, bearer)
	add("sarama-handshake-v0", p.sarama(sarama.SASLHandshakeV0), sha256, plainText)
	add("kafka-go", p.kafkaGo, sha256, sha512, plainText)
	steps.Main(fmt.Sprintf("franz-go %s, Sarama %s, kafka-go %s", steps.Version("github.com/twmb/franz-go"),
		steps.Version("github.com/IBM/sarama"), steps.Version("github.com/segmentio/kafka-go")), all...)
}

// roundTrip writes value to a new topic and returns the first record's value.
type roundTrip func(ctx context.Context, mechanism, topic string) ([]byte, error)

func (p *program) franz(ctx context.Context, mechanism, topic string) ([]byte, error) {
	auth := franzscram.Auth{User: user, Pass: p.password}
	m := map[string]sasl.Mechanism{
		sha256: auth.AsSha256Mechanism(), sha512: auth.AsSha512Mechanism(),
		plainText: plain.Auth{User: user, Pass: p.password}.AsMechanism(), bearer: oauth.Auth{Token: p.token}.AsMechanism(),
	}[mechanism]
	cl, err := kgo.NewClient(kgo.SeedBrokers(p.brokers...), kgo.DialTLSConfig(p.tls), kgo.SASL(m),
		kgo.AllowAutoTopicCreation(), kgo.DefaultProduceTopic(topic), kgo.ConsumeTopics(topic))
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	if err := cl.ProduceSync(ctx, kgo.StringRecord(value)).FirstErr(); err != nil {
		return nil, err
	}
	fetches := cl.PollFetches(ctx)
	if err := fetches.Err(); err != nil {
		return nil, err
	}
	return fetches.Records()[0].Value, nil
}

func (p *program) sarama(handshake int16) roundTrip {
	return func(_ context.Context, mechanism, topic string) ([]byte, error) {
		c := sarama.NewConfig()
		c.Producer.Return.Successes, c.ApiVersionsRequest = true, handshake > 0
		c.Net.TLS.Enable, c.Net.TLS.Config = true, p.tls
		s := &c.Net.SASL
		s.Enable, s.Version, s.Mechanism = true, handshake, sarama.SASLMechanism(mechanism)
		s.User, s.Password, s.TokenProvider = user, p.password, p
		s.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient {
			return &scramClient{hash: map[string]scram.HashGeneratorFcn{sha256: scram.SHA256, sha512: scram.SHA512}[mechanism]}
		}
		producer, err := sarama.NewSyncProducer(p.brokers, c)
		if err != nil {
			return nil, err
		}
		defer producer.Close()
		if _, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder(value)}); err != nil {
			return nil, err
		}
		consumer, err := sarama.NewConsumer(p.brokers, c)
		if err != nil {
			return nil, err
		}
		defer consumer.Close()
		partition, err := consumer.ConsumePartition(topic, 0, sarama.OffsetOldest)
		if err != nil {
			return nil, err
		}
		defer partition.Close()
		return (<-partition.Messages()).Value, nil
	}
}

// Token implements sarama.AccessTokenProvider.
func (p *program) Token() (*sarama.AccessToken, error) {
	return &sarama.AccessToken{Token: p.token}, nil
}

// scramClient implements sarama.SCRAMClient.
type scramClient struct {
	*scram.ClientConversation
	hash scram.HashGeneratorFcn
}

func (s *scramClient) Begin(user, password, authzID string) error {
	client, err := s.hash.NewClient(user, password, authzID)
	if err == nil {
		s.ClientConversation = client.NewConversation()
	}
	return err
}

func (p *program) kafkaGo(ctx context.Context, mechanism, topic string) (_ []byte, err error) {
	d := &kafka.Dialer{TLS: p.tls, SASLMechanism: kafkaplain.Mechanism{Username: user, Password: p.password}}
	if hash, ok := map[string]kafkascram.Algorithm{sha256: kafkascram.SHA256, sha512: kafkascram.SHA512}[mechanism]; ok {
		d.SASLMechanism, err = kafkascram.Mechanism(hash, user, p.password)
		if err != nil {
			return nil, err
		}
	}
	conn, err := d.DialLeader(ctx, "tcp", p.brokers[0], topic, 0)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	if _, err := conn.Write([]byte(value)); err != nil {
		return nil, err
	}
	m, err := conn.ReadMessage(1 << 20)
	return m.Value, err
}
