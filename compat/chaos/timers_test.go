//go:build long

package chaos

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// No timer has a message id, so that deduplication cannot hide a repeat. Its name is its value.
// A name that ends in keyedSuffix is also the timer's record key and its header "timer".
const (
	timerQueue  = "timers"
	keyedSuffix = "-keyed"
)

// The application records each timer, and each cancellation that won, in the same transaction.
const timerApplication = `
	CREATE TABLE public.reminders (name text PRIMARY KEY, cancelled boolean NOT NULL DEFAULT false);
	CREATE FUNCTION public.remind(name text, keyed boolean) RETURNS void LANGUAGE sql AS $$
		INSERT INTO public.reminders VALUES (name);
		SELECT queen.schedule('` + timerQueue + `', name, to_json(name), now() + random() * interval '1 second',
			key => CASE WHEN keyed THEN name END, headers => CASE WHEN keyed THEN jsonb_build_object('timer', name) END)
	$$`

func timerOf(queue, partition, id string, delayMs int) fields {
	op := fields{"op": "schedule", "queue": queue, "partition": partition, "timerKey": id, "data": id, "delayMs": delayMs}
	if strings.HasSuffix(id, keyedSuffix) {
		op["partition"], op["key"], op["headers"] = nil, id, fields{"timer": id}
	}
	return fields{"operations": []fields{op}}
}

func timerName(r *rand.Rand, prefix string, n int) string {
	return fmt.Sprint(prefix, n, []string{"", keyedSuffix}[r.IntN(2)])
}

// startTimers schedules timers over HTTP, each with a single request, and from SQL. A confirmed
// timer fires once, one that was cancelled or rolled back never, and any other at most once.
func startTimers(s *scenario) workload {
	s.createTopic(timerQueue, 2, nil, nil)
	s.must(s.exec(timerApplication))
	confirmed := map[string]bool{}
	s.write(200*time.Millisecond, func(r *rand.Rand) error {
		id := timerName(r, "http-", len(confirmed))
		confirmed[id] = callJSON(s.ctx, http.MethodPost, s.anyNode(r), "timers", timerOf(timerQueue, fmt.Sprint(r.IntN(2)), id, r.IntN(2000)), nil) == nil
		return nil
	})
	var fromSQL []string
	s.write(100*time.Millisecond, func(r *rand.Rand) error {
		fromSQL = scheduleFromSQL(s, r, fromSQL)
		return nil
	})
	return workload{progress: s.written(timerQueue), check: func() (summary string, _ error) {
		err := s.eventually(func() (err error) {
			summary, err = s.compareTimers(confirmed)
			return err
		})
		return summary, err
	}}
}

// scheduleFromSQL runs transactions until the connection fails, and appends their timers to names.
// Each schedules a timer and cancels a recent one, which may be firing. Some are slow or roll back.
func scheduleFromSQL(s *scenario, r *rand.Rand, names []string) []string {
	conn, err := s.site.connect(s.input)
	if err != nil {
		return names
	}
	defer conn.Close(s.input)
	oneOf := func(choices ...string) string { return choices[r.IntN(len(choices))] }
	for err == nil && wait(s.input, r, 150*time.Millisecond) {
		name := timerName(r, "sql-", len(names))
		names = append(names, name)
		_, err = conn.Exec(s.input, fmt.Sprintf(`BEGIN; SELECT public.remind('%s', %t);
			UPDATE public.reminders SET cancelled = cancelled OR queen.cancel_timer('%s', name) WHERE name = '%s'; %s %s`,
			name, strings.HasSuffix(name, keyedSuffix), timerQueue, names[max(0, len(names)-1-r.IntN(8))],
			oneOf("", "", "SELECT pg_sleep(random() / 2);"), oneOf("COMMIT", "COMMIT", "ROLLBACK")))
	}
	return names
}

// compareTimers fails while a timer is pending, and then compares the topic with what was scheduled.
func (s *scenario) compareTimers(overHTTP map[string]bool) (summary string, _ error) {
	conn, err := s.site.connect(s.ctx)
	if err != nil {
		return "", err
	}
	defer conn.Close(s.ctx)
	// The lock waits for transactions whose client has disconnected, and blocks later ones.
	if _, err := conn.Exec(s.ctx, `BEGIN; LOCK public.reminders`); err != nil {
		return "", err
	}
	var kept []string
	var cancelled int
	if err := conn.QueryRow(s.ctx, `SELECT ARRAY(SELECT name FROM public.reminders WHERE NOT cancelled), (SELECT count(*) FROM public.reminders WHERE cancelled)
		WHERE NOT EXISTS (SELECT FROM queen.timer_info WHERE queue <> $1)`, repeatingQueue).Scan(&kept, &cancelled); err != nil {
		return "", fmt.Errorf("wait for all timers: %w", err)
	}
	if len(kept) == 0 || cancelled == 0 {
		return "", errors.New("the run shows little: no timer from SQL fired, or none was cancelled")
	}
	confirmed := maps.Clone(overHTTP)
	for _, name := range kept {
		confirmed[name] = true
	}
	records, err := s.readTopics(timerQueue)
	summary = fmt.Sprintf("%d over HTTP; from SQL, %d kept and %d cancelled", len(overHTTP), len(kept), cancelled)
	if err != nil {
		return summary, err
	}
	return summary, violations(checkTimerRecords(records, confirmed))
}

// checkTimerRecords allows one record for each name in confirmed, and requires it if the value is true.
func checkTimerRecords(records []*kgo.Record, confirmed map[string]bool) (found []string) {
	fired := map[string]int{}
	byKey := kgo.StickyKeyPartitioner(nil).ForTopic(timerQueue)
	for _, r := range records {
		name := strings.Trim(string(r.Value), `"`)
		if _, allowed := confirmed[name]; !allowed {
			found = append(found, name+" fired although it was cancelled or rolled back")
		}
		fired[name]++
		hasHeader := slices.ContainsFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == "timer" && string(h.Value) == name })
		if strings.HasSuffix(name, keyedSuffix) && (string(r.Key) != name || !hasHeader || int(r.Partition) != byKey.Partition(r, 2)) {
			found = append(found, fmt.Sprintf("%s has the key %q and the headers %q in partition %d", name, r.Key, r.Headers, r.Partition))
		}
	}
	for name, must := range confirmed {
		if fired[name] > 1 || must && fired[name] == 0 {
			found = append(found, fmt.Sprintf("%s fired %d times", name, fired[name]))
		}
	}
	return found
}
