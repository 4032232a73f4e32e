package kafkaprops

import (
	"cmp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

func (p *properties) mechanism() (m sasl.Mechanism, err error) {
	key := p.first("sasl.mechanism", "sasl.mechanisms")
	name := strings.ToUpper(p.get(key))
	if !slices.Contains([]string{"SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN", "OAUTHBEARER"}, name) {
		return nil, settingError(key, "must be SCRAM-SHA-256, SCRAM-SHA-512, PLAIN or OAUTHBEARER; Kerberos, which is Kafka's default, and AWS IAM are not supported")
	}
	j, err := p.jaas()
	switch {
	case err != nil:
		return nil, err
	case !slices.Contains([]string{"", "PlainLoginModule", "ScramLoginModule", "OAuthBearerLoginModule"}, j.module):
		return nil, settingError(jaasKey, "must name Kafka's PlainLoginModule, ScramLoginModule or OAuthBearerLoginModule")
	case name == "OAUTHBEARER":
		m, err = p.oauthMechanism(j)
		return m, cmp.Or(err, j.checkAllTaken())
	}
	// Kafka's client ignores other options here, such as the user_NAME of a broker's login.
	return p.passwordMechanism(name, j)
}

func (p *properties) passwordMechanism(name string, j *jaas) (sasl.Mechanism, error) {
	var user, password string
	if j.module != "" {
		user, password = j.take("username"), j.take("password")
	} else {
		user, password = p.get("sasl.username"), p.get("sasl.password")
	}
	switch {
	case user == "" || password == "":
		return nil, settingError(p.first("sasl.mechanism", "sasl.mechanisms"), "needs username and password in sasl.jaas.config, or sasl.username and sasl.password")
	case name == "PLAIN":
		return plain.Auth{User: user, Pass: password}.AsMechanism(), nil
	}
	auth := scram.Auth{User: user, Pass: password, IsToken: strings.EqualFold(j.take("tokenauth"), "true")}
	if name == "SCRAM-SHA-256" {
		return auth.AsSha256Mechanism(), nil
	}
	return auth.AsSha512Mechanism(), nil
}
