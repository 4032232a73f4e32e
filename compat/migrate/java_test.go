//go:build clients

package migrate

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"queenmq/compat/kafkanode"
)

// jars returns the class path of a pom.xml.
func jars(t *testing.T, pom string) string {
	t.Helper()
	text, err := os.ReadFile(pom)
	check(t, err)
	classpath, err := kafkanode.JarsOf(t.Context(), text)
	check(t, err)
	return classpath
}

// program starts a Java program.
type program func(args ...string) *process

// compile compiles a class of the directory java, with the jars of a client in compat/clients.
func compile(t *testing.T, client, class string) program {
	t.Helper()
	classes, classpath := t.TempDir(), jars(t, filepath.Join("..", "clients", client, "pom.xml"))
	cmd := exec.CommandContext(t.Context(), "javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-nowarn", "-d", classes, "-cp", classpath, filepath.Join("java", class+".java"))
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	tmp := t.TempDir()
	return func(args ...string) *process {
		t.Helper()
		return start(t, "java", append([]string{"-XX:TieredStopAtLevel=1", "-Xmx384m", "-Djava.io.tmpdir=" + tmp, "-cp", classes + ":" + classpath, class}, args...)...)
	}
}

// startConnect starts a class below org.apache.kafka.connect, with the jars of MirrorMaker 2.
func startConnect(t *testing.T, options []string, class, properties string) *process {
	t.Helper()
	return start(t, "java", append(options, "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
		"-cp", jars(t, "mirrormaker/pom.xml"), "org.apache.kafka.connect."+class, properties)...)
}
