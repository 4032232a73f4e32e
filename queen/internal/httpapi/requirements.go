package httpapi

import (
	"errors"
	"net/http"

	"queenmq/queen/access"
	"queenmq/queen/admin"
	"queenmq/queen/internal/httpauth"
)

// requirement declares what a route needs. A route without one is refused.
type requirement struct {
	// action is checked for the names in the path, before the body is read.
	action admin.Action
	// inHandler describes what the handler checks, because the resources
	// are in the query string, the body or the result.
	inHandler string

	public     bool // needs no login
	monitoring bool // also served by a monitoring listener
}

func allowedTo(a admin.Action) requirement { return requirement{action: a} }
func inHandler(what string) requirement    { return requirement{inHandler: what} }

// Requirements that several routes share.
var (
	healthCheck   = requirement{public: true, monitoring: true}
	scraping      = requirement{action: admin.DescribeCluster, monitoring: true}
	producing     = inHandler("write queue; create it if new")
	consuming     = inHandler("read queue; read group")
	browsing      = inHandler("read queue; read group if named")
	usingKV       = inHandler("read or write namespace")
	replaying     = inHandler("read and write queue; read group of each dead letter")
	purging       = inHandler("delete queue; read group of each dead letter")
	listingQueues = inHandler("describe each queue listed")
	listingGroups = inHandler("describe each group and queue listed")
)

// authorize identifies the client and checks what the path alone decides.
func (x *exchange) authorize(needs *requirement) error {
	service := x.s.cfg.Access
	switch monitoring := onMonitoringListener(x.req); {
	case *needs == requirement{}:
		return errors.New("the route declares no requirement")
	case monitoring && !needs.monitoring:
		return &problem{status: http.StatusNotFound, word: "no_such_route", text: "this address serves only /metrics, /health, /livez and /readyz"}
	case monitoring, needs.public:
		return nil
	case service != nil:
		var err error
		x.client, err = httpauth.Authenticate(service, x.req)
		if err != nil {
			return err
		}
	}
	x.caller = x.s.admin.As(x.req.Context(), x.client)
	if needs.action == 0 {
		return nil
	}
	return x.caller.Require(needs.action, x.names.queue, x.names.group)
}

// accessErrors extends errorTable with the errors of login and authorization.
var accessErrors = []errorRow{
	{err: httpauth.ErrNoCredentials, status: http.StatusUnauthorized, word: "unauthorized"},
	{err: access.ErrLoginFailed, status: http.StatusUnauthorized, word: "unauthorized"},
	{err: access.ErrRevoked, status: http.StatusUnauthorized, word: "unauthorized"},
	{err: access.ErrDenied, status: http.StatusForbidden, word: "forbidden"},
	{err: admin.ErrNotServed, status: http.StatusNotFound, word: "not_served"},
	{err: admin.ErrSinkConflict, status: http.StatusConflict, word: "sink_conflict"},
	{err: access.ErrNotFound, status: http.StatusNotFound, word: "unknown_user"},
	{err: access.ErrUserExists, status: http.StatusConflict, word: "user_exists"},
	{err: access.ErrBadCredential, status: http.StatusBadRequest, word: "invalid_credential"},
	{err: access.ErrUnsafeChange, status: http.StatusConflict, word: "unsafe_change"},
}
