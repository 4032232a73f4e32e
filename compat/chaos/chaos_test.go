//go:build long

package chaos

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"queenmq/compat/internal/harness"
)

// plan holds the settings of a run.
type plan struct {
	span        time.Duration // duration of the faults, per seed
	seeds       []uint64
	least, most time.Duration // the length of a round of faults
	longest     time.Duration // the approximate maximum duration of one fault
	resume      time.Duration // the time in which plain writes must resume after the faults
	slowdown    int           // multiplies the writers' pauses; 0 means 1
}

// phaseMax limits the time between two checks that all work resumes.
const phaseMax = 150 * time.Second

// readPlan returns a short run with a fixed seed, or a long one if CHAOS_TIME is set.
func readPlan(t *testing.T) plan {
	t.Helper()
	p := plan{span: 30 * time.Second, seeds: []uint64{1}, least: time.Second / 2, most: time.Second, longest: 2 * time.Second, resume: progressTimeout}
	if s := os.Getenv("CHAOS_TIME"); s != "" {
		span, err := time.ParseDuration(s)
		if err != nil {
			t.Fatal("CHAOS_TIME: ", err)
		}
		now := uint64(time.Now().Unix())
		p = plan{span: span, seeds: []uint64{now, now + 1, now + 2}, least: 3 * time.Second, most: 8 * time.Second, longest: 10 * time.Second, resume: 10 * time.Second}
	}
	if s := os.Getenv("CHAOS_SEED"); s != "" {
		p.seeds = nil
		for field := range strings.SplitSeq(s, ",") {
			seed, err := strconv.ParseUint(strings.TrimSpace(field), 10, 64)
			if err != nil {
				t.Fatal("CHAOS_SEED: ", err)
			}
			p.seeds = append(p.seeds, seed)
		}
	}
	return p
}

// workload is a set of running clients with its own invariants.
type workload struct {
	name         string
	progress     func() int    // increases only while all parts of the workload succeed
	resumeWithin time.Duration // 0 means progressTimeout
	faults       []Fault       // aimed at this workload
	// check runs after the faults and the input have ended.
	check func() (summary string, err error)
}

var workloads = []struct {
	name  string
	start func(*scenario) workload
}{
	{"log", startLog},
	{"transaction-ids", startContest},
	{"compacted-ids", startResentUpdates},
	{"until-completed", startRecurring},
	{"kafka-transactions", startPipeline},
	{"http-transactions", startSteppers},
	{"share", startWorkQueue},
	{"workers", startWorkers},
	{"jobs", startJobs},
	{"results", startResults},
	{"backoff", startBackoff},
	{"python", func(s *scenario) workload { return startPackage(s, "python3", "package.py") }},
	{"node", func(s *scenario) workload { return startPackage(s, "node", "package.mjs") }},
	{"complete", startCounting},
	{"sink", startSinks},
	{"outbox", startOutbox},
	{"timers", startTimers},
	{"repeating-timers", startRepeatingTimers},
	{"queue-scope", startQueueScope},
	{"mirror", startMirroring},
	{"compaction", startCompaction},
	{"administration", startAdministration},
	{"revocation", startRevocation},
	{"registry", startSchemaContest},
	{"replay", startReplay},
	{"bulk", startBulk},
	{"live-seek", startLiveSeek},
	{"new-groups", startNewGroups},
	{"monitors", startMonitors},
	{"late-workers", startLateWorkers},
	{"orders", startOrders},
	{"returning", startReturning},
	{"turns", startTurns},
	{"keys", startKeyOrder},
	{"conversions", startConversions},
	{"job-control", startJobControl},
	{"tenants", startTenants},
	{"one-delivery", func(s *scenario) workload { return startDeliveryLimit(s, 1) }},
	{"two-deliveries", func(s *scenario) workload { return startDeliveryLimit(s, 2) }},
}

func TestAllFeaturesUnderFaults(t *testing.T) {
	t.Parallel()
	p := readPlan(t)
	for _, seed := range p.seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Logf("CHAOS_SEED=%d CHAOS_TIME=%s", seed, p.span)
			openScenario(t, p, seed).run()
		})
	}
}

// startWorkloads starts the selected workloads. CHAOS_ONLY narrows the selection.
func (s *scenario) startWorkloads(selected func(name string) bool) (running []workload) {
	only := strings.Fields(os.Getenv("CHAOS_ONLY"))
	starts := func(name string) bool { return selected(name) && (len(only) == 0 || slices.Contains(only, name)) }
	if starts("mirror") {
		// Beside the other workloads, creating the source's database takes a minute on a slow machine.
		harness.Seeds(s.T)
	}
	known := 0
	for _, w := range workloads {
		if slices.Contains(only, w.name) {
			known++
		}
		if starts(w.name) {
			started := w.start(s)
			started.name = w.name
			running, s.faults = append(running, started), append(s.faults, started.faults...)
		}
	}
	if known < len(only) {
		s.Fatalf("CHAOS_ONLY=%q names an unknown workload; see the list in chaos_test.go", only)
	}
	return running
}

func (s *scenario) run() {
	running := s.startWorkloads(func(string) bool { return true })
	s.awaitProgress(running)
	for phase, left := uint64(0), s.span; left > 0 && !s.Failed(); phase, left = phase+1, left-phaseMax {
		s.raiseLoad()
		made, err := Nemesis{
			Faults: s.faults, Least: s.least, Most: s.most, AtOnce: 3, Each: phase == 0,
			Seed: s.seed + phase<<32, Log: s.events,
		}.Run(s.ctx, min(left, phaseMax))
		s.must(err)
		s.events.Info("faults ended", "counts", made)
		s.awaitProgress(running)
		s.report("a locked partition", s.checkLockedPartition(fmt.Sprint("locked-", phase)))
		if s.bucket != nil {
			s.report("an unreadable partition", s.checkUnreadablePartition(fmt.Sprint("unreadable-", phase)))
		}
	}
	s.finish(running)
}

// finish ends the input, and checks the results of the workloads and the storage.
func (s *scenario) finish(running []workload) {
	s.setLoad(lightLoad)
	s.endInput()
	for _, w := range running {
		summary, err := w.check()
		if err != nil && s.ctx.Err() != nil {
			s.Fatalf("%s: the run reached its time limit before this check ended: %v", w.name, err)
		}
		s.report(w.name, err)
		s.events.Info("checked", "workload", w.name, "summary", summary)
	}
	s.checkStorage()
}
