package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"queenmq/compat/kafkanode"
)

// jvm is a running Loads.java, which describes the commands.
type jvm struct {
	commands  io.Writer
	responses *bufio.Scanner
}

func (l *lab) startJVM(ctx context.Context) (*jvm, error) {
	jars, err := kafkanode.Jars(ctx)
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, "java", "-Xms1G", "-Xmx1G", "-cp", jars, filepath.Join(l.root, "compat", "report", "Loads.java"))
	cmd.Stderr = os.Stderr
	commands, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	responses, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	l.onClose(cmd.Wait)
	l.onClose(commands.Close)
	return &jvm{commands, bufio.NewScanner(responses)}, nil
}

// call sends a command and returns its result.
func (j *jvm) call(words ...any) (string, error) {
	fmt.Fprintln(j.commands, words...)
	for j.responses.Scan() {
		if result, ok := strings.CutPrefix(j.responses.Text(), "ok "); ok {
			return result, nil
		}
		fmt.Fprintln(os.Stderr, j.responses.Text()) // the clients' log
	}
	return "", fmt.Errorf("the Java clients exited during %v", words)
}
