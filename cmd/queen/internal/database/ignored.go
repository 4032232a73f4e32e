package database

import (
	"fmt"
	"log/slog"
	"os"
	"strings"

	"queenmq/store/pgurl"
)

// checkURL rejects an unusable --database-url. It warns about parameters and variables that
// other programs obey and Queen does not. Their values can hold passwords and are not logged.
func (f *Flags) checkURL(log *slog.Logger) error {
	if f.DatabaseURL == "" {
		for _, name := range []string{"DATABASE_URL", "PGHOST", "PGSERVICE"} {
			// The output of queen database-url names the embedded server itself.
			if value := os.Getenv(name); value != "" && !strings.HasPrefix(value, "postgresql://"+applicationRole) {
				log.Warn(name + " is set, but Queen uses embedded PostgreSQL; to use that server, set --database-url (QUEEN_DATABASE_URL)")
			}
		}
		return nil
	}
	url, err := pgurl.Parse(string(f.DatabaseURL))
	if err != nil {
		return fmt.Errorf("--database-url: %w", err)
	}
	for _, warning := range url.Warnings(f.DatabaseSchema.Name()) {
		log.Warn("--database-url: " + warning)
	}
	return nil
}
