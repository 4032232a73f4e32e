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
	name  string
	needs need
	run   func(context.Context, *facts, *report)
}

// need is what a check is skipped without. Each value includes those before it.
type need int

const (
	needsNothing need = iota
	needsDatabase
	needsSchema // of this release
)

var checks = []check{
	{"database", needsNothing, checkDatabase},
	{"schema", needsDatabase, checkSchema},
	{"durability", needsDatabase, checkDurability},
	{"standby", needsDatabase, checkStandby},
	{"read replicas", needsDatabase, checkReadReplicas},
	{"replication slots", needsDatabase, checkSlots},
	{"publications", needsDatabase, checkPublications},
	{"dumps", needsDatabase, checkDumps},
	{"connections", needsDatabase, checkConnections},
	{"long transactions", needsDatabase, checkTransactions},
	{"bloat", needsDatabase, checkBloat},
	{"tasks", needsSchema, checkTasks},
	{"partitioners", needsSchema, checkPartitioners},
	{"sinks", needsSchema, checkSinks},
	{"outbox", needsSchema, checkOutbox},
	{"timers", needsSchema, checkTimers},
	{"jobs", needsSchema, checkJobs},
	{"workers", needsSchema, checkWorkers},
	{"idle groups", needsSchema, checkIdleGroups},
	{"storage limit", needsDatabase, checkStorageLimit},
	{"disk", needsNothing, checkDisk},
	{"object store", needsSchema, checkObjectStore},
	{"advertised address", needsSchema, checkAddresses},
	{"forwarding", needsSchema, checkForwarding},
	{"login", needsSchema, checkLogin},
	{"certificates", needsNothing, checkCertificates},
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
		case c.needs >= needsDatabase && f.db == nil:
			r.skip("needs the database")
		case c.needs == needsSchema && f.db.SchemaErr != nil:
			r.skip("needs the schema")
		default:
			c.run(ctx, f, &r)
		}
		findings = append(findings, r.findings...)
	}
	return findings
}
