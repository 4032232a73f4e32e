//go:build long

package chaos

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"queenmq/compat/internal/harness"
)

const mirrorPartitions = 3

// mirroring copies a transactional topic and a group with two processes of queen mirror, which are
// killed all the time. The source has no faults. It is COMPAT_SEEDS, or else a broker of its own.
type mirroring struct {
	*scenario
	name    string   // of the topic and the group
	from    []string // the source's seeds
	source  *kgo.Client
	running [2]atomic.Pointer[exec.Cmd]
	kills   atomic.Int64
	refused atomic.Int64
	next    int           // numbers the source's records
	sent    []*kgo.Record // to the source since the copy has had an id source

	mu        sync.Mutex // guards the fields below
	committed map[string]string
	read      map[string]string // by a consumer of the copy; both map partition/offset to the value
	offsets   kadm.Offsets      // the group's, on the source
}

func startMirroring(s *scenario) workload {
	m := &mirroring{
		scenario: s, name: fmt.Sprint("mirrored-", s.seed), from: harness.Seeds(s.T),
		committed: map[string]string{}, read: map[string]string{},
	}
	var err error
	m.source, err = kgo.NewClient(kgo.SeedBrokers(m.from...), kgo.WithContext(s.ctx), kgo.MetadataMinAge(250*time.Millisecond),
		kgo.TransactionalID(m.name), kgo.TransactionTimeout(5*time.Minute),
		kgo.DefaultProduceTopic(m.name), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(-1))
	s.must(err)
	s.Cleanup(m.source.Close)
	_, err = kadm.NewClient(m.source).CreateTopic(s.ctx, mirrorPartitions, 1, nil, m.name)
	s.must(err, m.transact(s.random()), m.once("run", "--once"), m.deduplicate())
	s.write(100*time.Millisecond, m.transact)
	s.write(200*time.Millisecond, m.intrude)
	for i := range m.running {
		// On a slow machine a mirror needs longer to start, so a run that copied nothing extends the next.
		var extra time.Duration
		s.write(time.Second, func(r *rand.Rand) error {
			before := m.progress()
			err := m.runUntilKilled(i, time.Second+extra+time.Duration(r.Int64N(int64(4*m.longest))))
			extra = 2*extra + time.Second
			if m.progress() > before {
				extra /= 4
			}
			return err
		})
	}
	consumer := s.kafka(kgo.ConsumeTopics(m.name), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	s.consume(20*time.Millisecond, func(*rand.Rand) error { return m.poll(consumer) })
	freeze := Fault{"SIGSTOP a mirror", func(ctx context.Context, r *rand.Rand) error {
		if cmd := m.running[r.IntN(len(m.running))].Load(); cmd != nil {
			_ = cmd.Process.Signal(syscall.SIGSTOP) // it may just have been killed
			s.outlast(ctx, r)
			_ = cmd.Process.Signal(syscall.SIGCONT)
		}
		return nil
	}}
	return workload{check: m.check, faults: []Fault{freeze}, progress: m.progress}
}

func (m *mirroring) progress() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.read)
}

// transact commits or aborts a transaction on the source, and moves the group behind a committed one.
func (m *mirroring) transact(r *rand.Rand) error {
	var records []*kgo.Record
	for range 1 + r.IntN(20) {
		m.next++
		records = append(records, &kgo.Record{Partition: r.Int32N(mirrorPartitions), Value: fmt.Append(nil, m.next), Headers: idHeader(fmt.Sprint("id-", m.next))})
	}
	m.sent = append(m.sent, records...)
	commit := r.IntN(3) > 0
	err := errors.Join(m.source.BeginTransaction(), m.source.ProduceSync(m.ctx, records...).FirstErr(), m.source.EndTransaction(m.ctx, kgo.TransactionEndTry(commit)))
	if err != nil || !commit {
		return err
	}
	var moved kadm.Offsets
	m.mu.Lock()
	for _, record := range records {
		m.committed[positionOf(record)] = string(record.Value)
		at := kadm.Offset{Topic: m.name, Partition: record.Partition, At: record.Offset + 1, LeaderEpoch: -1, Metadata: string(record.Value)}
		moved.Add(at)
		m.offsets.Add(at)
	}
	m.mu.Unlock()
	return kadm.NewClient(m.source).CommitAllOffsets(m.ctx, m.name, moved)
}

func positionOf(r *kgo.Record) string { return fmt.Sprint(r.Partition, "/", r.Offset) }

// intrude pushes to the copy, which must never store the message.
func (m *mirroring) intrude(r *rand.Rand) error {
	ctx, cancel := context.WithTimeout(m.ctx, requestTimeout)
	defer cancel()
	_, text, _ := m.site.send(ctx, m.anyNode(r).HTTP.Addr(), http.MethodPost, "push", fields{"items": []fields{{"queue": m.name, "partition": "0", "payload": 1}}})
	if bytes.Contains(text, []byte("topic_mirrored")) {
		m.refused.Add(1)
	}
	if bytes.Contains(text, []byte(`"queued"`)) {
		return fmt.Errorf("a mirrored topic accepted a push: %s", text)
	}
	return nil
}

func (m *mirroring) url(broker int) string { return m.site.Nodes[broker].url() }

func (m *mirroring) command(ctx context.Context, broker int, args ...string) *exec.Cmd {
	return m.scenario.command(ctx, slices.Concat([]string{"mirror"}, args, []string{
		"--from", strings.Join(m.from, ","), "--topics", m.name, "--url", m.url(broker),
	})...)
}

func (m *mirroring) once(args ...string) error {
	ctx, cancel := context.WithTimeout(m.ctx, progressTimeout)
	defer cancel()
	if out, err := m.command(ctx, 0, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("queen mirror %s: %w:\n%s", args, err, out)
	}
	return nil
}

// runUntilKilled runs a mirror for some seconds. It may exit earlier only if it finds no broker at
// its start.
func (m *mirroring) runUntilKilled(i int, after time.Duration) error {
	ctx, cancel := context.WithTimeout(m.input, after)
	defer cancel()
	cmd := m.command(ctx, i, "run", "--fallback-url", m.url(1-i))
	var log bytes.Buffer
	cmd.Stderr = &log
	if err := cmd.Start(); errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return nil
	} else if err != nil {
		return err
	}
	m.running[i].Store(cmd)
	err := cmd.Wait()
	const killed, unreachable = -1, 4
	if code := cmd.ProcessState.ExitCode(); code != killed && code != unreachable || bytes.Contains(log.Bytes(), []byte("DATA RACE")) {
		return fmt.Errorf("queen mirror run ended with %w:\n%s", err, &log)
	}
	m.kills.Add(1)
	return nil
}

func (m *mirroring) poll(consumer *kgo.Client) error {
	fetches := consumer.PollFetches(m.ctx)
	m.mu.Lock()
	defer m.mu.Unlock()
	for r := range fetches.RecordsAll() {
		if before, again := m.read[positionOf(r)]; again && before != string(r.Value) {
			return fmt.Errorf("offset %s of the copy changed from %s to %s", positionOf(r), before, r.Value)
		}
		m.read[positionOf(r)] = string(r.Value)
	}
	return nil
}

// check promotes the topic, compares both sides, and resends records to the copy.
func (m *mirroring) check() (string, error) {
	if err := errors.Join(m.once("promote", "--quiet-period", "1s"), m.once("verify")); err != nil {
		return "", err
	}
	err := m.eventually(func() error {
		m.mu.Lock()
		defer m.mu.Unlock()
		if !maps.Equal(m.read, m.committed) {
			return fmt.Errorf("a consumer of the copy read %d records, which are not the source's %d", len(m.read), len(m.committed))
		}
		return nil
	})
	copied, fetchErr := kadm.NewClient(m.kafka()).FetchOffsets(m.ctx, m.name)
	m.offsets.Each(func(want kadm.Offset) {
		if got, _ := copied.Lookup(want.Topic, want.Partition); got.At != want.At || got.Metadata != want.Metadata || got.LeaderEpoch != -1 {
			err = errors.Join(err, fmt.Errorf("the group is at %+v, want %+v", got.Offset, want))
		}
	})
	ends, endsErr := kadm.NewClient(m.source).ListEndOffsets(m.ctx, m.name)
	first, pushErr := m.push(m.name, "0", "first")
	if want := ends[m.name][0].Offset; first.Offset != want {
		err = errors.Join(err, fmt.Errorf("the first push after the promotion is at %d, want %d", first.Offset, want))
	}
	if m.refused.Load() == 0 {
		err = errors.Join(err, errors.New("no push was refused"))
	}
	resent, resendErr := m.resend(ends)
	return fmt.Sprintf("%d of %d records committed and copied, %d mirrors killed, %d pushes refused, %s", len(m.committed), m.next, m.kills.Load(), m.refused.Load(), resent),
		errors.Join(err, fetchErr, endsErr, pushErr, resendErr)
}
