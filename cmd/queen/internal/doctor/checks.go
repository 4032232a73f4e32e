// Package doctor implements queen doctor. Add [Command] to a kong grammar.
//
// To add a check, write a function from facts to findings, add it to the checks table, and
// describe it in docs/troubleshooting.md. Checks must not change anything.
package doctor

import (
	"context"
	"fmt"
	"slices"
	"time"

	"queenmq/store"
)

// check is one row of the report.
type check struct {
	name          string
	needsDatabase bool // skipped if the database cannot be read
	run           func(context.Context, *facts, *report)
}

var checks = []check{
	{"database", false, checkDatabase},
	{"schema", true, checkSchema},
	{"durability", true, checkDurability},
	{"standby", true, checkStandby},
	{"read replicas", true, checkReadReplicas},
	{"replication slots", true, checkSlots},
	{"publications", true, checkPublications},
	{"dumps", true, checkDumps},
	{"connections", true, checkConnections},
	{"long transactions", true, checkTransactions},
	{"bloat", true, checkBloat},
	{"tasks", true, checkTasks},
	{"partitioners", true, checkPartitioners},
	{"outbox", true, checkOutbox},
	{"timers", true, checkTimers},
	{"jobs", true, checkJobs},
	{"workers", true, checkWorkers},
	{"idle groups", true, checkIdleGroups},
	{"storage limit", true, checkStorageLimit},
	{"disk", false, checkDisk},
	{"object store", true, checkObjectStore},
	{"advertised address", true, checkAddresses},
	{"forwarding", true, checkForwarding},
	{"login", true, checkLogin},
	{"certificates", false, checkCertificates},
}

// facts is the input of the checks.
type facts struct {
	version string // of this command
	flags   *Command
	now     time.Time
	db      *store.Diagnosis // nil if it could not be read
	dbErr   error
}

// adviser is an error of the store that has its own fix.
type adviser interface {
	error
	Advice() (problem, fix string)
}

// The values of finding.Status.
const (
	statusOK   = "ok"
	statusSkip = "skip"
	statusWarn = "warn"
	statusFail = "fail"
)

// finding is one result of a check. Warnings and failures have a fix.
type finding struct {
	Check  string `json:"check"`
	Status string `json:"status"`
	Detail string `json:"detail"`
	Fix    string `json:"fix,omitempty"`
}

// report collects the findings of one check.
type report struct {
	check    string
	findings []finding
}

func (r *report) add(status, detail, fix string) {
	r.findings = append(r.findings, finding{r.check, status, detail, fix})
}

func (r *report) skip(reason string)      { r.add(statusSkip, reason, "") }
func (r *report) warn(detail, fix string) { r.add(statusWarn, detail, fix) }
func (r *report) fail(detail, fix string) { r.add(statusFail, detail, fix) }

// skipIfDenied skips the check if the server denies the function or view that it needs.
func (r *report) skipIfDenied(f *facts, source string) bool {
	if f.db.Knows(source) {
		return false
	}
	r.skip("the server denies " + source)
	return true
}

// otherwiseOK reports success if the check has found nothing else.
func (r *report) otherwiseOK(format string, args ...any) {
	if len(r.findings) == 0 {
		r.add(statusOK, fmt.Sprintf(format, args...), "")
	}
}

func runChecks(ctx context.Context, f *facts) (findings []finding) {
	for _, c := range checks {
		r := report{check: c.name}
		switch {
		case slices.Contains(f.flags.Skip, c.name):
			r.skip("named in --skip")
		case c.needsDatabase && f.db == nil:
			r.skip("needs the database")
		default:
			c.run(ctx, f, &r)
		}
		findings = append(findings, r.findings...)
	}
	return findings
}
