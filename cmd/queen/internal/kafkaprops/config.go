// Package kafkaprops reads the client properties of Apache Kafka's Java client or of librdkafka.
//
// It uses the addresses and the security settings, and ignores the rest, such as group.id. A
// security setting that it cannot honor is an error. No error contains a secret.
package kafkaprops

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"queenmq/cmd/queen/internal/kafkaread"
	"queenmq/queen/parse"
)

// Load reads a file. Errors start with flag, which names it. The result has no Seeds if the file
// has no bootstrap.servers.
func Load(flag, path string) (kafkaread.Config, error) {
	text, err := parse.File(flag, path)
	if err != nil {
		return kafkaread.Config{}, err
	}
	cfg, err := configure(text)
	if err != nil {
		return kafkaread.Config{}, fmt.Errorf("%s %s: %w", flag, path, err)
	}
	return cfg, nil
}

func configure(text string) (cfg kafkaread.Config, err error) {
	p, err := readProperties(text)
	if err != nil {
		return cfg, err
	}
	protocol, explicit := p.lookup("security.protocol")
	protocol = strings.ToUpper(protocol)
	if explicit && !slices.Contains([]string{"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"}, protocol) {
		return cfg, settingError("security.protocol", "must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL, without quotes or a comment")
	}
	if err := p.checkUsable(explicit); err != nil {
		return cfg, err
	}
	useTLS, useSASL := strings.HasSuffix(protocol, "SSL"), strings.HasPrefix(protocol, "SASL")
	cfg.ClientID = p.get("client.id")
	cfg.Seeds, err = p.seeds(protocol)
	if err == nil && useTLS {
		cfg.TLS, err = p.tlsConfig()
	}
	if err == nil && useSASL {
		cfg.SASL, err = p.mechanism()
	}
	if err != nil {
		return cfg, err
	}
	// Like Kafka's clients, ignore the settings of a layer that security.protocol leaves out.
	for _, key := range p.keys {
		unusedLayer := !useTLS && strings.Contains(key, "ssl.") || !useSASL && strings.Contains(key, "sasl.")
		if securityKey.MatchString(key) && !p.used[key] && p.values[key] != "" && !unusedLayer && !harmless.MatchString(key) {
			return cfg, settingError(key, "is not supported, or does not fit the other settings; remove it if the cluster can be reached without it")
		}
	}
	return cfg, nil
}

var (
	securityKey = regexp.MustCompile(`^(security|ssl|sasl|https|enable\.(ssl|sasl))\.`)
	// harmless matches the security settings that only tune timing, or that a client does not use.
	harmless = regexp.MustCompile(`^(sasl\.login\.(refresh|retry|connect|read)\.|sasl\.kerberos\.|sasl\.oauthbearer\.(scope|sub)\.claim\.name$|` +
		`ssl\.(key|trust)manager\.algorithm$|ssl\.secure\.random\.implementation$)`)
	// prefixedKey matches the settings of one client in the file of a larger program, such as Connect.
	prefixedKey = regexp.MustCompile(`^[a-z0-9.]+\.security\.protocol$`)
	placeholder = regexp.MustCompile(`\$\{\w+:[^}]*\}|^\$\{\w+\}$`)
	hostPort    = regexp.MustCompile(`^([\w.-]+|\[[\w:.%]+\])(:\d{1,5})?$`)
)

// checkUsable refuses a file whose settings would otherwise have no effect.
func (p *properties) checkUsable(hasProtocol bool) error {
	relevant := false
	for _, key := range p.keys {
		security, address := securityKey.MatchString(key), key == "bootstrap.servers" || key == "metadata.broker.list"
		relevant = relevant || security || address || key == "client.id"
		switch {
		case (security || address) && placeholder.MatchString(p.values[key]):
			return settingError(key, "has a placeholder, and config providers are not supported; write the value into the file")
		case hasProtocol:
		case security && p.values[key] != "":
			return settingError(key, "has no effect without security.protocol; set that to SSL, SASL_SSL or SASL_PLAINTEXT")
		case prefixedKey.MatchString(key):
			return settingError(key, "has a prefix; copy the settings of that client to a file of their own, without the prefix")
		}
	}
	if !relevant {
		return fmt.Errorf("found neither bootstrap.servers nor security.protocol; the file must have lines of the form NAME=VALUE, without a prefix or quotes")
	}
	return nil
}

func (p *properties) seeds(protocol string) (seeds []string, err error) {
	key := p.first("bootstrap.servers", "metadata.broker.list")
	for _, item := range splitList(p.get(key)) {
		// Kafka ignores the scheme, but one that promises more than security.protocol is a mistake.
		address, err := parse.HostPort(item, "kafka", "plaintext", strings.ToLower(protocol))
		if err != nil || !hostPort.MatchString(address) {
			return nil, settingError(key, "must be a list of HOST:PORT with commas, without quotes or a comment; a scheme must match security.protocol")
		}
		seeds = append(seeds, address)
	}
	return seeds, nil
}

func splitList(s string) []string {
	return strings.Fields(strings.ReplaceAll(s, ",", " "))
}
