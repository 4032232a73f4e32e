//go:build long

package chaos

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"queenmq/compat/internal/clientinstall"
	"queenmq/compat/testkit/logs"
	"queenmq/compat/testkit/process"
)

// startPackage runs a program that pushes and works with the Python or Node package. One process outlasts all faults. It stores
// each job once and finishes it, although its handler returns early when it is interrupted.
func startPackage(s *scenario, interpreter, program string) workload {
	queue := "package-" + interpreter
	s.must(s.call(http.MethodPost, "configure", fields{"queue": queue, "preset": "jobs", "options": fields{"maxDeliveries": 0, "dedupWindowSeconds": "1d"}}, nil))
	if interpreter == "python3" { // the package has dependencies
		python, err := clientinstall.Python(s.ctx, "../../queen/client/python/requirements.txt")
		s.must(err)
		interpreter = python
	}
	var out, log logs.Buffer
	cmd := exec.CommandContext(s.ctx, interpreter, "testdata/"+program, queue)
	cmd.Env = append(append(os.Environ(), s.clientEnv...), "QUEEN_URL=http://"+strings.Join(s.site.Cluster().HTTP, ",http://"), "PYTHONDONTWRITEBYTECODE=1")
	cmd.Stdout, cmd.Stderr = &out, &log
	stdin, err := cmd.StdinPipe()
	s.must(err)
	p, err := process.Start(cmd, syscall.SIGKILL)
	s.must(err)
	s.clients.Go(func() { <-p.Exited })

	var sent atomic.Int64
	count := func(event string) int { return strings.Count(out.String(), event+" ") }
	s.write(300*time.Millisecond, func(*rand.Rand) error {
		if int(sent.Load())-min(count("stored"), count("done")) > 10 { // a backlog would only delay the checks
			return nil
		}
		if _, err := fmt.Fprintln(stdin, sent.Add(1)-1); err != nil {
			return fmt.Errorf("%s has exited: %w\n%s", program, err, &log)
		}
		return nil
	})
	return workload{progress: func() int { return min(count("stored"), count("done")) }, check: func() (string, error) {
		jobs := int(sent.Load())
		err := s.eventually(func() error {
			var depth struct{ Pending int }
			stored := count("stored")
			if err := s.call(http.MethodGet, "resources/queues/"+queue+"/depth?group=__QUEUE_MODE__", nil, &depth); err != nil || stored < jobs || depth.Pending > 0 {
				return errors.Join(err, fmt.Errorf("%d of %d jobs are stored, and %d are pending", stored, jobs, depth.Pending))
			}
			return nil
		})
		var found []string
		if !p.Terminate(progressTimeout) || p.Wait() != 0 {
			found = append(found, "the program did not stop in order")
		}
		// A job at two offsets was stored twice.
		offsets, done := map[string]string{}, map[string]bool{}
		for line := range strings.Lines(out.String()) {
			words := strings.Fields(line)
			event, id, offset := words[0], words[1], words[2]
			if other, seen := offsets[id]; seen && other != offset {
				found = append(found, fmt.Sprintf("job %s is at the offsets %s and %s", id, other, offset))
			}
			offsets[id], done[id] = offset, done[id] || event == "done"
		}
		for id := range jobs {
			if !done[fmt.Sprint(id)] {
				found = append(found, fmt.Sprintf("no handler has finished job %d", id))
			}
		}
		if err := errors.Join(err, violations(found)); err != nil {
			text := log.String()
			return "", fmt.Errorf("%w\n%s", err, text[max(0, len(text)-4000):])
		}
		return fmt.Sprintf("%d jobs in %d runs, %d lost leases", jobs, count("done"), strings.Count(log.String(), "lost the lease")), nil
	}}
}
