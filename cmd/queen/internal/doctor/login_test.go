package doctor

import (
	"testing"

	"queenmq/store"
)

func TestLoginWarnsWhileAnonymousIsASuperuserBesideUsers(t *testing.T) {
	t.Parallel()
	after := diagnoseAfter(t)
	want(t, checkLogin, after(`SELECT`), statusOK, "no user")
	f := after(`INSERT INTO access_users VALUES ('admin', false)`)
	want(t, checkLogin, f, statusWarn, "queen user add admin --superuser")
	f.db.Brokers = []store.BrokerRow{{Port: 9092, Endpoints: &store.Endpoints{HTTPNeedsLogin: true}}, {}}
	want(t, checkLogin, f, statusOK, "requires login")
	f.db.Brokers = append(f.db.Brokers, store.BrokerRow{Port: 9093})
	want(t, checkLogin, f, statusWarn, "proxy")
	want(t, checkLogin, after(`UPDATE access_users SET superuser = true`), statusOK, "not a superuser")
}
