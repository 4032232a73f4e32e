//go:build release

package s3

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"golang.org/x/sync/errgroup"

	"queenmq/compat/testkit/poll"
	"queenmq/store/objects"
	"queenmq/store/objects/objectstest"
)

// startSeaweedFS runs a server on loopback with the bucket "queen" and returns its endpoint.
func startSeaweedFS(t testing.TB) (endpoint string) {
	t.Helper()
	running, endpoint := objectstest.StartSeaweedFS(t, accessKey, secretKey)
	s := open(t, "s3://queen", endpoint)
	await(running, t, func() error { return s.client.MakeBucket(running, "queen", minio.MakeBucketOptions{}) })
	await(running, t, func() error { return s.Put(running, "ready", make([]byte, 4096)) })
	return endpoint
}

// await polls until try succeeds.
func await(ctx context.Context, t testing.TB, try func() error) {
	t.Helper()
	if err := poll.Within(3*time.Minute).Retry(ctx, try); err != nil {
		t.Fatal(err)
	}
}

func TestSeaweedFS(t *testing.T) {
	t.Parallel()
	endpoint := startSeaweedFS(t)
	objectstest.Conformance(t, func(t *testing.T) objects.Store {
		t.Helper()
		return open(t, "s3://queen/a%20b+é/"+t.Name(), endpoint)
	})
	t.Run("a listing spans pages and skips other prefixes", func(t *testing.T) {
		for _, other := range []string{"s3://queen/paged/0500-nested", "s3://queen/paged2"} {
			check(t, open(t, other, endpoint).Put(t.Context(), "other", []byte("x")))
		}
		s := open(t, "s3://queen/paged", endpoint)
		var puts errgroup.Group
		puts.SetLimit(8)
		want := make([]string, 1005) // a page has up to 1,000 keys
		for i := range want {
			want[i] = fmt.Sprintf("%04d", i)
			puts.Go(func() error { return s.Put(t.Context(), want[i]) })
		}
		check(t, puts.Wait())
		if got, err := list(t.Context(), s); err != nil || !slices.Equal(got, want) {
			t.Errorf("listed %d objects, want %d: %v", len(got), len(want), err)
		}
	})
	t.Run("missing bucket", func(t *testing.T) {
		_, err := list(t.Context(), open(t, "s3://missing", endpoint))
		wantError(t, err, "bucket missing does not exist")
		if !errors.Is(err, objects.ErrNotFound) {
			t.Errorf("%v is not ErrNotFound", err)
		}
	})
	t.Run("wrong secret", func(t *testing.T) {
		s, err := Open("s3://queen", environment(endpoint, "wrong"))
		check(t, err)
		wantError(t, s.Put(t.Context(), "a", []byte("x")), "check the credentials")
	})
}
