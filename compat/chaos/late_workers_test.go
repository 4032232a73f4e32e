//go:build long

package chaos

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync/atomic"
	"time"
)

// startLateWorkers checks that a queue keeps all jobs for its workers, the default group, which complete none. Another group
// completes them all, while the default group is deleted and starts again at the end.
func startLateWorkers(s *scenario) workload {
	const queue, group = "late-workers", "__QUEUE_MODE__"
	const path = "consumer-groups/" + group + "/queues/" + queue
	var pushed, starts atomic.Int64
	s.must(s.call(http.MethodPost, "configure", fields{"queue": queue, "options": fields{"deleteCompleted": true}}, nil))
	s.write(time.Second, func(r *rand.Rand) error {
		if _, err := s.push(queue, "p", fmt.Sprint("job-", pushed.Load())); err != nil {
			return err
		}
		pushed.Add(1)
		got, popErr := s.pop(queue, "late-audit", "")
		_, _, _, deleteErr := s.ask(http.MethodDelete, path+"?force=true", nil)
		status, _, _, startErr := s.ask(http.MethodPost, popPath(queue, group, newOnly+httpGroups[[]string{"ordered", "unordered"}[r.IntN(2)]]), nil)
		if status == http.StatusNoContent { // the group has started after the new job
			starts.Add(1)
		}
		return errors.Join(popErr, deleteErr, startErr, s.ack("completed", got))
	})
	return workload{
		progress: func() int { return int(starts.Load()) },
		check: func() (string, error) {
			var oldest struct{ Partitions []struct{ Offset int64 } }
			err := s.call(http.MethodPost, path+"/seek", fields{"toStart": true}, &oldest)
			if err == nil && (len(oldest.Partitions) != 1 || oldest.Partitions[0].Offset != 0) {
				err = fmt.Errorf("jobs that never ran were deleted: the log starts at %v", oldest.Partitions)
			}
			return fmt.Sprintf("%d jobs were kept", pushed.Load()), err
		},
	}
}
