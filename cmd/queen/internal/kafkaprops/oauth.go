package kafkaprops

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"queenmq/cmd/queen/internal/kafkaread"
	"queenmq/queen/parse"
	"queenmq/queen/redirect"
)

const (
	endpointKey = "sasl.oauthbearer.token.endpoint.url"

	tokenTimeout      = 10 * time.Second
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
	id := cmp.Or(p.get("sasl.oauthbearer.client.credentials.client.id"), p.get("sasl.oauthbearer.client.id"), j.take("clientId", "oauth.client.id"))
	secret := cmp.Or(p.get("sasl.oauthbearer.client.credentials.client.secret"), p.get("sasl.oauthbearer.client.secret"), j.take("clientSecret", "oauth.client.secret"))
	if id == "" || secret == "" {
		return nil, settingError(endpointKey, "needs clientId and clientSecret in sasl.jaas.config, or sasl.oauthbearer.client.id and sasl.oauthbearer.client.secret")
	}
	if strings.EqualFold(p.get("sasl.oauthbearer.header.urlencode"), "true") {
		id, secret = url.QueryEscape(id), url.QueryEscape(secret)
	}
	c := &clientCredentials{host: endpoint.Host, grant: clientcredentials.Config{
		TokenURL:  endpoint.String(),
		Scopes:    strings.Fields(cmp.Or(p.get("sasl.oauthbearer.scope"), j.take("scope", "oauth.scope"))),
		AuthStyle: oauth2.AuthStyleInHeader, // the default repeats a failed request in another style
	}}
	cfg := &tls.Config{MinVersion: tls.VersionTLS12}
	j.take("ssl.truststore.type")
	if path := cmp.Or(p.get("https.ca.location"), j.take("ssl.truststore.location")); path != "" {
		cfg.RootCAs, err = readAuthorities("the token endpoint's CAs", path, j.take("ssl.truststore.password"))
	}
	c.client = &http.Client{
		Timeout: tokenTimeout, CheckRedirect: redirect.Check,
		Transport: tokenTransport{id, secret, &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: cfg, DisableKeepAlives: true}},
	}
	return c.token, err
}

// tokenTransport exchanges tokens as Kafka's clients do. Package oauth2 alone would always
// percent-encode the id and the secret, and would parse JSON that is labeled text/plain as a form.
// It needs redirect.Check, because it adds the secret to every request.
type tokenTransport struct {
	id, secret string
	next       http.RoundTripper
}

func (t tokenTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	req = req.Clone(req.Context())
	req.SetBasicAuth(t.id, t.secret)
	req.Header.Set("Accept", "application/json")
	res, err := t.next.RoundTrip(req)
	if err == nil {
		res.Header.Set("Content-Type", "application/json")
	}
	return res, err
}

// clientCredentials gets tokens with OAuth's client credentials grant. It caches them itself,
// because an oauth2.TokenSource cannot take the context of each login.
type clientCredentials struct {
	host   string
	grant  clientcredentials.Config
	client *http.Client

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
	token, err := c.grant.Token(context.WithValue(ctx, oauth2.HTTPClient, c.client))
	if err != nil {
		return "", &kafkaread.LoginError{
			Problem: fmt.Sprintf("get a token from %s: %s", c.host, describeTokenError(err)),
			Fix:     "check " + endpointKey + ", the client id, the client secret and the scope",
		}
	}
	lifetime := tokenLifeUnstated
	if !token.Expiry.IsZero() {
		lifetime = time.Until(token.Expiry)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cached, c.renewAt = token.AccessToken, time.Now().Add(lifetime/2)
	return token.AccessToken, nil
}

// errorCode matches the codes of RFC 6749. An endpoint's other text might repeat the secret.
var errorCode = regexp.MustCompile(`^(invalid|unauthorized|unsupported|access)_[a-z_]{1,20}$`)

// describeTokenError replaces the text of an error of package oauth2, which may quote the URL or
// the response. Both can hold a secret.
func describeTokenError(err error) string {
	if refused, ok := errors.AsType[*oauth2.RetrieveError](err); ok {
		code := cmp.Or(errorCode.FindString(refused.ErrorCode), "no access_token")
		return cmp.Or(redirect.Describe(refused.Response), fmt.Sprintf("the response has status %d and %s", refused.Response.StatusCode, code))
	}
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return failed.Err.Error()
	}
	return "the response is incomplete, malformed or has no access_token"
}
