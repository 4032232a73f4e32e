//go:build long

package clientfaults

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"
)

// checkTranscript checks events that are one second apart. #N stands for a record of partition t/0.
func checkTranscript(events, log string, r rules) verdict {
	expand := strings.NewReplacer("#", "t/0/").Replace
	var h history
	for i, line := range strings.Split(expand(events), ", ") {
		if e, ok := parseEvent(time.Duration(i)*time.Second, line); ok {
			h = append(h, e)
		}
	}
	return check(h, finalLog{"t/0": strings.Fields(expand(log))}, r)
}

func TestCheckerFindsEachViolationAndNoOther(t *testing.T) {
	t.Parallel()
	const (
		one        = "sent #1, acked #1, consumed #1"
		sequential = one + ", sent #2, acked #2, consumed #2"
		pipelined  = "sent #1, sent #2, acked #1, acked #2, consumed #1, consumed #2"
	)
	seconds := func(from, to time.Duration) period { return period{from: from * time.Second, to: to * time.Second} }
	progress := func(from, to time.Duration) rules { return rules{progress: []period{seconds(from, to)}} }
	idempotent := rules{idempotent: true}
	for _, c := range []struct {
		name, events, log string
		rules             rules
		want              string
	}{
		{"a correct run", sequential, "#1 #2", idempotent, ""},
		{"a lost record", "sent #1, acked #1", "", rules{}, lost},
		{"a skipped record", "sent #1, acked #1", "#1", rules{}, unconsumed},
		{"a record that disappears", "sent #1, consumed #1", "", rules{}, phantom},
		{"an unknown record", one, "#1 #9", rules{}, foreign},
		{"the wrong partition", "sent t/1/1", "t/1/1", rules{}, foreign},
		{"failed sends may be stored or not", "sent #1, sent #2, failed #1, failed #2", "#2", idempotent, ""},
		{"a failed send without a fault", "sent #1, failed #1 timeout", "", rules{noErrors: true}, needlessError},
		{"a retry", sequential, "#1 #1 #2", rules{}, ""},
		{"a copy despite idempotence", sequential, "#1 #1 #2", idempotent, copied},
		{"a copy before they are forbidden", sequential, "#1 #1 #2", rules{noCopies: seconds(3, 9)}, ""},
		{"a copy while they are forbidden", sequential, "#1 #2 #2", rules{noCopies: seconds(3, 9)}, copied},
		{"retries of pipelined sends", pipelined, "#1 #2 #1", rules{}, ""},
		{"reordering despite idempotence", pipelined, "#2 #1", idempotent, reordered},
		{"reordering without a timeout", pipelined, "#2 #1", rules{ordered: true}, reordered},
		{"an abandoned request runs late", sequential, "#1 #2 #1", rules{}, stale},
		{"a fatal error", one + ", fatal crash", "#1", rules{}, stopped},
		{"a consumer gives up", one + ", gave-up EOF", "#1", rules{}, gaveUp},
		{"a consumer gives up on a dead broker", one + ", gave-up EOF", "#1", rules{mayGiveUp: true}, ""},
		{"progress in time", sequential, "#1 #2", progress(3, 6), ""},
		{"a late consumer", sequential, "#1 #2", progress(3, 5), consumerStalled},
		{"a late producer", sequential, "#1 #2", progress(3, 4), producerStalled},
		{"old records are no progress", pipelined, "#1 #2", progress(2, 9), producerStalled},
		{"one of two partitions stalls", "sent t/1/1, " + sequential, "#1 #2", progress(4, 9), producerStalled},
		{"a silent program", "", "", progress(1, 9), producerStalled},
	} {
		v := checkTranscript(c.events, c.log, c.rules)
		if got := strings.Join(slices.Sorted(maps.Keys(v.violations)), "; "); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, v.problems(), c.want)
		}
	}
}

func TestCheckerCountsCopiesErrorsAndThePause(t *testing.T) {
	t.Parallel()
	v := checkTranscript("sent #1, acked #1, consumed #1, sent #2, a log line, consumed #1, failed #2, error commit, consumed #2", "#1 #1 #1 #2", rules{})
	if v.acked != 1 || v.failed != 1 || v.copies != 2 || v.consumerErrors != 1 || v.longestPause != 6*time.Second {
		t.Errorf("got %+v", v)
	}
}
