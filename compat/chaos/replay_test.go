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

// startReplay has two groups dead-letter one message, and replays it. Each group must get the
// message again, and the log must not grow.
// Each round has its own queue, which a late request of an earlier round cannot reach.
func startReplay(s *scenario) workload {
	var rounds, halves atomic.Int64 // a round takes a dozen requests in sequence, so each half is progress
	var found []string
	s.write(time.Second, func(r *rand.Rand) error {
		queue := fmt.Sprint("replay-", rounds.Load())
		if _, err := s.push(queue, "", "rejected"); err != nil {
			return err
		}
		err := s.untilDeadLetters(r, queue, len(httpGroups), func() (err error) {
			for group, query := range httpGroups {
				messages, popErr := s.pop(queue, group, query)
				err = errors.Join(err, popErr, s.ack("dlq", messages))
			}
			return err
		})
		if err == nil {
			halves.Add(1)
			err = s.untilDeadLetters(r, queue, 0, func() error { return s.call(http.MethodPost, "dlq/replay", fields{"queue": queue}, nil) })
		}
		if err == nil {
			err = s.completeReplays(queue)
		}
		if err != nil {
			return err
		}
		next, err := s.push(queue, "", "next")
		if next.Offset != 1 {
			found = append(found, fmt.Sprintf("%s: the replay added %d copies", queue, next.Offset-1))
		}
		_, _, _, deleteErr := s.ask(http.MethodDelete, "resources/queues/"+queue, nil)
		rounds.Add(1)
		halves.Add(1)
		return errors.Join(err, deleteErr)
	})
	return workload{
		progress: func() int { return int(halves.Load()) },
		check:    func() (string, error) { return fmt.Sprint(rounds.Load(), " rounds"), violations(found) },
	}
}

// completeReplays pops until each group has received the replayed message.
func (s *scenario) completeReplays(queue string) error {
	for group, query := range httpGroups {
		for again := false; !again; {
			messages, err := s.pop(queue, group, query)
			if err := errors.Join(err, s.ack("completed", messages), s.ctx.Err()); err != nil {
				return err
			}
			again = len(messages) == 1 && messages[0].TransactionID == "rejected"
		}
	}
	return nil
}

// untilDeadLetters repeats a step until a queue has n dead letters.
func (s *scenario) untilDeadLetters(r *rand.Rand, queue string, n int, step func() error) error {
	for wait(s.ctx, r, 100*time.Millisecond) {
		if err := step(); err != nil {
			return err
		}
		if dead, err := deadLetters[received](s, queue); err != nil || len(dead) == n {
			return err
		}
	}
	return s.ctx.Err()
}
