//go:build release && linux

package limits

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"io"
	"net"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/internal/harness"
)

// topic has many partitions, so that naming it repeatedly asks for a large response.
const (
	topic      = "t"
	partitions = 100
)

// arrays returns the path of field names to each array of a struct.
func arrays(of reflect.Type) (paths [][]string) {
	if of.Kind() != reflect.Struct {
		return nil
	}
	for f := range of.Fields() {
		if f.IsExported() && f.Type.Kind() == reflect.Slice && f.Type.Elem().Kind() != reflect.Uint8 {
			paths = append(paths, []string{f.Name})
			for _, rest := range arrays(f.Type.Elem()) {
				paths = append(paths, append([]string{f.Name}, rest...))
			}
		}
	}
	return paths
}

// shape describes a request in which one array is repeated.
type shape struct {
	key, version int16
	path         []string
	id           [16]byte
	outerName    string // of the elements that enclose the array
}

// fill sets every name and id in v, and gives the array at path n equal elements.
func (s shape) fill(v reflect.Value, name string, path []string, n int) {
	switch p := v.Addr().Interface().(type) {
	case *string:
		*p = name
	case **string:
		*p = &name
	case *[16]byte:
		*p = s.id
	case *kmsg.ConfigResourceType:
		*p = kmsg.ConfigResourceTypeTopic
	case *kmsg.OffsetForLeaderEpochRequestTopicPartition:
		p.CurrentLeaderEpoch, p.LeaderEpoch = -1, -1 // needs no query
	case interface{ Default() }:
		p.Default()
		for f, field := range v.Fields() {
			switch {
			case len(path) == 0 || f.Name != path[0]:
				s.fill(field, name, nil, 0)
			case len(path) > 1:
				field.Set(reflect.MakeSlice(f.Type, 1, 1))
				s.fill(field.Index(0), s.outerName, path[1:], n)
			default:
				field.Set(reflect.MakeSlice(f.Type, n, n))
				for i := range n {
					s.fill(field.Index(i), topic, nil, 0)
				}
			}
		}
	}
}

func (s shape) encode(n int) (frame []byte, flexible bool) {
	req := kmsg.RequestForKey(s.key)
	s.fill(reflect.ValueOf(req).Elem(), topic, s.path, n)
	switch req := req.(type) {
	case *kmsg.ProduceRequest:
		req.Acks = -1 // so that there is a response
	case *kmsg.DeleteRecordsRequest:
		req.TimeoutMillis = 1000 // each element is a query
	}
	req.SetVersion(s.version)
	return kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)[4:], req.IsFlexible()
}

// frames returns requests of falling size, which are just within each frame limit and the limit on
// elements. It returns none if the version lacks the array.
func (s shape) frames() (frames []func() []byte) {
	one, flexible := s.encode(1)
	two, _ := s.encode(2)
	each, end := len(two)-len(one), 0
	if each == 0 {
		return nil
	}
	for one[end] == two[end] { // finds the last byte of the array's length
		end++
	}
	counts := []int{249_000, 99_000}
	for _, size := range []int{8 << 20, 2 << 20, 1 << 20, 64 << 10} {
		counts = append(counts, (size-len(one)-8)/each)
	}
	slices.Sort(counts)
	for _, n := range slices.Backward(counts) {
		before, length := one[:end], binary.AppendUvarint(nil, uint64(n+1))
		if !flexible {
			before, length = one[:end-3], binary.BigEndian.AppendUint32(nil, uint32(n))
		}
		frames = append(frames, func() []byte {
			body := slices.Concat(before, length, bytes.Repeat(one[end+1:][:each], n), one[end+1+each:])
			return append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...)
		})
	}
	return frames
}

// responds reports whether the broker sends a response, rather than close the connection.
func responds(ctx context.Context, t *testing.T, addr string, frame []byte) bool {
	t.Helper()
	c, err := (&net.Dialer{}).DialContext(ctx, "tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	var size uint32
	if _, err := c.Write(frame); err != nil || binary.Read(c, binary.BigEndian, &size) != nil {
		return false
	}
	_, err = io.CopyN(io.Discard, c, int64(size))
	return err == nil
}

func TestOversizedKafkaArraysLeaveTheBrokerRunning(t *testing.T) {
	t.Parallel()
	ctx, p := harness.Within(t, 15*time.Minute), cappedBroker(t)
	admin := kadm.NewClient(harness.Kafka(t, p))
	versions, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, harness.Kafka(t, p))
	if err != nil {
		t.Fatal(err)
	}
	id, deleted := kadm.TopicID{}, true
	var covered []string
	try := func(user string, s shape) {
		if deleted {
			created, _ := admin.CreateTopic(ctx, partitions, 1, nil, topic) // fails if it was not deleted after all
			id = cmp.Or(created.ID, id)
		}
		s.id, deleted = id, s.key == kmsg.DeleteTopics.Int16()
		frames, what := s.frames(), kmsg.NameForKey(s.key)+"."+strings.Join(s.path, ".")
		if len(frames) == 0 {
			return
		}
		covered = append(covered, what)
		// The largest request that is served costs the most.
		served := slices.ContainsFunc(frames, func(frame func() []byte) bool {
			ok := responds(ctx, t, p.Kafka, frame())
			if _, _, err := harness.Try(ctx, p, "GET", "/livez", nil); err != nil {
				t.Fatalf("after %s v%d from %s: %v", what, s.version, user, err)
			}
			return ok
		})
		if !served {
			t.Errorf("%s v%d from %s got no response at any size", what, s.version, user)
		}
	}
	asEachUser(ctx, t, p, func(user string) {
		for _, key := range versions.ApiKeys {
			for _, path := range arrays(reflect.TypeOf(kmsg.RequestForKey(key.ApiKey)).Elem()) {
				try(user, shape{key: key.ApiKey, version: key.MaxVersion, path: path, outerName: topic})
				if len(path) > 1 && user == superuser { // errors may quote a long name for each element; old versions have names, not ids
					try(user, shape{key: key.ApiKey, version: min(max(key.MinVersion, 3), key.MaxVersion), path: path, outerName: strings.Repeat("x", 30_000)})
				}
			}
		}
	})
	for _, want := range []string{"Fetch.Topics.Partitions", "DescribeConfigs.Resources", "DeleteGroups.Groups"} {
		if !slices.Contains(covered, want) {
			t.Errorf("%s is not among the generated arrays %q", want, covered)
		}
	}
}
