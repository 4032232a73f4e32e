package clientfaults

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"
)

// event is one line of a program's output. All times count from the start of the scenario.
type event struct {
	at   time.Duration
	kind string
	id   string // empty for an error
	text string
}

// parseEvent returns false for a line that is not an event, such as a library's log line.
func parseEvent(at time.Duration, line string) (event, bool) {
	switch kind, rest, _ := strings.Cut(line, " "); kind {
	case "sent", "acked", "failed", "consumed":
		id, text, _ := strings.Cut(rest, " ")
		return event{at: at, kind: kind, id: id, text: text}, true
	case "error", "gave-up", "fatal":
		return event{at: at, kind: kind, text: rest}, true
	default:
		return event{}, false
	}
}

// partitionOf returns the TOPIC/PARTITION of a record's id.
func partitionOf(id string) string { return path.Dir(id) }

// history holds the events of one program, in the order in which it printed them.
type history []event

// first maps each record to the index of its first event of a kind.
func (h history) first(kind string) map[string]int {
	indexes := map[string]int{}
	for i, e := range slices.Backward(h) {
		if e.kind == kind {
			indexes[e.id] = i
		}
	}
	return indexes
}

// finalLog maps each TOPIC/PARTITION to the ids of its records, in the order of their offsets.
type finalLog map[string][]string

// period is a named part of a scenario. It excludes its end.
type period struct {
	name     string
	from, to time.Duration
}

func (p period) contains(at time.Duration) bool { return p.from <= at && at < p.to }

// rules holds the requirements that depend on the client or the fault.
type rules struct {
	idempotent bool
	// ordered requires the order of the sends, even without idempotence.
	ordered bool
	// progress lists the periods in which the producer and the consumer must work; see stalled.
	progress []period
	// noCopies is a period whose records must not be stored twice, even without idempotence.
	noCopies period
	// noErrors forbids failed sends and consumer errors.
	noErrors bool
	// mayGiveUp allows a consumer to use up its retries, as it does on Apache Kafka when a broker is away.
	mayGiveUp bool
}

// The violations that check reports.
const (
	lost            = "acknowledged but not stored"
	unconsumed      = "stored but not consumed"
	phantom         = "consumed but not stored"
	foreign         = "stored but not sent to that partition"
	copied          = "stored twice"
	reordered       = "stored out of order"
	stale           = "stored again after its acknowledgement"
	stopped         = "stopped"
	gaveUp          = "consumer gave up"
	needlessError   = "needless error"
	producerStalled = "producer stalled "
	consumerStalled = "consumer stalled "
)

// verdict is the result of one client in one scenario.
type verdict struct {
	acked, failed, copies, consumerErrors int
	// longestPause is the longest time between two new records of a partition at the consumer.
	longestPause time.Duration
	// violations maps each violation to its records, partitions or error messages.
	violations map[string][]string
}

func (v *verdict) add(violation string, examples ...string) {
	if len(examples) > 0 {
		v.violations[violation] = append(v.violations[violation], examples...)
	}
}

// problems describes each violation, with its first examples.
func (v *verdict) problems() (lines []string) {
	for _, name := range slices.Sorted(maps.Keys(v.violations)) {
		all := v.violations[name]
		lines = append(lines, fmt.Sprintf("%s (%d): %s", name, len(all), strings.Join(all[:min(len(all), 3)], ", ")))
	}
	return lines
}

// check compares the events of one client with the final log of its topics.
func check(h history, log finalLog, r rules) verdict {
	v := verdict{violations: map[string][]string{}, longestPause: h.longestPause()}
	stored := v.checkLog(h, log, r)
	consumed := h.first("consumed")
	for _, e := range h {
		switch e.kind {
		case "acked":
			v.acked++
			if !stored[e.id] {
				v.add(lost, e.id)
			} else if _, ok := consumed[e.id]; !ok {
				v.add(unconsumed, e.id)
			}
		case "consumed":
			if !stored[e.id] {
				v.add(phantom, e.id)
			}
		case "failed":
			v.failed++
		case "error":
			v.consumerErrors++
		case "gave-up":
			v.consumerErrors++
			if !r.mayGiveUp {
				v.add(gaveUp, e.text)
			}
		case "fatal":
			v.add(stopped, e.text)
		}
		if r.noErrors && (e.kind == "failed" || e.kind == "error") {
			v.add(needlessError, e.text)
		}
	}
	if v.violations[stopped] != nil {
		return v // the scenario has not waited for this client
	}
	for _, p := range r.progress {
		producer, consumer := h.stalled(p)
		v.add(producerStalled+p.name, producer...)
		v.add(consumerStalled+p.name, consumer...)
	}
	return v
}

// checkLog checks the copies and the order of each partition. It returns the set of stored records.
func (v *verdict) checkLog(h history, log finalLog, r rules) map[string]bool {
	sent, acked, stored := h.first("sent"), h.first("acked"), map[string]bool{}
	for _, partition := range slices.Sorted(maps.Keys(log)) {
		latestSend := -1 // among the records at lower offsets
		for _, id := range log[partition] {
			send, wasSent := sent[id]
			if !wasSent || partitionOf(id) != partition {
				v.add(foreign, id)
				continue
			}
			if stored[id] {
				v.copies++
				if r.idempotent || r.noCopies.contains(h[send].at) {
					v.add(copied, id)
				}
			}
			switch ack, wasAcked := acked[id]; {
			case !wasAcked: // the producer gave up, and promises no order
			case ack < latestSend:
				// Retries may reorder the records that are in flight together. But this record follows
				// one that was sent after its acknowledgement, so a broker ran an abandoned request.
				v.add(stale, id)
			case (r.idempotent || r.ordered) && send < latestSend:
				v.add(reordered, id)
			}
			stored[id], latestSend = true, max(latestSend, send)
		}
	}
	return stored
}

// stalled returns the partitions without progress in a period. Each partition that was in use before
// the period needs a record that is sent, acknowledged and consumed within it.
func (h history) stalled(p period) (producer, consumer []string) {
	inUse, written, read, fresh := map[string]bool{}, map[string]bool{}, map[string]bool{}, map[string]bool{}
	for _, e := range h {
		switch {
		case e.kind == "sent" && e.at < p.from:
			inUse[partitionOf(e.id)] = true
		case !p.contains(e.at):
		case e.kind == "sent":
			fresh[e.id] = true
		case e.kind == "acked" && fresh[e.id]:
			written[partitionOf(e.id)] = true
		case e.kind == "consumed" && fresh[e.id]:
			read[partitionOf(e.id)] = true
		}
	}
	if len(inUse) == 0 {
		return []string{"nothing was sent"}, nil
	}
	for _, partition := range slices.Sorted(maps.Keys(inUse)) {
		if !written[partition] {
			producer = append(producer, partition)
		} else if !read[partition] {
			consumer = append(consumer, partition)
		}
	}
	return producer, consumer
}

func (h history) longestPause() (longest time.Duration) {
	previous := map[string]time.Duration{}
	for _, i := range slices.Sorted(maps.Values(h.first("consumed"))) {
		partition := partitionOf(h[i].id)
		if at, ok := previous[partition]; ok {
			longest = max(longest, h[i].at-at)
		}
		previous[partition] = h[i].at
	}
	return longest
}
