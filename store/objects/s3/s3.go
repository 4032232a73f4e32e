// Package s3 keeps objects in an S3-compatible bucket. Call [Open] with a URL of the form
//
//	s3://BUCKET/PREFIX?endpoint=https://HOST:PORT&region=REGION&path-style=true
//
// Only the bucket is required. The release check tests the package against SeaweedFS.
package s3

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"queenmq/store/objects"
)

// Store implements [objects.Store].
type Store struct {
	location
	client  minio.Core    // makes one attempt; see retry
	lister  *minio.Client // retries each page by itself
	timeout time.Duration // of an attempt without progress
}

// Open validates a URL and returns its store, without using the network. getenv, usually
// [os.Getenv], supplies the AWS_* variables for keys, region and endpoint. Without keys, the
// store uses the process's AWS profile or IAM role.
func Open(storeURL string, getenv func(string) string) (*Store, error) {
	l, err := parseLocation(storeURL, getenv)
	if err != nil {
		return nil, err
	}
	creds, err := newCredentials(getenv)
	if err != nil {
		return nil, err
	}
	secure := l.endpoint.Scheme == "https"
	transport, err := minio.DefaultTransport(secure)
	if err != nil {
		return nil, err
	}
	transport.MaxIdleConnsPerHost = transport.MaxIdleConns // there is only one host
	newClient := func(attempts int) (*minio.Client, error) {
		client, err := minio.New(l.endpoint.Host, &minio.Options{
			Creds: creds, Secure: secure, Transport: notFoundChecker{transport}, Region: l.region, BucketLookup: l.lookup, MaxRetries: attempts,
		})
		if err != nil {
			return nil, fmt.Errorf("endpoint: %w", err)
		}
		client.SetS3EnableDualstack(false) // use the same host names as the AWS tools
		return client, nil
	}
	s := &Store{location: l, timeout: attemptTimeout}
	s.client.Client, err = newClient(1)
	if err != nil {
		return nil, err
	}
	s.lister, err = newClient(attemptsMax)
	if err != nil {
		return nil, err
	}
	return s, nil
}

// String omits the parameters, because brokers may reach one bucket by different routes.
func (s *Store) String() string {
	return (&url.URL{Scheme: "s3", Host: s.bucket, Path: strings.TrimSuffix(s.prefix, "/")}).String()
}

// Put uses a single request, so a crash leaves no multipart upload behind. Content-MD5 makes
// the server reject a damaged body; more servers support it than the newer checksums.
func (s *Store) Put(ctx context.Context, name string, data ...[]byte) error {
	size, hash := 0, md5.New()
	for _, piece := range data {
		size += len(piece)
		hash.Write(piece)
	}
	digest := base64.StdEncoding.EncodeToString(hash.Sum(nil))
	return s.retry(ctx, name, size, func(ctx context.Context, key string) error {
		body := &requestBody{rest: slices.Clone(data)}
		defer body.detach()
		_, err := s.client.PutObject(ctx, s.bucket, key, withProgress(ctx, body), int64(size), digest, "", minio.PutObjectOptions{DisableContentSha256: true})
		return err
	})
}

// ReadAt implements [objects.Store] with a range request.
func (s *Store) ReadAt(ctx context.Context, name string, p []byte, position int64) error {
	end := position + int64(len(p))
	var options minio.GetObjectOptions
	if err := options.SetRange(position, end-1); err != nil {
		return s.explain(name, err)
	}
	return s.retry(ctx, name, 0, func(ctx context.Context, key string) error {
		body, info, header, err := s.client.GetObject(ctx, s.bucket, key, options)
		if err != nil {
			return err
		}
		defer body.Close()
		first, last, size := int64(0), info.Size-1, info.Size // without Content-Range, the whole object
		if returned := header.Get("Content-Range"); returned != "" {
			if _, err := fmt.Sscanf(returned, "bytes %d-%d/%d", &first, &last, &size); err != nil {
				return errWrongRange
			}
		}
		switch {
		case size >= 0 && size < end: // S3 shortens the range without an error
			return objects.ErrTruncated
		case first != position || last < end-1:
			return errWrongRange
		}
		_, err = io.ReadFull(withProgress(ctx, body), p)
		return err
	})
}

// Size implements [objects.Store].
func (s *Store) Size(ctx context.Context, name string) (size int64, err error) {
	err = s.retry(ctx, name, 0, func(ctx context.Context, key string) error {
		info, err := s.client.StatObject(ctx, s.bucket, key, minio.StatObjectOptions{})
		size = info.Size
		if response, _ := errors.AsType[minio.ErrorResponse](err); response.StatusCode == http.StatusNotFound {
			// The response to HEAD has no body, so only GET shows whether S3 sent it.
			var body io.ReadCloser
			body, info, _, err = s.client.GetObject(ctx, s.bucket, key, minio.GetObjectOptions{})
			if err == nil {
				size, err = info.Size, body.Close()
			}
		}
		return err
	})
	return size, err
}

// Delete implements [objects.Store].
func (s *Store) Delete(ctx context.Context, name string) error {
	return s.retry(ctx, name, 0, func(ctx context.Context, key string) error {
		err := s.client.RemoveObject(ctx, s.bucket, key, minio.RemoveObjectOptions{})
		if response, _ := errors.AsType[minio.ErrorResponse](err); response.Code == "NoSuchKey" {
			return nil // S3 itself reports success
		}
		return err
	})
}

// List implements [objects.Store]. It skips nested prefixes and keys with invalid names.
func (s *Store) List(ctx context.Context) iter.Seq2[objects.Info, error] {
	return func(yield func(objects.Info, error) bool) {
		for object := range s.lister.ListObjectsIter(ctx, s.bucket, minio.ListObjectsOptions{Prefix: s.prefix, FetchOwner: new(false)}) {
			if object.Err != nil {
				yield(objects.Info{}, s.explain("", object.Err))
				return
			}
			name, ok := strings.CutPrefix(object.Key, s.prefix)
			if ok && objects.CheckName(name) == nil && !yield(objects.Info{Name: name, Size: object.Size}, nil) {
				return
			}
		}
		if err := ctx.Err(); err != nil { // the library ends a canceled listing as if it were complete
			yield(objects.Info{}, s.explain("", err))
		}
	}
}
