package doctor

import (
	"context"
	"slices"

	"queenmq/store"
)

// checkLogin assumes an open HTTP listener unless every running broker says that it has none.
func checkLogin(_ context.Context, f *facts, r *report) {
	mayBeOpen := func(b store.BrokerRow) bool {
		return b.HasAddress() && (b.Endpoints == nil || !b.Endpoints.HTTPNeedsLogin)
	}
	switch {
	case !f.db.AnonymousBypassesLogin:
		r.otherwiseOK("no user exists, or ANONYMOUS is not a superuser")
	case len(f.db.Brokers) > 0 && !slices.ContainsFunc(f.db.Brokers, mayBeOpen):
		r.otherwiseOK("every HTTP listener requires login")
	default:
		r.warn("users exist, but every client of an HTTP listener without login is the superuser ANONYMOUS, including every visitor of a proxy in front of it",
			"give a superuser a password, with queen user add admin --superuser or QUEEN_ADMIN_PASSWORD")
	}
}
