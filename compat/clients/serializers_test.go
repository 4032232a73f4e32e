//go:build clients

package clients

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"queenmq/compat/broker"
)

const (
	longID      = 100_000_000 // After an import, new ids have nine or ten digits.
	prefixBytes = 5           // the magic byte and the id
)

// A job asks a program to serialize Value, or to deserialize Payload and Header. A program reads a JSON
// array of jobs, runs each with a new registry client, and prints an array of their outcomes.
type job struct {
	Client, Topic        string
	URL, Password, Token string // The user is "app". A token replaces the password.
	// Mode is "register" for the default settings, "header" for the id in a header, "lookup" for
	// auto.register.schemas=false, "latest" for use.latest.version, or "read".
	Mode            string
	Format          sr.SchemaType
	Schema          sr.Schema
	Descriptors     []byte          // a FileDescriptorSet, for Protobuf
	Value           json.RawMessage `json:",omitempty"`
	Payload, Header []byte
	Ajv2020         bool // replaces KafkaJS's validator

	name, wantValue, wantError string
}

type outcome struct {
	Payload, Header []byte
	Value           any
	Error           string
}

type serializer struct {
	name    string
	prepare func(context.Context, kit) (argv, env []string, err error)
	headers bool // It supports ids in headers.
	derives bool // It derives Avro and JSON schemas from values, so it cannot look up a file.
}

var serializers = []serializer{
	{name: "confluent-python", prepare: pythonScript("confluent-serializers", "jobs.py"), headers: true},
	{name: "confluent-go", prepare: golang("registry-go"), headers: true, derives: true},
	{name: "confluent-js", prepare: node("registry-js"), headers: true, derives: true},
	{name: "kafkajs", prepare: node("registry-js")},
	{name: "franz-go", prepare: golang("registry-go")},
}

// registrySite is a broker whose registry requires a login.
type registrySite struct {
	*SecureBroker
	urls  [2]string
	kafka *kgo.Client
	kit   kit
}

func TestSerializersReadEachOther(t *testing.T) {
	site := startRegistrySite(t)
	site.registerFiles(t)
	var written []job
	for _, s := range serializers {
		written = append(written, site.run(t, s, s.writes(t))...)
	}
	site.passThroughKafka(t, written)
	for _, s := range serializers {
		t.Logf("%s read %d of %d records", s.name, len(site.run(t, s, s.reads(written))), len(written))
	}
}

func (s serializer) writes(t *testing.T) (jobs []job) {
	for _, f := range formats {
		add := func(mode, owner string, revision int, wantError string) {
			j := f.job(t, owner, revision)
			j.Mode, j.wantError, j.name = mode, wantError, fmt.Sprintf("%s, %s, revision %d", f.format, mode, revision)
			jobs = append(jobs, j)
		}
		add("register", s.name, original, "")
		add("register", s.name, compatible, "")
		add("register", s.name, incompatible, ".amount: the ")
		add("latest", "files", compatible, "")
		switch {
		case s.derives && f.format != sr.TypeProtobuf:
			add("lookup", s.name, original, "")
		case s.name == "kafkajs": // Its lookup leaves out the references.
			add("lookup", "files", original, "reference")
		default:
			add("lookup", "files", original, "")
		}
		if s.headers {
			add("header", s.name, compatible, "")
		}
	}
	return jobs
}

func (s serializer) reads(written []job) (jobs []job) {
	for _, j := range written {
		if j.Header != nil && !s.headers {
			continue
		}
		// KafkaJS neither writes nor parses Protobuf's message index. Correcting these bytes shows that nothing else differs.
		if j.Format == sr.TypeProtobuf && j.Client == "kafkajs" {
			j.Payload = slices.Concat(j.Payload[:prefixBytes], orderIndex, j.Payload[prefixBytes:])
		}
		if j.Format == sr.TypeProtobuf && s.name == "kafkajs" {
			j.Payload = slices.Concat(j.Payload[:prefixBytes], bytes.TrimPrefix(j.Payload[prefixBytes:], orderIndex))
		}
		j.name = fmt.Sprintf("reading %s (%s)", j.Client, j.name)
		j.Mode, j.wantValue, j.Value, j.Schema = "read", string(j.Value), nil, sr.Schema{}
		// Go derives schemas of the draft 2020-12, which KafkaJS's default validator does not know.
		if s.name == "kafkajs" && j.Topic == "orders-confluent-go-JSON" {
			byDefault := j
			byDefault.wantError, j.Ajv2020 = "draft/2020-12", true
			jobs = append(jobs, byDefault)
		}
		jobs = append(jobs, j)
	}
	return jobs
}

// run runs jobs in a new process, with each URL and login in turn. It returns those that succeeded, with their bytes.
func (site registrySite) run(t *testing.T, s serializer, jobs []job) (done []job) {
	for i := range jobs {
		jobs[i].Client, jobs[i].URL = s.name, site.urls[i%2]
		jobs[i].Password, jobs[i].Token = site.password, ""
		if i%4 >= 2 {
			jobs[i].Password, jobs[i].Token = "", site.token
		}
	}
	argv, env, err := s.prepare(t.Context(), site.kit)
	must(t, err)
	in, err := json.Marshal(jobs)
	must(t, err)
	cmd := exec.CommandContext(t.Context(), argv[0], argv[1:]...)
	cmd.Env, cmd.Stdin, cmd.Stderr = append(os.Environ(), env...), bytes.NewReader(in), t.Output()
	out, err := cmd.Output()
	var outcomes []outcome
	if err != nil || json.Unmarshal(out, &outcomes) != nil || len(outcomes) != len(jobs) {
		t.Fatalf("%s: %v\n%s", s.name, err, out)
	}
	for i, got := range outcomes {
		j := jobs[i]
		if err := j.check(got); err != nil {
			t.Errorf("%s: %s: %v", s.name, j.name, err)
		} else if got.Error != "" {
			t.Logf("%s: %s: expected: %s", s.name, j.name, got.Error)
		} else {
			j.Payload, j.Header = got.Payload, got.Header
			done = append(done, j)
		}
	}
	return done
}

func (j job) check(got outcome) error {
	switch {
	case got.Error != "" || j.wantError != "":
		if j.wantError == "" || !strings.Contains(got.Error, j.wantError) {
			return fmt.Errorf("the error is %q, want %q", got.Error, j.wantError)
		}
	case j.Mode == "read":
		if value, err := json.Marshal(got.Value); err != nil || string(value) != j.wantValue {
			return fmt.Errorf("the value is %s, want %s", value, j.wantValue)
		}
	case j.Mode == "header":
		if !bytes.HasPrefix(got.Header, []byte{1}) {
			return fmt.Errorf("the header %x has no GUID", got.Header)
		}
	case len(got.Payload) < prefixBytes || binary.BigEndian.Uint32(got.Payload[1:]) < longID:
		return fmt.Errorf("the payload %x has no id of nine or ten digits", got.Payload)
	}
	return nil
}

func startRegistrySite(t *testing.T) registrySite {
	program, err := broker.Build(t.Context(), t.TempDir())
	must(t, err)
	args := []string{"--http-addr=http://127.0.0.1:0", "--registry-addr=http://127.0.0.1:0"}
	b, err := StartSecure(t.Context(), broker.Config{Binary: program, DataDir: broker.TempDataDir(t), Args: args}, t.TempDir())
	must(t, err)
	t.Cleanup(func() { must(t, b.Stop(time.Minute)) })
	kafka, err := kgo.NewClient(b.Admin.KafkaOptions(kgo.SeedBrokers(b.Kafka), kgo.AllowAutoTopicCreation())...)
	must(t, err)
	t.Cleanup(kafka.Close)
	// The clients have only the permission of a producer.
	_, err = kadm.NewClient(kafka).CreateACLs(t.Context(), kadm.NewACLs().Allow("User:app").Topics("orders-").
		ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpWrite))
	must(t, err)
	_, root, _ := strings.Cut(b.Ready, " registry=")
	return registrySite{b, [2]string{"http://" + b.HTTP + "/registry", strings.Fields(root)[0]}, kafka, kit{source: ".", work: t.TempDir()}}
}

// registerFiles imports one schema to raise the ids, and registers the files as a CI step would.
func (site registrySite) registerFiles(t *testing.T) {
	admin, err := sr.NewClient(sr.URLs(site.urls[0]), sr.BasicAuth(site.Admin.User, site.Admin.Password))
	must(t, err)
	must(t, admin.SetMode(t.Context(), sr.ModeImport, "imported")[0].Err)
	_, err = admin.RegisterSchema(t.Context(), "imported", sr.Schema{Schema: `"int"`}, 1, 1)
	must(t, err)
	for _, f := range formats {
		_, err = admin.CreateSchema(t.Context(), f.reference.Subject, sr.Schema{Type: f.format, Schema: f.customer})
		must(t, err)
		for _, revision := range []int{original, compatible} {
			j := f.job(t, "files", revision)
			_, err = admin.CreateSchema(t.Context(), j.Topic+"-value", j.Schema)
			must(t, err)
		}
	}
}

// passThroughKafka produces the bytes of each job, and replaces them with those that a consumer receives.
func (site registrySite) passThroughKafka(t *testing.T, jobs []job) {
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	var records []*kgo.Record
	for i, j := range jobs {
		r := &kgo.Record{Topic: j.Topic, Key: binary.BigEndian.AppendUint32(nil, uint32(i)), Value: j.Payload}
		if j.Header != nil {
			r.Headers = []kgo.RecordHeader{{Key: "__value_schema_id", Value: j.Header}}
		}
		records = append(records, r)
		jobs[i].Payload, jobs[i].Header = nil, nil
		site.kafka.AddConsumeTopics(j.Topic)
	}
	must(t, site.kafka.ProduceSync(ctx, records...).FirstErr())
	for left := len(jobs); left > 0; {
		fetches := site.kafka.PollFetches(ctx)
		must(t, fetches.Err())
		for _, r := range fetches.Records() {
			j := &jobs[binary.BigEndian.Uint32(r.Key)]
			j.Payload = r.Value
			for _, header := range r.Headers {
				j.Header = header.Value
			}
			left--
		}
	}
}
