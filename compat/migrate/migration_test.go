//go:build clients

package migrate

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"testing"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
)

// migration runs `queen mirror` from a Kafka node to a broker.
type migration struct {
	t            *testing.T
	kafka, queen *cluster
	url          string   // of the broker's HTTP API
	from         []string // the flags that name the source
	pattern      string   // selects the test's topics and groups
}

func newMigration(t *testing.T, kafka string, queen *broker.Process, prefix string) *migration {
	return &migration{
		t: t, kafka: connect(t, kafka), queen: connect(t, queen.Kafka),
		url: queen.HTTP, from: []string{"--from", kafka}, pattern: prefix + "*",
	}
}

// sharedMigration uses the shared node and broker. The names of the test's topics and groups must
// begin with prefix.
func sharedMigration(t *testing.T, prefix string) *migration {
	t.Helper()
	node, err := sharedNode()
	check(t, err)
	return newMigration(t, node.Addr, harness.Shared(t), prefix)
}

func startBroker(t *testing.T) *broker.Process {
	t.Helper()
	return harness.Start(t, broker.Config{DataDir: broker.TempDataDir(t)})
}

func (m *migration) args(command string, flags ...string) []string {
	args := slices.Concat([]string{"mirror", command, "--url", m.url, "--output=json", "--topics", m.pattern}, m.from, flags)
	if command != "verify" {
		args = append(args, "--groups", m.pattern)
	}
	return args
}

// topicResult is a topic in the output of a mirror command.
type topicResult struct {
	Topic, State, Error string
	Lag, Records        int64
	Differences         []struct{ Partition, Offset int64 }
}

// run runs a mirror command that must exit with code, and returns its results by topic.
func (m *migration) run(code int, command string, flags ...string) map[string]topicResult {
	m.t.Helper()
	cmd := exec.CommandContext(harness.Within(m.t, waitMax), harness.Executable(m.t), m.args(command, flags...)...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	var result struct{ Topics []topicResult }
	if cmd.ProcessState.ExitCode() != code || json.Unmarshal(out, &result) != nil {
		m.t.Fatalf("%s: %v, want JSON and exit code %d\n%s%s", cmd, err, code, out, &stderr)
	}
	topics := make(map[string]topicResult)
	for _, topic := range result.Topics {
		topics[topic.Topic] = topic
	}
	return topics
}

// copyOnce copies what the source has now.
func (m *migration) copyOnce() {
	m.t.Helper()
	m.run(0, "run", "--once")
}

// follow starts a mirror that keeps running.
func (m *migration) follow() *process {
	m.t.Helper()
	return start(m.t, harness.Executable(m.t), m.args("run")...)
}

// awaitCopy waits until a running mirror has copied topics that no longer change.
func (m *migration) awaitCopy(mirror *process, topics ...string) {
	m.t.Helper()
	for _, topic := range topics {
		want := m.kafka.extents(topic)
		mirror.until(func() error {
			if ends, err := m.queen.admin.ListEndOffsets(m.t.Context(), topic); err != nil || ends.Error() != nil {
				return fmt.Errorf("%s is not on Queen", topic)
			}
			if got := m.queen.extents(topic); !slices.Equal(got, want) {
				return fmt.Errorf("the copy of %s has offsets %+v, want %+v", topic, got, want)
			}
			return nil
		})
	}
}

// cutOver does the steps between stopping the applications on Kafka and starting them on Queen.
func (m *migration) cutOver(mirror *process) {
	m.t.Helper()
	m.run(0, "promote", "--quiet-period=1s")
	m.run(0, "verify")
	mirror.terminate()
}
