package s3

import (
	"errors"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

// role issues numbered keys for an hour, and asks for renewal after 48 minutes. Each attempt waits for its outcome.
type role struct {
	credentials.Expiry
	outcomes chan error
	issued   int
}

func (r *role) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	if err := <-r.outcomes; err != nil {
		return credentials.Value{}, err
	}
	r.issued++
	expires := time.Now().Add(time.Hour)
	r.SetExpiration(expires, credentials.DefaultExpiryWindow)
	return credentials.Value{AccessKeyID: strconv.Itoa(r.issued), Expiration: expires}, nil
}

func (r *role) Retrieve() (credentials.Value, error) { return r.RetrieveWithCredContext(nil) }

func TestValidKeysOutlastAFailingRenewal(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		source, outage := &role{outcomes: make(chan error, 1)}, errors.New("the service is down")
		keys := credentials.New(&renewer{source: &chain{sources: []credentials.Provider{source}}})
		want := func(id string, failure error) {
			t.Helper()
			got, err := keys.GetWithContext(nil)
			if got.AccessKeyID != id || !errors.Is(err, failure) {
				t.Fatalf("got key %q and %v, want %q and %v", got.AccessKeyID, err, id, failure)
			}
			synctest.Wait()
		}
		end := func(outcome error) {
			source.outcomes <- outcome
			synctest.Wait()
		}
		end(nil)
		want("1", nil)

		<-time.After(50 * time.Minute)
		want("1", nil) // the attempt hangs
		want("1", nil)
		end(outage)
		want("1", nil)
		end(nil)
		want("1", nil) // no attempt during the pause
		<-time.After(renewalPause)
		want("1", nil)
		want("2", nil)

		<-time.After(time.Hour)
		end(outage)
		want("", outage)
		end(nil)
		want("3", nil)
	})
}
