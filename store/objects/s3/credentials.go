package s3

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

const (
	credentialsTimeout = 5 * time.Second
	redirectsMax       = 10
)

var errNoCredentials = errors.New("no AWS credentials found; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or use a profile or an IAM role")

// newCredentials consults no other source if the environment has a key.
func newCredentials(getenv func(string) string) (*credentials.Credentials, error) {
	// Secrets that come from files often end with a newline.
	value := func(name string) string { return strings.TrimSpace(getenv(name)) }
	id, secret := value("AWS_ACCESS_KEY_ID"), value("AWS_SECRET_ACCESS_KEY")
	switch {
	case id != "" && secret != "":
		return credentials.NewStaticV4(id, secret, value("AWS_SESSION_TOKEN")), nil
	case id != "" || secret != "":
		return nil, errors.New("set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or neither")
	}
	sources := []credentials.Provider{&credentials.FileAWSCredentials{}}
	// IAM uses the instance metadata service only if none of these is set.
	role := value("AWS_WEB_IDENTITY_TOKEN_FILE") + value("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI") + value("AWS_CONTAINER_CREDENTIALS_FULL_URI")
	if role != "" || !strings.EqualFold(value("AWS_EC2_METADATA_DISABLED"), "true") {
		sources = append(sources, &credentials.IAM{Client: &http.Client{Timeout: credentialsTimeout, CheckRedirect: checkRedirect}})
	}
	return credentials.New(&renewer{source: &chain{sources: sources}}), nil
}

// checkRedirect keeps a request for credentials at its origin, because its headers or its body hold a token.
func checkRedirect(next *http.Request, via []*http.Request) error {
	status, from := next.Response.StatusCode, via[0].URL
	keepsBody := status == http.StatusTemporaryRedirect || status == http.StatusPermanentRedirect
	if keepsBody && next.URL.Scheme == from.Scheme && next.URL.Host == from.Host && len(via) < redirectsMax {
		return nil
	}
	return redirectError(status, next.URL)
}

// chain uses the first source that has credentials. Unlike credentials.Chain, it reports
// why the sources failed instead of continuing anonymously.
type chain struct {
	sources []credentials.Provider
	current credentials.Provider // renewer makes one call at a time
}

func (c *chain) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	failure := errNoCredentials
	for _, source := range c.sources {
		value, err := source.RetrieveWithCredContext(cc)
		if err != nil {
			failure = fmt.Errorf("%w (%w)", failure, err)
		} else if value.AccessKeyID != "" {
			c.current = source
			return value, nil
		}
	}
	return credentials.Value{}, failure
}

func (c *chain) Retrieve() (credentials.Value, error) { return c.RetrieveWithCredContext(nil) }

func (c *chain) IsExpired() bool { return c.current == nil || c.current.IsExpired() }
