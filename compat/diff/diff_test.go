//go:build clients

package diff

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/internal/suite"
	"queenmq/compat/kafkanode"
)

// expected lists the intended differences, which docs/contributing/kafka-differences.md describes.
const expected = "../expect/diff.txt"

// Queen and Apache Kafka must give the same responses to the same requests, field by field, except
// for the differences in expect/diff.txt. An entry that no longer matches also fails the test,
// which keeps the list current.
func TestAnswersAreThoseOfApacheKafka(t *testing.T) {
	t.Parallel()
	ours, theirs := asShipped(t), apacheKafka(t)
	served := commonVersions(t, ours, theirs)
	used := map[string]bool{}
	lines := expectations(t)
	for _, c := range conversations {
		t.Run(c.name, func(t *testing.T) {
			us, them := converse(t, ours, served, c), converse(t, theirs, served, c)
			answers := 0
			for i := range max(len(us), len(them)) {
				if i >= len(us) || i >= len(them) || us[i].label != them[i].label {
					t.Fatalf("the conversation took another course at step %d of %d and %d", i, len(us), len(them))
				}
				answers++
				for _, d := range differences(us[i], them[i]) {
					line := c.name + "/" + us[i].label + " " + d
					if e := match(lines, line); e != "" {
						used[e] = true
						continue
					}
					t.Errorf("%s", line)
				}
			}
			t.Logf("%d answers", answers)
		})
	}
	if t.Failed() {
		return
	}
	for _, e := range lines {
		if !used[e] {
			t.Errorf("%s: this difference is no more, take it out: %s", expected, e)
		}
	}
}

// asShipped returns the first address in COMPAT_SEEDS, or starts a Queen broker with default
// settings. The shared broker has other settings, which would show in its responses.
func asShipped(t *testing.T) string {
	t.Helper()
	if os.Getenv("COMPAT_SEEDS") != "" {
		return harness.Seeds(t)[0]
	}
	return harness.Start(t, broker.Config{DataDir: broker.TempDataDir(t)}).Kafka
}

// apacheKafka returns COMPAT_KAFKA, or starts an Apache Kafka node.
func apacheKafka(t *testing.T) string {
	t.Helper()
	if addr := os.Getenv("COMPAT_KAFKA"); addr != "" {
		return addr
	}
	n, err := kafkanode.Start(t.Context(), kafkanode.Config{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := n.Stop(); err != nil {
			t.Error(err)
		}
	})
	return n.Addr
}

func expectations(t *testing.T) []string {
	t.Helper()
	b, err := os.ReadFile(expected)
	if err != nil {
		t.Fatal(err)
	}
	return slices.DeleteFunc(strings.Split(strings.TrimSpace(string(b)), "\n"), func(line string) bool {
		return line == "" || strings.HasPrefix(line, "#")
	})
}

// match returns the line that matches a difference, or "". A line has one glob pattern for each
// word of the difference. A star also matches slashes.
func match(lines []string, difference string) string {
	words := strings.Fields(difference)
	flat := func(s string) string { return strings.NewReplacer("/", "\x00", "[", "(", "]", ")").Replace(s) }
	for _, line := range lines {
		patterns := strings.Fields(line)
		if len(patterns) != len(words) {
			continue
		}
		ok := true
		for i, p := range patterns {
			hit, err := path.Match(flat(p), flat(words[i]))
			ok = ok && hit && err == nil
		}
		if ok {
			return line
		}
	}
	return ""
}

// conversation is a sequence of requests to one broker.
type conversation struct {
	name string
	run  func(s *side)
}

// conversations cover the APIs that both brokers serve. Valid requests are sent in every version,
// and invalid ones in the oldest and the newest.
var conversations = []conversation{
	{"metadata", diffMetadata},
	{"topics", diffTopics},
	{"produce", diffProduce},
	{"idempotence", diffIdempotence},
	{"fetch", diffFetch},
	{"offsets", diffOffsets},
	{"groups", diffGroups},
	{"commits", diffCommits},
	{"consumer-groups", diffConsumerGroups},
	{"configs", diffConfigs},
	{"partitions", diffPartitions},
	{"inspection", diffInspection},
	{"end-txn", diffEndTxn},
	{"transactions", diffTransactionErrors},
	{"transaction-admin", diffTransactionAdmin},
	{"share-groups", diffShareGroups},
	{"share-fetch", diffShareFetch},
}

// side runs a conversation against one of the two brokers and records its responses.
type side struct {
	*suite.T
	w       *suite.Wire
	served  map[int16]suite.VersionRange
	answers []answerSeen
	topics  map[[16]byte]string // id → name
	members map[string]string   // id → label
	version int16               // version of the request being built
}

// answerSeen is a response, flattened to a map from field path to normalized value.
type answerSeen struct {
	label  string
	fields map[string]string
}

func converse(t *testing.T, addr string, served map[int16]suite.VersionRange, c conversation) []answerSeen {
	t.Helper()
	var s *side
	harness.OnAddr(t, addr, 3*time.Minute, func(_ context.Context, k *suite.T) {
		s = &side{T: k, served: served, topics: map[[16]byte]string{}, members: map[string]string{}}
		s.w = k.Dial()
		s.ready()
		c.run(s)
	})
	return s.answers
}

// ready waits until the broker coordinates groups and issues producer ids. A broker that has just
// started returns retriable errors for both.
func (s *side) ready() {
	loading := func(code int16) bool {
		return code == kerr.CoordinatorLoadInProgress.Code || code == kerr.CoordinatorNotAvailable.Code || code == kerr.NotCoordinator.Code
	}
	await := func(what string, ask func() int16) {
		for loading(ask()) {
			if !s.Pause(50 * time.Millisecond) {
				s.Fatalf("%s is not to be had", what)
			}
		}
	}
	await("a producer id", func() int16 {
		return suite.Ask[*kmsg.InitProducerIDResponse](s.w, kmsg.NewPtrInitProducerIDRequest(), 0).ErrorCode
	})
	for i := range 32 { // more groups than Kafka's offsets topic has partitions
		group := fmt.Sprint("diff-ready-", i)
		s.Coordinator(group)
		await("a coordinator", func() int16 {
			req := kmsg.NewPtrHeartbeatRequest()
			req.Group, req.MemberID = group, "nobody"
			return suite.Ask[*kmsg.HeartbeatResponse](s.w, req, 0).ErrorCode
		})
	}
}

// commonVersions returns the versions that all the brokers advertise and that kmsg supports.
func commonVersions(t *testing.T, addrs ...string) map[int16]suite.VersionRange {
	t.Helper()
	var all map[int16]suite.VersionRange
	for _, addr := range addrs {
		harness.OnAddr(t, addr, 90*time.Second, func(_ context.Context, k *suite.T) {
			these := maps.Clone(k.Versions())
			for key, v := range all {
				o, ok := these[key]
				if !ok {
					delete(all, key)
					continue
				}
				all[key] = suite.VersionRange{Min: max(v.Min, o.Min), Max: min(v.Max, o.Max)}
			}
			if all == nil {
				all = these
			}
		})
	}
	for key, v := range all {
		req := kmsg.RequestForKey(key)
		if req == nil {
			delete(all, key)
			continue
		}
		v.Max = min(v.Max, req.MaxVersion())
		if key == kmsg.Produce.Int16() {
			v.Min = 3 // older versions are advertised but not served
		}
		all[key] = v
	}
	return all
}

// each sends the request from f in every version that both brokers serve.
func (s *side) each(label string, f func() kmsg.Request) {
	r, ok := s.served[f().Key()]
	if !ok {
		s.Fatalf("%s is not served by both", kmsg.NameForKey(f().Key()))
	}
	for v := r.Min; v <= r.Max; v++ {
		s.version = v
		s.ask(label, v, f())
	}
}

// ends is like each, but uses only the oldest and the newest version.
func (s *side) ends(label string, f func() kmsg.Request) {
	r, ok := s.served[f().Key()]
	if !ok {
		s.Fatalf("%s is not served by both", kmsg.NameForKey(f().Key()))
	}
	for _, v := range slices.Compact([]int16{r.Min, r.Max}) {
		s.version = v
		s.ask(label, v, f())
	}
}

// last sends a request once, in the newest version.
func (s *side) last(label string, req kmsg.Request) kmsg.Response {
	return s.ask(label, s.served[req.Key()].Max, req)
}

// ask sends a request and records the response. A closed connection or a missing response is
// recorded too.
func (s *side) ask(label string, version int16, req kmsg.Request) kmsg.Response {
	corr := s.w.Send(req, version)
	label = fmt.Sprintf("%s:%s-v%d", label, kmsg.NameForKey(req.Key()), version)
	s.Must(s.w.Conn.SetReadDeadline(time.Now().Add(20*time.Second)), "set a deadline")
	got, err := s.w.Read()
	if err != nil {
		how := "closed"
		if errors.Is(err, os.ErrDeadlineExceeded) {
			how = "silent"
		}
		s.answers = append(s.answers, answerSeen{label, map[string]string{"connection": how}})
		s.w = s.Dial()
		return nil
	}
	if got.Corr != corr {
		s.Fatalf("%s: the answer is to another request", label)
	}
	resp, err := suite.Decode(got.Body, req)
	s.Must(err, "decode "+label)
	fields := map[string]string{}
	s.walk(reflect.ValueOf(resp).Elem(), "", fields)
	s.answers = append(s.answers, answerSeen{label, fields})
	return resp
}

// identity lists the fields that identify an element of a list.
var identity = []string{"Topic", "Name", "Group", "Partition", "ApiKey", "ResourceName", "Key", "MemberID", "InstanceID", "TopicID", "Index"}

// walk flattens a response into out, omitting or normalizing broker-specific values.
func (s *side) walk(v reflect.Value, at string, out map[string]string) {
	switch v.Kind() {
	case reflect.Pointer:
		if v.IsNil() {
			out[at] = "null"
			return
		}
		s.walk(v.Elem(), at, out)
	case reflect.Struct:
		for i := range v.NumField() {
			f := v.Type().Field(i)
			if f.Name == "Version" || f.Name == "UnknownTags" || f.Name == "ThrottleMillis" {
				continue
			}
			name := at + "." + f.Name
			if said, ok := s.plain(f.Name, v.Field(i)); ok {
				out[name] = said
			} else {
				s.walk(v.Field(i), name, out)
			}
		}
	case reflect.Slice:
		if v.IsNil() {
			out[at+"#"] = "null"
			return
		}
		out[at+"#"] = fmt.Sprint(v.Len())
		for i := range v.Len() {
			key := fmt.Sprint(i)
			if e := v.Index(i); e.Kind() == reflect.Struct {
				for _, name := range identity {
					if f := e.FieldByName(name); f.IsValid() {
						if said, ok := s.plain(name, f); ok && said != "null" && said != `""` {
							key = said
							break
						}
					}
				}
			}
			name := fmt.Sprintf("%s(%s)", at, key)
			for n := 2; seen(out, name); n++ {
				name = fmt.Sprintf("%s(%s#%d)", at, key, n)
			}
			s.walk(v.Index(i), name, out)
		}
	default:
		said, _ := s.plain("", v)
		out[at] = said
	}
}

func seen(out map[string]string, prefix string) bool {
	for k := range out {
		if strings.HasPrefix(k, prefix+".") || k == prefix {
			return true
		}
	}
	return false
}

// plain returns a field's value in a broker-independent form. Ids, addresses, times and
// human-readable messages become placeholders. It returns false for a field that walk must descend
// into.
func (s *side) plain(name string, v reflect.Value) (string, bool) {
	if v.Kind() == reflect.Pointer {
		if v.IsNil() {
			return "null", true
		}
		if v.Elem().Kind() == reflect.Struct {
			return "", false
		}
		return s.plain(name, v.Elem())
	}
	if id, ok := v.Interface().([16]byte); ok {
		return s.topicName(id), true
	}
	switch v.Kind() {
	case reflect.Struct:
		return "", false
	case reflect.Slice:
		if b, ok := v.Interface().([]byte); ok {
			return s.bytes(name, b), true
		}
		if e := v.Type().Elem(); e.Kind() == reflect.Struct || e.Kind() == reflect.Pointer {
			return "", false
		}
		if name == "Replicas" || name == "ISR" {
			return fmt.Sprintf("%d-brokers", v.Len()), true
		}
		if v.IsNil() {
			return "null", true
		}
		return strings.ReplaceAll(fmt.Sprintf("%d:%v", v.Len(), v.Interface()), " ", ","), true
	case reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return s.number(name, v.Int()), true
	case reflect.String:
		return s.text(name, v.String()), true
	}
	return fmt.Sprint(v.Interface()), true
}

func (s *side) topicName(id [16]byte) string {
	switch name, ok := s.topics[id]; {
	case ok:
		return "id-of-" + name
	case id == [16]byte{}:
		return "no-id"
	}
	return "some-id"
}

func (s *side) number(name string, n int64) string {
	switch name {
	case "NodeID", "ControllerID", "Leader", "LeaderID", "BrokerID":
		if n >= 0 {
			return "a-broker"
		}
	case "LeaderEpoch", "CurrentLeaderEpoch":
		if n >= 0 {
			return "an-epoch"
		}
	case "ProducerID":
		if n >= 0 {
			return "one"
		}
	case "SessionID", "LogAppendTime", "Port", "StartTimestamp":
		if n > 0 {
			return "one"
		}
	}
	return fmt.Sprint(n)
}

func (s *side) text(name, text string) string {
	switch name {
	case "ErrorMessage", "AcknowledgeErrorMessage", "Documentation":
		if text == "" {
			return "null" // treat an empty message as null
		}
		return "text"
	case "ClusterID", "Host":
		if text != "" {
			return "one"
		}
	case "MemberID", "LeaderID", "Leader":
		if label, ok := s.members[text]; ok {
			return label
		}
		if text != "" {
			return "a-member"
		}
	}
	if label, ok := s.members[text]; ok {
		return label
	}
	return strings.ReplaceAll(fmt.Sprintf("%q", text), " ", "_")
}

// bytes formats a byte field. It zeroes the leader epoch of record batches, which differs between
// the brokers.
func (s *side) bytes(name string, b []byte) string {
	if b == nil {
		return "null"
	}
	if name == "RecordBatches" || name == "Records" {
		b = slices.Clone(b)
		for rest := b; len(rest) > 16; {
			n := 12 + int(binary.BigEndian.Uint32(rest[8:]))
			clear(rest[12:16])
			if n > len(rest) {
				break
			}
			rest = rest[n:]
		}
	}
	if len(b) > 32 {
		return fmt.Sprintf("%d-bytes-%x…", len(b), crcOf(b))
	}
	return fmt.Sprintf("%d-bytes-%x", len(b), b)
}

// differences returns a sorted line `PATH ours=… kafka=…` for each field that differs.
func differences(us, them answerSeen) []string {
	all := maps.Clone(us.fields)
	maps.Copy(all, them.fields)
	said := func(a answerSeen, k string) string {
		if v, ok := a.fields[k]; ok {
			if v == "" {
				return "empty"
			}
			return v
		}
		return "absent"
	}
	var out []string
	for _, k := range slices.Sorted(maps.Keys(all)) {
		if a, b := said(us, k), said(them, k); a != b {
			out = append(out, fmt.Sprintf("%s ours=%s kafka=%s", k, a, b))
		}
	}
	return out
}
