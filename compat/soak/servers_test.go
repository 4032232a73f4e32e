//go:build soak

package soak

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/testkit/poll"
	"queenmq/store/objects/objectstest"
	"queenmq/store/storetest"
)

// servers is all that the load and the sampler know about the cluster.
type servers struct {
	databaseURL string // of a role that may read and update the schema queen
	brokers     []node
	s3          *minio.Client
	bucket      string
}

type node struct {
	kafka, http, debug string // host:port; debug is --debug-addr
	pid                int
}

// brokerFlags shorten every expiry that has a flag, and shrink the disk cache so that it fills.
var brokerFlags = []string{
	"--offsets-retention=2m", "--local-retention=30s", "--merge-after=10s", "--object-delete-delay=1m",
	"--object-erase-after=4m", "--direct-min-bytes=16KiB", "--read-cache-mb=16",
}

var debugURL = regexp.MustCompile(`http://(\S+)/debug/pprof/`)

// startDatabase starts PostgreSQL with default autovacuum settings. Its counters wrap around after
// the given numbers of values.
func startDatabase(t *testing.T, left storetest.Counters) *storetest.Server {
	pg := storetest.NewServerOnDisk(t)
	pg.ApproachWraparound(t, left)
	return pg
}

// startServers starts SeaweedFS and two brokers.
func startServers(t *testing.T, databaseURL string) servers {
	const accessKey, secretKey = "soak", "soak-secret"
	running, endpoint := objectstest.StartSeaweedFS(t, accessKey, secretKey)
	s3, err := minio.New(strings.TrimPrefix(endpoint, "http://"), &minio.Options{Creds: credentials.NewStaticV4(accessKey, secretKey, "")})
	must(t, err)
	s := servers{databaseURL: databaseURL, s3: s3, bucket: "queen"}
	must(t, poll.Within(3*time.Minute).Retry(running, func() error { return s3.MakeBucket(running, s.bucket, minio.MakeBucketOptions{}) }))
	must(t, poll.Within(3*time.Minute).Retry(running, func() error {
		_, err := s3.PutObject(running, s.bucket, "ready", strings.NewReader(padding(4096)), 4096, minio.PutObjectOptions{})
		return err
	}))
	for range 2 {
		p := harness.Start(t, broker.Config{
			DataDir: broker.TempDataDir(t), DatabaseURL: databaseURL,
			Args: append([]string{"--debug-addr=127.0.0.1:0", fmt.Sprintf("--object-store=s3://%s/log?endpoint=%s", s.bucket, endpoint)}, brokerFlags...),
			Env:  []string{"AWS_ACCESS_KEY_ID=" + accessKey, "AWS_SECRET_ACCESS_KEY=" + secretKey, "AWS_SESSION_TOKEN=", "AWS_REGION=", "AWS_DEFAULT_REGION="},
			Log:  logLines{t},
		})
		var debug []string
		must(t, poll.Within(time.Minute).Retry(t.Context(), func() error {
			debug = debugURL.FindStringSubmatch(p.Log())
			if debug == nil {
				return errors.New("the broker does not log the address of its profiles")
			}
			return nil
		}))
		s.brokers = append(s.brokers, node{p.Kafka, p.HTTP, debug[1], p.PID()})
	}
	return s
}

// logLines shows a broker's warnings, its errors and the address of its profiles.
type logLines struct{ t *testing.T }

func (l logLines) Write(b []byte) (int, error) {
	for line := range strings.Lines(string(b)) {
		if strings.Contains(line, "WARN") || strings.Contains(line, "ERROR") || strings.Contains(line, "pprof") {
			l.t.Log(strings.TrimSpace(line))
		}
	}
	return len(b), nil
}
