//go:build clients

package clientfaults

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"queenmq/compat/internal/clientinstall"
	"queenmq/compat/kafkanode"
)

// client is a client library.
type client struct {
	name       string
	idempotent bool // by default
	// timeout is the shortest default timeout of its requests and its group session.
	timeout time.Duration
	// noAcks means that it sends with acks=0. It runs only under the faults in which PostgreSQL is slow.
	noAcks bool
	// build installs the library, and returns the command of its program. All clients share dir.
	build func(t *testing.T, dir string) []string
}

func (c client) String() string { return c.name }

// Where compat/clients has a manifest for a library, both tests use it.
var clients = []client{
	{name: "java", idempotent: true, timeout: 30 * time.Second, build: java},
	{name: "librdkafka", timeout: 30 * time.Second, build: python("../clients/confluent-python", "programs/librdkafka.py")},
	{name: "acks-0", timeout: 30 * time.Second, noAcks: true, build: python("../clients/confluent-python", "programs/librdkafka.py")},
	{name: "librdkafka-2.3", timeout: 30 * time.Second, build: python("programs/librdkafka-2.3", "programs/librdkafka.py")},
	{name: "kafkajs", timeout: 30 * time.Second, build: kafkaJS},
	{name: "sarama", timeout: 10 * time.Second, build: golang("sarama")},
	{name: "kafka-go", timeout: 5 * time.Second, build: golang("kafka-go")},
	{name: "aiokafka", timeout: 10 * time.Second, build: python("programs/aiokafka", "programs/aiokafka/main.py")},
	{name: "franz-go", idempotent: true, timeout: 10 * time.Second, build: golang("franz-go")},
}

// javaCommand starts a JVM that uses little CPU.
func javaCommand(classpath string, args ...string) []string {
	return append([]string{"java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx512m", "-cp", classpath}, args...)
}

func java(t *testing.T, dir string) []string {
	pom, err := os.ReadFile("../clients/java/pom.xml")
	must(t, err)
	jars, err := kafkanode.JarsOf(t.Context(), pom)
	must(t, err)
	must(t, clientinstall.Run(exec.CommandContext(t.Context(), "javac", "-d", dir, "-cp", jars, "programs/Client.java")))
	return javaCommand(dir+":"+jars, "Client")
}

func python(manifestDir, script string) func(*testing.T, string) []string {
	return func(t *testing.T, _ string) []string {
		interpreter, err := clientinstall.Python(t.Context(), filepath.Join(manifestDir, "requirements.txt"))
		must(t, err)
		return []string{interpreter, script}
	}
}

func kafkaJS(t *testing.T, _ string) []string {
	modules, err := clientinstall.Node(t.Context(), "../clients/kafkajs/package.json")
	must(t, err)
	return []string{"env", "NODE_PATH=" + modules, "node", "programs/kafkajs.js"}
}

func golang(name string) func(*testing.T, string) []string {
	return func(t *testing.T, dir string) []string {
		binary := filepath.Join(dir, "go-clients")
		must(t, clientinstall.Run(exec.CommandContext(t.Context(), "go", "build", "-C", "programs/go", "-buildvcs=false", "-o", binary, ".")))
		return []string{binary, name}
	}
}
