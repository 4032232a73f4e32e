package localpg

import (
	"context"
	_ "embed"
	"fmt"
	"net/url"
	"time"

	"github.com/jackc/pgx/v5"
)

//go:embed application.sql
var applicationSQL string

const (
	applicationRole = "queen_app" // as in application.sql
	// applicationTimeout keeps a lock or an absent standby from holding up the broker's start.
	applicationTimeout = 30 * time.Second
)

// AdmitApplications returns a URL of the embedded server for applications. Its role can create
// tables, publish and complete jobs from SQL, and owns none of Queen's objects. The schema must be migrated.
// On an ephemeral server, the role can also create databases.
//
// With Config.ApplicationAddr, the URL names that address and contains the password, so do not log it.
func (s *Server) AdmitApplications(ctx context.Context, schema string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, applicationTimeout)
	defer cancel()
	u, err := url.Parse(s.URL())
	if err != nil {
		return "", err
	}
	// A second grant would lift a prefix that an administrator has set.
	var grant string
	for _, kind := range []string{"push", "complete"} {
		grant += fmt.Sprintf(";SELECT %[1]s.grant_%[3]s('%[2]s') WHERE NOT EXISTS (SELECT FROM %[1]s.%[3]s_grants() WHERE grantee = '%[2]s'::regrole AND queue_prefix <> '')",
			pgx.Identifier{schema}.Sanitize(), applicationRole, kind)
	}
	if s.cfg.ephemeral != nil {
		grant += "; ALTER ROLE " + applicationRole + " CREATEDB"
	}
	if err := s.execute(ctx, applicationSQL+grant); err != nil {
		return "", fmt.Errorf("set up role %s: %w", applicationRole, err)
	}
	u.Scheme, u.User = "postgresql", url.User(applicationRole) // SQLAlchemy refuses the short scheme
	if s.tcp.addr.IsValid() {
		if err := s.setApplicationPassword(ctx); err != nil {
			return "", fmt.Errorf("set the password of role %s: %w", applicationRole, err)
		}
		u.Host, u.User, u.RawQuery = s.tcp.localAddr(), url.UserPassword(applicationRole, s.tcp.password), "sslmode=disable"
	}
	return u.String(), nil
}
