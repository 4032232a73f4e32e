package broker

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"queenmq/queen/access"
	"queenmq/store"
	"queenmq/store/delay"
)

// warningsEvery is the interval between checks for risks that can arise while the broker runs.
const warningsEvery = 30 * time.Second

// warning is a risk that the operator can remove.
type warning struct{ problem, fix string }

// watchWarnings logs the risks that exist at startup, and then each one that appears.
func (b *Broker) watchWarnings(ctx context.Context, db *store.DB) {
	logged := b.logWarnings(ctx, db, nil)
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var running sync.WaitGroup
	running.Go(func() {
		for delay.Sleep(ctx, warningsEvery); ctx.Err() == nil; delay.Sleep(ctx, warningsEvery) {
			logged = b.logWarnings(ctx, db, logged)
		}
	})
	b.onClose("warnings", func(context.Context) error { cancel(); running.Wait(); return nil })
}

// logWarnings logs the current risks that are not in logged, and returns all current ones.
func (b *Broker) logWarnings(ctx context.Context, db *store.DB, logged []warning) (current []warning) {
	publications, err := db.Publications(ctx)
	if err != nil {
		return logged // the store has logged the error
	}
	current = append(b.openListenerWarnings(), userWarnings(b.access.Image())...)
	current = append(current, b.lockedListenerWarnings()...)
	for _, p := range publications {
		problem, fix := p.Warning(b.cfg.DatabaseSchema)
		current = append(current, warning{problem, fix})
	}
	for _, w := range current {
		if !slices.Contains(logged, w) {
			b.log.Warn(w.problem, "fix", w.fix)
		}
	}
	return current
}

// userWarnings names the users to whom release 0.2.0 has left a replaced password.
func userWarnings(image *access.Image) (warnings []warning) {
	const usersShown = 20
	var names []string
	for _, u := range image.Users() {
		if u.KeepsReplacedPassword() {
			names = append(names, u.Name)
		}
	}
	if len(names) > 0 {
		warnings = append(warnings, warning{
			fmt.Sprintf("%d users still have the password that a Kafka client replaced for one mechanism only: %q", len(names), names[:min(len(names), usersShown)]),
			"set the new password again, with queen user password or kafka-configs",
		})
	}
	return warnings
}

// openListenerWarnings names the HTTP listeners that make a superuser of every client, although the operator has set up login.
func (b *Broker) openListenerWarnings() (warnings []warning) {
	for _, l := range slices.Concat(b.listeners.http, b.listeners.registry) {
		if l.Open() && b.access.AnonymousBypassesLogin() {
			warnings = append(warnings, warning{
				"every client of " + l.socket.Addr().String() + " is the superuser ANONYMOUS without login, including every visitor of a proxy in front of it",
				"give a superuser a password, with queen user add admin --superuser or QUEEN_ADMIN_PASSWORD",
			})
		}
	}
	return warnings
}

// lockedListenerWarnings names the Kafka listeners without login whose clients may do nothing. Unlike an HTTP client, a Kafka
// client cannot log in there, and only sees an empty cluster.
func (b *Broker) lockedListenerWarnings() (warnings []warning) {
	usable := slices.ContainsFunc([]access.Operation{access.Describe, access.Read, access.Write}, func(op access.Operation) bool {
		return b.access.Image().AllowedAny(access.Anonymous("127.0.0.1"), op, access.KindTopic)
	})
	for _, l := range b.listeners.kafka {
		if address := l.socket.Addr().String(); l.Open() && !usable {
			warnings = append(warnings, warning{
				"Kafka clients of " + address + " cannot log in, and without a login they may use no topic",
				"require login with --kafka-addr sasl_plaintext://" + address + ", or give ANONYMOUS an ACL with queen acl allow",
			})
		}
	}
	return warnings
}
