package clients

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"

	"queenmq/compat/internal/clientinstall"
	"queenmq/compat/kafkanode"
)

// Client is one test program in the client matrix.
type Client struct {
	// Name identifies the client on the command line and in the results.
	Name string
	// Quick clients need only Go and the tools that `make test` needs, and finish in seconds.
	Quick bool
	// HTTP clients take the address of the HTTP listener instead of the Kafka listener.
	HTTP bool
	// QueenOnly clients use topic configs that Apache Kafka does not have.
	QueenOnly bool
	// prepare builds the program. It returns the command line, to which Run appends the broker's
	// address, and additional environment variables.
	prepare func(ctx context.Context, k kit) (argv, env []string, err error)
}

// kit holds the directories for building a client.
type kit struct {
	source string // this package's directory
	work   string // temporary; removed after the run
}

// Clients returns the client matrix, quick clients first.
func Clients() []Client {
	return []Client{
		{Name: "kcat", Quick: true, prepare: script("kcat/run.sh")},
		{Name: "sarama", Quick: true, prepare: golang("sarama")},
		{Name: "kafka-go", Quick: true, prepare: golang("kafka-go")},
		{Name: "confluent-python", prepare: python("confluent-python")},
		{Name: "kafka-python", prepare: python("kafka-python")},
		{Name: "kafkajs", prepare: node("kafkajs")},
		{Name: "queen-python", HTTP: true, prepare: python("queen-python")},
		{Name: "java-3.9", prepare: java("java", "Matrix", "kafka.version=3.9.2")},
		{Name: "java-4", prepare: java("java", "Matrix")},
		{Name: "java-share", prepare: java("java", "ShareGroups")},
		{Name: "tools-3.9", prepare: withJars("tools", "kafka.version=3.9.2")},
		{Name: "tools-4", prepare: withJars("tools")},
		{Name: "streams", prepare: java("streams", "WordCount")},
		{Name: "flink", prepare: java("flink", "ExactlyOnceSink")},
		{Name: "connect", prepare: withJars("connect")},
		{Name: "dedup-confluent-python", QueenOnly: true, prepare: pythonScript("confluent-python", "dedup.py")},
		{Name: "dedup-java-3.7", QueenOnly: true, prepare: java("java", "Dedup", "kafka.version=3.7.2")}, // without TRANSACTION_ABORTABLE
		{Name: "dedup-java-3.9", QueenOnly: true, prepare: java("java", "Dedup", "kafka.version=3.9.2")},
		{Name: "dedup-java-4", QueenOnly: true, prepare: java("java", "Dedup")},
		{Name: "dedup-connect", QueenOnly: true, prepare: withEnv("CONNECT_DEDUP=1", withJars("connect"))},
	}
}

// withEnv adds an environment variable to a program.
func withEnv(variable string, prepare func(context.Context, kit) ([]string, []string, error)) func(context.Context, kit) ([]string, []string, error) {
	return func(ctx context.Context, k kit) ([]string, []string, error) {
		argv, env, err := prepare(ctx, k)
		return argv, append(env, variable), err
	}
}

func script(path string) func(context.Context, kit) ([]string, []string, error) {
	return func(_ context.Context, k kit) ([]string, []string, error) {
		return []string{filepath.Join(k.source, path)}, nil, nil
	}
}

// golang builds the Go module in a subdirectory.
func golang(folder string) func(context.Context, kit) ([]string, []string, error) {
	return func(ctx context.Context, k kit) ([]string, []string, error) {
		binary := filepath.Join(k.work, folder)
		cmd := exec.CommandContext(ctx, "go", "build", "-o", binary, ".")
		cmd.Dir = filepath.Join(k.source, folder)
		return []string{binary}, nil, clientinstall.Run(cmd)
	}
}

// java runs a class of a subdirectory.
func java(folder, main string, properties ...string) func(context.Context, kit) ([]string, []string, error) {
	return func(ctx context.Context, k kit) ([]string, []string, error) {
		classPath, err := compileJava(ctx, k, folder, main, properties...)
		return []string{"java", "-XX:TieredStopAtLevel=1", "-Xmx256m", "-cp", classPath, main}, nil, err
	}
}

// compileJava compiles a class of a subdirectory against the jars of its pom.xml, and returns the class path.
func compileJava(ctx context.Context, k kit, folder, class string, properties ...string) (string, error) {
	source := filepath.Join(k.source, folder)
	jars, err := jarsOf(ctx, k, folder, properties...)
	if err != nil {
		return "", err
	}
	classes, err := os.MkdirTemp(k.work, folder)
	if err != nil {
		return "", err
	}
	cmd := exec.CommandContext(ctx, "javac", "-nowarn", "-d", classes, "-cp", jars,
		"-sourcepath", source+":"+filepath.Join(k.source, "java"), filepath.Join(source, class+".java"))
	return classes + ":" + jars, clientinstall.Run(cmd)
}

// withJars builds a Go module that runs Java programs. The jars of the module's pom.xml are passed
// to it in CLASSPATH.
func withJars(folder string, properties ...string) func(context.Context, kit) ([]string, []string, error) {
	return func(ctx context.Context, k kit) ([]string, []string, error) {
		argv, env, err := golang(folder)(ctx, k)
		if err != nil {
			return nil, nil, err
		}
		jars, err := jarsOf(ctx, k, folder, properties...)
		return argv, append(env, "CLASSPATH="+jars), err
	}
}

func jarsOf(ctx context.Context, k kit, folder string, properties ...string) (string, error) {
	pom, err := os.ReadFile(filepath.Join(k.source, folder, "pom.xml"))
	if err != nil {
		return "", err
	}
	return kafkanode.JarsOf(ctx, pom, properties...)
}

// python runs a subdirectory's main.py in a virtual environment built from its requirements.txt.
func python(folder string) func(context.Context, kit) ([]string, []string, error) {
	return pythonScript(folder, "main.py")
}

func pythonScript(folder, script string) func(context.Context, kit) ([]string, []string, error) {
	return func(ctx context.Context, k kit) ([]string, []string, error) {
		source := filepath.Join(k.source, folder)
		interpreter, err := clientinstall.Python(ctx, filepath.Join(source, "requirements.txt"))
		if err != nil {
			return nil, nil, err
		}
		return []string{interpreter, filepath.Join(source, script)}, []string{"PYTHONDONTWRITEBYTECODE=1"}, nil
	}
}

// node runs a subdirectory's main.js with the packages of its package.json.
func node(folder string) func(context.Context, kit) ([]string, []string, error) {
	return nodeScript(folder, "main.js")
}

func nodeScript(folder, script string) func(context.Context, kit) ([]string, []string, error) {
	return func(ctx context.Context, k kit) ([]string, []string, error) {
		source := filepath.Join(k.source, folder)
		modules, err := clientinstall.Node(ctx, filepath.Join(source, "package.json"))
		if err != nil {
			return nil, nil, err
		}
		return []string{"node", filepath.Join(source, script)}, []string{"NODE_PATH=" + modules}, nil
	}
}
