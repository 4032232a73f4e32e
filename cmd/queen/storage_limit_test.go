//go:build release

package main

import (
	"crypto/rand"
	"encoding/base64"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"queenmq/compat/testkit/poll"
	"queenmq/store/storetest"
)

// The broker's role is no superuser.
func TestARunawayProducerIsStoppedAndShown(t *testing.T) {
	t.Parallel()
	server := storetest.NewServer(t)
	server.Run(t, []byte("CREATE ROLE queen LOGIN; CREATE SCHEMA queen AUTHORIZATION queen"), "psql", server.URL)
	database := "--database-url=" + strings.Replace(server.URL, "user=postgres", "user=queen", 1)
	doctor := func(args ...string) string {
		_, stdout, _ := runQueen(append(args, "doctor", database, "-o", "table")...)
		return strings.Join(strings.Fields(stdout), " ")
	}
	s := adviceSession{T: t}
	for _, command := range []string{"serve", "doctor"} {
		for value, want := range map[string]string{"50": "give a unit", "0": "write unlimited", "none": "write unlimited"} {
			if code, _, stderr := runQueen(command, database, "--max-storage="+value); code != 2 || !strings.Contains(stderr, want) {
				t.Errorf("%s with the limit %s: code %d, %s", command, value, code, stderr)
			}
		}
	}
	byDefault := serve(t, t.TempDir(), database)
	poll.Until(t, "the default limit applies", func() bool { return strings.Contains(doctor(), "of 9.3 GiB used") })
	byDefault.end(t, os.Interrupt)
	unlimited := serve(t, t.TempDir(), database, "--max-storage=Unlimited")
	poll.Until(t, "no limit applies", func() bool { return strings.Contains(doctor(), "ok storage limit none applies") })
	unlimited.end(t, os.Interrupt)

	b := serve(t, t.TempDir(), database, "--max-storage=32MiB", "--metrics-series-max=6")
	defer b.end(t, os.Interrupt)
	addresses := readyPattern.FindStringSubmatch(b.ready)
	s.url = addresses[2]
	kcat := exec.CommandContext(t.Context(), "kcat", "-P", "-b", addresses[1], "-t", "runaway", "-X", "retries=0")
	var lines strings.Builder
	for random := make([]byte, 7500); lines.Len() < 64<<20; {
		_, _ = rand.Read(random)
		lines.WriteString(base64.StdEncoding.EncodeToString(random) + "\n")
	}
	kcat.Stdin = strings.NewReader(lines.String())
	out, _ := kcat.CombinedOutput()
	s.contains(string(out[:min(len(out), 1000)]), "Not enough in-sync replicas")

	get := func(path string) string {
		response, err := http.Get("http://" + s.url + path)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body)
		return string(body)
	}
	var scrape string
	poll.Until(t, "the metrics show the refusal and its topic", func() bool {
		scrape = get("/metrics")
		return strings.Contains(scrape, "queen_storage_refusing 1\n") && strings.Contains(scrape, `queen_storage_topic_bytes{topic="runaway"} `)
	})
	s.contains(scrape, "queen_storage_limit_bytes 3.3554432e+07")
	size := submatches(`queen_storage_topic_bytes\{topic="runaway"\} (.*)`, scrape)[0]
	if bytes, _ := strconv.ParseFloat(size, 64); bytes < 20<<20 || bytes > 32<<20 {
		t.Errorf("the runaway topic takes %s bytes, want most of the limit", size)
	}
	if n := strings.Count(scrape, `topic="`); n > 6 {
		t.Errorf("%d series with a topic label, want at most the limit of 6", n)
	}
	s.contains(get("/console/"), "the largest topics are refused", "of 32", ">runaway</a>")
	status, _ := s.run(0, "status", "-o", "table")
	s.contains(status, "of 32 MiB used", `"runaway" `, "(refused)")
	s.contains(doctor(), "FAIL storage limit", `largest: "runaway" `)
	s.run(0, "push", "jobs", "1")

	s.run(0, "topic", "delete", "runaway", "--yes")
	poll.Until(t, "the space is free", func() bool { return strings.Contains(doctor(), "ok storage limit") })
}
