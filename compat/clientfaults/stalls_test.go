//go:build clients

package clientfaults

import (
	"bytes"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"queenmq/compat/internal/clientinstall"
	"queenmq/compat/testkit/poll"
)

const (
	// stallInterval replaces sendInterval, so that producers have many requests in flight.
	stallInterval = 200 * time.Millisecond
	// recoveryTime is what a stall may cost beyond its own length.
	recoveryTime = 3 * time.Second
	// lateStallMin is the shortest stall in which a consumer has time to start.
	lateStallMin = 10 * time.Second
)

// stalls returns a fault that stalls the commits for each length, and then stops all of PostgreSQL for as long.
func stalls(name string, lengths ...time.Duration) fault {
	return fault{name: name, queenOnly: true, slow: true, late: lengths[0] >= lateStallMin, inject: func(s *scenario) {
		defer s.requireOnlyLatency(lengths[len(lengths)-1])()
		for _, length := range lengths {
			s.database.delaySyncs(s.T, time.Hour)
			s.hold(length)
			s.database.delaySyncs(s.T, 0)
			s.requireProgress(fmt.Sprint("after commits have stalled for ", length))
			s.database.freeze(s.T, func() { s.hold(length) })
			s.requireProgress(fmt.Sprint("after PostgreSQL has stood still for ", length))
		}
	}}
}

// slowSyncs returns a fault that makes each sync take a while. A commit waits for the sync in progress, and for its own.
func slowSyncs(name string, each time.Duration) fault {
	return fault{name: name, queenOnly: true, slow: true, inject: func(s *scenario) {
		defer s.requireOnlyLatency(4 * each)() // a batch also waits for its partition's previous commit
		s.database.delaySyncs(s.T, each)
		s.hold(2 * detectionTime)
		// The first two consumers commit each partition in turn, and the others have sessions of only 10 s.
		s.requireProgress("while syncs are slow", "kafkajs", "kafka-go", "sarama", "aiokafka")
		s.database.delaySyncs(s.T, 0)
	}}
}

// requireOnlyLatency forbids any other effect of a delay, for the clients that wait so long. The returned function checks
// that their groups have not rebalanced.
func (s *scenario) requireOnlyLatency(delay time.Duration) (check func()) {
	before := map[*program]string{}
	for _, p := range s.programs {
		if delay+recoveryTime <= p.timeout {
			p.rules.noErrors, p.rules.ordered, p.rules.noCopies = true, true, period{to: math.MaxInt64}
			before[p] = s.generation(p.group)
		}
	}
	return func() {
		for p, was := range before {
			if now := s.generation(p.group); now != was {
				s.Errorf("%s: the group has rebalanced from %s to %s", p.name, was, now)
			}
		}
	}
}

// generation names a group's member and its generation, which no response shows but that of a heartbeat.
func (s *scenario) generation(group string) (name string) {
	cl := s.connect()
	defer cl.Close()
	poll.NoError(s, "the generation of "+group, func() error {
		groups, err := kadm.NewClient(cl).DescribeGroups(s.Context(), group)
		if err != nil || len(groups[group].Members) != 1 {
			return fmt.Errorf("%d members: %w", len(groups[group].Members), err)
		}
		request := kmsg.HeartbeatRequest{Group: group, MemberID: groups[group].Members[0].MemberID}
		for request.Generation = 1; request.Generation < 100; request.Generation++ {
			response, err := request.RequestWith(s.Context(), cl)
			if err != nil {
				return err
			}
			if response.ErrorCode != kerr.IllegalGeneration.Code {
				name = fmt.Sprintf("%s in generation %d", request.MemberID, request.Generation)
				return kerr.ErrorForCode(response.ErrorCode)
			}
		}
		return kerr.IllegalGeneration
	})
	return name
}

// preloadSlowSync lets delaySyncs work on the servers that start afterwards. Other programs do not notice it.
func preloadSlowSync(t *testing.T) {
	dir, err := os.MkdirTemp("", "slow-sync-") // PostgreSQL may run as another user, who cannot enter t.TempDir
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
	must(t, os.Chmod(dir, 0o755))
	library := filepath.Join(dir, "slowsync.so")
	must(t, clientinstall.Run(exec.CommandContext(t.Context(), "gcc", "-Wall", "-Werror", "-shared", "-fPIC", "-o", library, "programs/slowsync.c")))
	t.Setenv("LD_PRELOAD", library)
}

func (d *database) delaySyncs(t *testing.T, each time.Duration) {
	file := filepath.Join(d.primary.Dir, "data", "slow-sync")
	must(t, os.WriteFile(file, fmt.Append(nil, each.Milliseconds()), 0o644))
}

// freeze stops all processes of the primary during a call.
func (d *database) freeze(t *testing.T, meanwhile func()) {
	read := func(name string) []byte {
		text, err := os.ReadFile(name)
		must(t, err)
		return text
	}
	signal := func(pids []byte, s syscall.Signal) {
		for field := range strings.FieldsSeq(string(pids)) {
			pid, err := strconv.Atoi(field)
			must(t, err)
			_ = syscall.Kill(pid, s) // a backend may have exited
		}
	}
	postmaster, _, _ := bytes.Cut(read(filepath.Join(d.primary.Dir, "data", "postmaster.pid")), []byte("\n"))
	signal(postmaster, syscall.SIGSTOP)
	defer signal(postmaster, syscall.SIGCONT)
	children := read(fmt.Sprintf("/proc/%s/task/%[1]s/children", postmaster))
	signal(children, syscall.SIGSTOP)
	defer signal(children, syscall.SIGCONT)
	meanwhile()
}
