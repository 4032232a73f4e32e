package access

import (
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"queenmq/store"
)

const (
	auditWindow   = time.Minute
	auditLinesMax = 1000 // in a window, for failed logins and for denials each
)

// auditLog records changes, failed logins and denials. Every line has audit=true.
type auditLog struct {
	log                        *slog.Logger
	loginFailures, denials     prometheus.Counter
	loggedLogins, loggedDenied repeatFilter
}

func newAuditLog(log *slog.Logger, registry prometheus.Registerer) *auditLog {
	a := &auditLog{
		log: log.With("audit", true),
		loginFailures: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "queen_login_failures_total", Help: "Logins refused, on all listeners.",
		}),
		denials: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "queen_access_denials_total", Help: "Operations refused by ACLs, on all listeners.",
		}),
	}
	if registry != nil {
		registry.MustRegister(a.loginFailures, a.denials)
	}
	return a
}

func (a *auditLog) loginFailed(now time.Time, host, user, reason string, details ...any) {
	a.loginFailures.Inc()
	first := a.loggedLogins.record(now, auditEvent{networkOf(host), user, reason + fmt.Sprint(details...)})
	if first {
		a.log.Warn("login failed", append([]any{"host", host, "user", user, "reason", reason}, details...)...)
	}
}

func (a *auditLog) denied(now time.Time, id *Identity, op Operation, resource Resource) {
	a.denials.Inc()
	first := a.loggedDenied.record(now, auditEvent{id.Host, id.User, op.String() + resource.String()})
	if first {
		a.log.Warn("access denied", "host", id.Host, "user", id.User, "operation", op.String(), "resource", resource.String())
	}
}

// changed logs each part of a change to the image before. by is nil for the broker itself.
func (a *auditLog) changed(by *Identity, before *Image, change store.AccessChange, confirmed bool) {
	log := a.log.With("by", "broker")
	if by != nil {
		log = a.log.With("by", by.Principal(), "proof", string(by.Proof), "host", by.Host)
	}
	if !confirmed {
		log = log.With("outcome", "unknown")
	}
	replacedUsers := map[string]bool{}
	for _, row := range change.InsertUsers {
		replacedUsers[row.Name] = true
		if old, existed := before.users[row.Name]; existed {
			log.Info("user changed", "user", row.Name, "superuser", row.Superuser,
				"password_changed", !sameCredentials(old, userFromRow(row, before.secret)))
		} else {
			log.Info("user created", "user", row.Name, "superuser", row.Superuser)
		}
	}
	for _, name := range change.DeleteUsers {
		if !replacedUsers[name] {
			log.Info("user deleted", "user", name)
		}
	}
	for _, name := range change.DisableUsers {
		log.Info("user disabled", "user", name)
	}
	for _, name := range change.EnableUsers {
		log.Info("user enabled", "user", name)
	}
	for _, row := range change.DeleteACLs {
		log.Info("ACL deleted", "acl", aclFromRow(row).String())
	}
	for _, row := range change.InsertACLs {
		acl := aclFromRow(row)
		log.Info("ACL created", "acl", acl.String())
		if warning := acl.Warning(); warning != "" {
			log.Warn("an ACL does not match what it appears to", "acl", acl.String(), "reason", warning)
		}
		if warning := before.Lockout(acl); warning != "" {
			log.Warn("an ACL closes resources that were open to all users", "acl", acl.String(), "reason", warning)
		}
	}
	for _, row := range change.DeleteQuotas {
		log.Info("quota removed", "entity", entityFromRow(row).String(), "key", row.Key, "value", row.Value)
	}
	for _, row := range change.InsertQuotas {
		log.Info("quota set", "entity", entityFromRow(row).String(), "key", row.Key, "value", row.Value)
	}
}

type auditEvent struct{ host, user, detail string }

// repeatFilter passes each event once a window.
type repeatFilter struct {
	mu    sync.Mutex
	since time.Time
	seen  map[auditEvent]bool
}

// record notes an event, and reports whether it is the first of its kind in the window.
func (f *repeatFilter) record(now time.Time, event auditEvent) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if now.Sub(f.since) >= auditWindow {
		f.since, f.seen = now, map[auditEvent]bool{}
	}
	if f.seen[event] || len(f.seen) >= auditLinesMax {
		return false
	}
	f.seen[event] = true
	return true
}
