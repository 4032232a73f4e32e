package kafkaprops

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"queenmq/cmd/queen/internal/kafkaread"
	"queenmq/queen/parse"
	"queenmq/queen/redirect"
)

const (
	endpointKey = "sasl.oauthbearer.token.endpoint.url"

	tokenTimeout      = 10 * time.Second
	tokenResponseMax  = 1 << 20
	tokenLifeUnstated = time.Minute
)

// oauthChoices lists the settings that select an implementation, with the values that this package
// implements.
var oauthChoices = map[string]*regexp.Regexp{
	"sasl.login.callback.handler.class":    regexp.MustCompile(`\.(OAuthBearerLoginCallbackHandler|JaasClientOauthLoginCallbackHandler)$`),
	"sasl.oauthbearer.jwt.retriever.class": regexp.MustCompile(`\.(Default|ClientCredentials|File)JwtRetriever$`),
	"sasl.oauthbearer.method":              regexp.MustCompile(`^(?i:oidc|default)$`),
	"sasl.oauthbearer.grant.type":          regexp.MustCompile(`^client_credentials$`),
}

// oauthMechanism takes the settings of the Java client, of librdkafka and of Strimzi's handler.
func (p *properties) oauthMechanism(j *jaas) (sasl.Mechanism, error) {
	for key, supported := range oauthChoices {
		if value := p.get(key); value != "" && !supported.MatchString(value) {
			return nil, settingError(key, "selects a way to get tokens that is not supported; use client credentials, or set %s=file:///PATH to a file that holds a token", endpointKey)
		}
	}
	extensions := make(map[string]string)
	for _, pair := range splitList(p.get("sasl.oauthbearer.extensions")) {
		name, value, _ := strings.Cut(pair, "=")
		extensions[name] = value
	}
	for option := range j.options {
		if name, ok := strings.CutPrefix(option, "extension_"); ok {
			extensions[name] = j.take(option)
		}
	}
	token, err := p.tokenSource(j)
	return oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
		text, err := token(ctx)
		return oauth.Auth{Token: text, Extensions: extensions}, err
	}), err
}

func (p *properties) tokenSource(j *jaas) (func(context.Context) (string, error), error) {
	if token := cmp.Or(p.get("sasl.oauthbearer.token"), j.take("oauth.access.token")); token != "" {
		return func(context.Context) (string, error) { return token, nil }, nil
	}
	endpoint, err := url.Parse(cmp.Or(p.get(endpointKey), j.take("oauth.token.endpoint.uri")))
	path := j.take("oauth.access.token.location")
	if err == nil && endpoint.Scheme == "file" {
		path = cmp.Or(endpoint.Opaque, endpoint.Host+endpoint.Path)
	}
	if path != "" {
		_, err := parse.File("the token file", path)
		return func(context.Context) (string, error) { // for each login, because another program renews it
			token, err := parse.File("the token file", path)
			if err != nil {
				return "", &kafkaread.LoginError{Problem: err.Error(), Fix: "write a valid token to the file"}
			}
			return strings.TrimSpace(token), nil
		}, err
	}
	if err != nil || endpoint.Scheme != "https" && endpoint.Scheme != "http" || endpoint.Host == "" {
		return nil, settingError(endpointKey, "must be the https URL of a token endpoint, or file:///PATH for a file that holds a token; or give the token in sasl.oauthbearer.token")
	}
	c := &clientCredentials{
		endpoint: endpoint,
		id:       cmp.Or(p.get("sasl.oauthbearer.client.credentials.client.id"), p.get("sasl.oauthbearer.client.id"), j.take("clientId", "oauth.client.id")),
		secret:   cmp.Or(p.get("sasl.oauthbearer.client.credentials.client.secret"), p.get("sasl.oauthbearer.client.secret"), j.take("clientSecret", "oauth.client.secret")),
		form:     url.Values{"grant_type": {"client_credentials"}},
	}
	if c.id == "" || c.secret == "" {
		return nil, settingError(endpointKey, "needs clientId and clientSecret in sasl.jaas.config, or sasl.oauthbearer.client.id and sasl.oauthbearer.client.secret")
	}
	if strings.EqualFold(p.get("sasl.oauthbearer.header.urlencode"), "true") {
		c.id, c.secret = url.QueryEscape(c.id), url.QueryEscape(c.secret)
	}
	if scope := cmp.Or(p.get("sasl.oauthbearer.scope"), j.take("scope", "oauth.scope")); scope != "" {
		c.form.Set("scope", scope)
	}
	cfg := &tls.Config{MinVersion: tls.VersionTLS12}
	j.take("ssl.truststore.type")
	if path := cmp.Or(p.get("https.ca.location"), j.take("ssl.truststore.location")); path != "" {
		cfg.RootCAs, err = readAuthorities("the token endpoint's CAs", path, j.take("ssl.truststore.password"))
	}
	c.client = &http.Client{
		Timeout: tokenTimeout, CheckRedirect: redirect.Check,
		Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: cfg, DisableKeepAlives: true},
	}
	return c.token, err
}

// clientCredentials gets tokens with OAuth's client credentials grant.
type clientCredentials struct {
	endpoint   *url.URL
	id, secret string
	form       url.Values
	client     *http.Client

	mu      sync.Mutex
	cached  string    // guarded by mu
	renewAt time.Time // guarded by mu
}

func (c *clientCredentials) token(ctx context.Context) (string, error) {
	c.mu.Lock()
	cached, renewAt := c.cached, c.renewAt
	c.mu.Unlock()
	if time.Now().Before(renewAt) {
		return cached, nil
	}
	token, lifetime, err := c.request(ctx)
	if err != nil {
		return "", &kafkaread.LoginError{
			Problem: fmt.Sprintf("get a token from %s: %v", c.endpoint.Host, err),
			Fix:     "check " + endpointKey + ", the client id, the client secret and the scope",
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cached, c.renewAt = token, time.Now().Add(lifetime/2)
	return token, nil
}

// errorCode matches the codes of RFC 6749. An endpoint's other text might repeat the secret.
var errorCode = regexp.MustCompile(`^(invalid|unauthorized|unsupported|access)_[a-z_]{1,20}$`)

func (c *clientCredentials) request(ctx context.Context) (token string, lifetime time.Duration, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.endpoint.String(), strings.NewReader(c.form.Encode()))
	if err != nil {
		return "", 0, errors.Unwrap(err) // without the URL, which may hold a secret
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	req.Header.Set("Accept", "application/json")
	req.SetBasicAuth(c.id, c.secret)
	res, err := c.client.Do(req)
	if err != nil {
		return "", 0, errors.Unwrap(err)
	}
	defer res.Body.Close()
	if moved := redirect.Describe(res); moved != "" {
		return "", 0, errors.New(moved)
	}
	var body struct {
		Token     string      `json:"access_token"`
		ExpiresIn json.Number `json:"expires_in"`
		Error     string      `json:"error"`
	}
	_ = json.NewDecoder(io.LimitReader(res.Body, tokenResponseMax)).Decode(&body) // any failure leaves it without a token
	if res.StatusCode != http.StatusOK || body.Token == "" {
		return "", 0, fmt.Errorf("the response has status %d and %s", res.StatusCode, cmp.Or(errorCode.FindString(body.Error), "no access_token"))
	}
	seconds, _ := body.ExpiresIn.Int64()
	return body.Token, cmp.Or(time.Duration(seconds)*time.Second, tokenLifeUnstated), nil
}
