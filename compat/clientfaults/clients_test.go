//go:build clients

package clientfaults

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"queenmq/compat/internal/clientinstall"
	"queenmq/compat/kafkanode"
)

// client is a client library.
type client struct {
	name       string
	idempotent bool // by default
	// build installs the library, and returns the command of its program. All clients share dir.
	build func(t *testing.T, dir string) []string
}

func (c client) String() string { return c.name }

// Where compat/clients has a manifest for a library, both tests use it.
var clients = []client{
	{name: "java", idempotent: true, build: java},
	{name: "librdkafka", build: python("../clients/confluent-python", "programs/librdkafka.py")},
	{name: "librdkafka-2.3", build: python("programs/librdkafka-2.3", "programs/librdkafka.py")},
	{name: "kafkajs", build: kafkaJS},
	{name: "sarama", build: golang("sarama")},
	{name: "kafka-go", build: golang("kafka-go")},
	{name: "aiokafka", build: python("programs/aiokafka", "programs/aiokafka/main.py")},
	{name: "franz-go", idempotent: true, build: golang("franz-go")},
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
