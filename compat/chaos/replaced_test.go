//go:build release

package chaos

import (
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"queenmq/compat/broker"
	"queenmq/compat/internal/harness"
	"queenmq/compat/testkit/logs"
	"queenmq/compat/testkit/poll"
	"queenmq/compat/testkit/process"
	"queenmq/store/storetest"
)

// The broker that stays has never read the registration of the process that starts.
func TestAConsumerLeavesABrokerThatLostPostgreSQLWhileItWasAlone(t *testing.T) {
	t.Parallel()
	p := &pair{T: t, ctx: harness.Within(t, 4*time.Minute)}
	server := storetest.NewServer(t)
	sql := func(statements string) { server.Run(t, []byte(statements), "psql", "-X", "--set=ON_ERROR_STOP=1") }
	sql(`CREATE ROLE staying LOGIN SUPERUSER`)
	restarting := broker.Config{DataDir: broker.TempDataDir(t), DatabaseURL: server.URL, Args: []string{"--kafka-addr", "127.0.0.1:" + harness.ReservePort(t)}}
	p.healthy = harness.Start(t, restarting)
	p.faulty = harness.Start(t, broker.Config{DataDir: broker.TempDataDir(t), DatabaseURL: server.URL + " user=staying"})
	harness.Call(p.ctx, t, p.healthy, "POST", "/api/v1/resources/queues/t", fields{"partitions": 1}, nil, 201)

	var consumed logs.Buffer
	kcat := exec.Command("kcat", "-b", p.healthy.Kafka+","+p.faulty.Kafka, "-E", "-u", "-X", "auto.offset.reset=earliest", "-G", "g", "t")
	kcat.Stdout = &consumed
	consumer, err := process.Start(kcat, syscall.SIGKILL)
	p.must(err)
	t.Cleanup(func() { _ = kcat.Process.Kill(); <-consumer.Exited })
	passes := func(at *broker.Process, value string) {
		t.Helper()
		p.must(p.producerAt(at)(value))
		poll.Until(t, "the consumer reads "+value, func() bool { return strings.Contains(consumed.String(), value) })
	}
	passes(p.healthy, "both")

	p.must(p.healthy.Stop(time.Minute))
	p.awaitStates(p.faulty, "serving")
	passes(p.faulty, "alone")
	sql(`ALTER ROLE staying NOLOGIN; SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'staying'`)
	p.awaitStates(p.faulty, "unavailable:heartbeat_failed")

	p.healthy = harness.Start(t, restarting)
	passes(p.healthy, "replaced")
	p.awaitStates(p.faulty, "cut_off:heartbeat_failed")

	sql(`ALTER ROLE staying LOGIN`)
	p.awaitStates(p.healthy, "serving serving")
	passes(p.faulty, "back")
	p.must(p.faulty.Stop(time.Minute))
}
